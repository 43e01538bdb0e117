package volumecheck

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func TestCheck(t *testing.T) {
	root := resolve(t.TempDir())
	data, link := filepath.Join(root, "data"), filepath.Join(root, "link")
	require.NoError(t, os.Mkdir(data, 0o755))
	require.NoError(t, os.Symlink("data", link))
	check := func(c Container, mount Mount) error {
		c.MountPoints = []string{data}
		c.MayWrite = func(string) bool { return false }
		return c.Check([]Mount{mount})
	}
	assert.NoError(t, check(Container{OwnFolders: []string{data + "2"}, Home: root}, Mount{Path: data}))
	assert.Equal(t, &Failure{Cause: NotWritable}, check(Container{}, Parse(data+":rw")))
	assert.Equal(t, &Failure{Cause: NotMounted}, check(Container{}, Mount{Path: root + "/absent"}))
	assert.Equal(t, &Failure{Cause: Linked}, check(Container{}, Mount{Path: link}))
	assert.Equal(t, &Failure{Cause: Linked}, check(Container{OwnFolders: []string{link}}, Mount{Path: data}))
	assert.Equal(t, &Failure{Cause: Linked}, check(Container{Home: link + "/user"}, Mount{Path: data}))
}

func TestExitCode_IdentifiesEachFailure(t *testing.T) {
	for cause := range causes {
		for index := range v1alpha1.MaxVolumes {
			failure := &Failure{cause, index}
			assert.Less(t, failure.ExitCode(), 255)
			assert.Equal(t, failure, FailureOf(failure.ExitCode()))
		}
	}
}
