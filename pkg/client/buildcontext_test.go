package client

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestPackContext_AgreesWithPythonAndTypeScript(t *testing.T) {
	const fixture = "../../clients/test/build-context/"
	tree, err := os.ReadFile(fixture + "tree.sh")
	require.NoError(t, err)
	encoded, err := os.ReadFile(fixture + "cases.json")
	require.NoError(t, err)
	var cases []struct {
		Name, Script, Paths, Hash string
		Sources                   []string
	}
	require.NoError(t, json.Unmarshal(encoded, &cases))

	for _, tc := range cases {
		t.Run(tc.Name, func(t *testing.T) {
			setup := exec.CommandContext(t.Context(), "sh", "-c", string(tree)+tc.Script)
			setup.Dir = t.TempDir()
			output, err := setup.CombinedOutput()
			require.NoError(t, err, "%s", output)
			from := BuildContext{Folder: setup.Dir, IgnoreFile: filepath.Join(setup.Dir, "Dockerfile.dockerignore")}
			var packed bytes.Buffer

			hash, err := packContext(t.Context(), &packed, from, tc.Sources)

			require.NoError(t, err)
			assert.Equal(t, tc.Paths, strings.Join(packedPaths(t, &packed), " "))
			assert.Equal(t, tc.Hash, hash)
		})
	}
}

func packedPaths(t *testing.T, packed io.Reader) []string {
	t.Helper()
	plain, err := gzip.NewReader(packed)
	require.NoError(t, err)
	archive := tar.NewReader(plain)
	var paths []string
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return paths
		}
		require.NoError(t, err)
		paths = append(paths, header.Name)
	}
}
