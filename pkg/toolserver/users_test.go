package toolserver

import (
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
)

func TestUser_GetsAnEntry_AndTheImageKeepsItsOwn(t *testing.T) {
	const root, node = "root:x:0:0::/root:/bin/sh\n", "node:x:1000:1000::/home/node:/bin/sh\n"
	for name, tt := range map[string]struct {
		user        User
		image, want string
	}{
		"new":                       {User{ID: 65532}, root + node, root + node + "sandbox:x:65532:rest\n"},
		"no file":                   {User{ID: 65532, Name: "agent"}, "", "agent:x:65532:rest\n"},
		"no last line break":        {User{ID: 7}, strings.TrimSpace(root), root + "sandbox:x:7:rest\n"},
		"the image has the ID":      {User{ID: 1000}, root + node, root + node},
		"the class names it so too": {User{ID: 1000, Name: "node"}, root + node, root + node},
		"the class renames it":      {User{ID: 1000, Name: "agent"}, root + node, root + "agent:x:1000:rest\n"},
		"the class takes the name":  {User{ID: 65532, Name: "node"}, root + node, root + "node:x:65532:rest\n"},
	} {
		assert.Equal(t, tt.want, tt.user.withEntry(tt.image, "rest"), name)
	}
	etc, folder := t.TempDir(), t.TempDir()
	require.NoError(t, os.WriteFile(etc+"/gitconfig", []byte("[user]\n"), 0o600))
	require.NoError(t, User{ID: 7, Home: "/home/a"}.AddTo(etc, folder))
	assert.Equal(t, "[safe]\n\tdirectory = *\n[user]\n", string(filesystem.ReadSettings(folder+"/gitconfig")))
	assert.Regexp(t, "^sandbox:x:7:7::/home/a:/bin/(ba)?sh\n$", string(filesystem.ReadSettings(folder+"/passwd")))
	assert.Equal(t, "sandbox:x:7:\n", string(filesystem.ReadSettings(folder+"/group")))
}

func TestUserFiles_AreReported_OnlyIfSmallAndWithoutSecrets(t *testing.T) {
	const root = "root:x:0:0::/root:/bin/sh\n"
	for name, tt := range map[string]struct {
		image    map[string]string
		reported bool
	}{
		"ordinary":           {map[string]string{"passwd": root, "group": "root:*:0:\n"}, true},
		"none at all":        {nil, true},
		"a password's hash":  {map[string]string{"passwd": "root:$6$abc:0:0::/root:/bin/sh\n"}, false},
		"a group's password": {map[string]string{"group": "staff:$6$abc:50:\n"}, false},
		"settings for git":   {map[string]string{"gitconfig": "[http]\n\textraHeader = Authorization: secret\n"}, false},
		"too many users":     {map[string]string{"passwd": strings.Repeat(root, 200)}, false},
		"not UTF-8":          {map[string]string{"passwd": "ren\xe9:x:5:5::/:/bin/sh\n"}, false},
	} {
		etc, folder := t.TempDir(), t.TempDir()
		for file, text := range tt.image {
			require.NoError(t, os.WriteFile(filepath.Join(etc, file), []byte(text), 0o644))
		}
		report := filepath.Join(folder, "report")
		require.NoError(t, User{ID: 65532, Home: "/tmp"}.AddTo(etc, folder))
		require.NoError(t, ReportUserFiles(folder, report))
		message, err := os.ReadFile(report)
		if !tt.reported {
			assert.ErrorIs(t, err, fs.ErrNotExist, name)
			continue
		}
		var files map[string]string
		require.NoError(t, json.Unmarshal(message, &files), name)
		assert.Len(t, files, 3)
		for file, text := range files {
			assert.Equal(t, string(filesystem.ReadSettings(filepath.Join(folder, file))), text, "%s: %s", name, file)
		}
	}
}
