package plugin

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRun_AsksForTheSettingsOfItsFlags(t *testing.T) {
	for flags, want := range map[string]struct {
		settings    string
		keepWaiting bool
	}{
		"":             {`null`, false},
		"--env A=1":    {`{variables: {A: "1"}}`, false},
		"--snapshot a": {`{snapshot: a}`, true},
		"--no-network": {`{noNetwork: true}`, true},
		"--image example.com/a:1 --cpu 1.5 --memory 2Gi --disk 10Gi": {
			`{image: "example.com/a:1", cpu: 1500m, memory: 2Gi, disk: 10Gi}`, true,
		},
	} {
		w := newWorld(t)
		code, said := w.run("run " + flags + " -- true")
		require.Zero(t, code, said)
		assertYAML(t, want.settings, w.acquired.Settings)
		assert.Equal(t, want.keepWaiting, w.acquired.KeepWaiting, flags)
	}
}

func TestRun_BadSettings_AreNamed(t *testing.T) {
	for flags, want := range map[string]string{
		"--image A": `--image is "A"`, "--image=": `--image is ""`, "--cpu 500M": "did you mean 500m?",
		"--cpu -1": `--cpu is "-1"`, "--memory 2GB": "did you mean 2Gi?", "--disk 10": `--disk is "10"`,
		"--snapshot=": "--snapshot is empty",
	} {
		w := newWorld(t)
		code, said := w.run("run " + flags)
		assert.Equal(t, 1, code, flags)
		assert.Contains(t, said, want)
		assert.Empty(t, w.calls())
	}
}
