package environment

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

func TestHome_IsTheFirstThatCanBeWritten(t *testing.T) {
	own, tmp := filepath.Join(t.TempDir(), "new"), t.TempDir()
	for _, tt := range []struct{ home, tmp, want string }{{own, tmp, own}, {"", tmp, tmp}, {os.DevNull, os.DevNull, "/workspace"}} {
		t.Setenv("HOME", tt.home)
		t.Setenv("TMPDIR", tt.tmp)
		assert.Equal(t, tt.want, commandEnvironment("/workspace").Get("HOME"))
	}
}

func TestEnvironment_AddsWhatProgramsNeed_AndTheImageWins(t *testing.T) {
	settings, home := t.TempDir(), t.TempDir()
	require.NoError(t, os.WriteFile(settings+"/apt.conf", []byte(AptSettings), 0o600))
	user, root := account{name: "agent", home: home}, account{name: "root", home: "/root", root: true, aptSettings: settings + "/apt.conf"}
	for name, tt := range map[string]struct {
		who           account
		given         string
		has, hasNever []string
	}{
		"a user": {user, "PATH=/none", []string{
			"USER=agent", "LOGNAME=agent", "PATH=/none:" + home + "/.local/bin:" + home + "/go/bin:" + home + "/.cargo/bin",
			"GIT_CONFIG_KEY_0=safe.directory", "PIP_BREAK_SYSTEM_PACKAGES=1",
		}, []string{"APT_CONFIG", "TAR_OPTIONS"}},
		"root": {root, "", []string{
			"APT_CONFIG=" + settings + "/apt.conf", "TAR_OPTIONS=--no-same-owner", "GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=safe.directory",
			"PIP_BREAK_SYSTEM_PACKAGES=1",
		}, nil},
		"full root": {account{name: "root", capable: true}, "", []string{"PIP_BREAK_SYSTEM_PACKAGES=1"}, []string{"GIT_CONFIG_COUNT"}},
		"a user's own": {user, "PATH=/none USER=a GIT_CONFIG_COUNT=1 PIP_BREAK_SYSTEM_PACKAGES=0", []string{
			"USER=a", "GIT_CONFIG_COUNT=2", "GIT_CONFIG_KEY_1=safe.directory", "PIP_BREAK_SYSTEM_PACKAGES=0",
		}, []string{"GIT_CONFIG_KEY_0"}},
		"buffered output": {user, "PYTHONUNBUFFERED=", []string{"PYTHONUNBUFFERED="}, []string{"PYTHONUNBUFFERED"}},
		"root's own":      {root, "APT_CONFIG=/apt TAR_OPTIONS=", []string{"APT_CONFIG=/apt", "TAR_OPTIONS="}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			env := tt.who.complete(strings.Fields(tt.given))
			assert.Subset(t, env, tt.has)
			for _, variable := range tt.hasNever {
				assert.Empty(t, env.Get(variable), variable)
			}
		})
	}
	assert.True(t, strings.HasPrefix(user.complete(nil).Get("PATH"), defaultPath+":"))
}

func TestNPMPrefix_IsSet_UnlessSomethingElseHasChosen(t *testing.T) {
	for chooser, isSet := range map[string]bool{
		"OTHER=1": true, "npm_config_prefix=/npm": false, "NVM_DIR=/nvm": false, ".nvm": false, ".npmrc": false,
	} {
		home := t.TempDir()
		env := process.Environment{"PATH=/none", "HOME=" + home}
		if strings.Contains(chooser, "=") {
			env = append(env, chooser)
		} else {
			require.NoError(t, os.WriteFile(filepath.Join(home, chooser), []byte("fund=false\nprefix = /npm\n"), 0o600))
		}
		assert.Equal(t, isSet, npmPrefixIn(home)(env).Get("NPM_CONFIG_PREFIX") == home+"/.local", chooser)
	}
}
