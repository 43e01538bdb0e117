package folder

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/transfer"
)

func TestPull_MostFilesHaveMoved_IsNotAMassRemoval(t *testing.T) {
	for name, tt := range map[string]struct{ project, refusal string }{
		"moved":                  {"app/a=1 app/b=2 app/c= app/d= app/e= app/l->a", ""},
		"moved and edited":       {"app/a=x app/b=x app/c=x app/d=x app/e=x app/l->b", ""},
		"renamed":                {"u=1 v=2 w= x= y= z->a", ""},
		"replaced by others":     {"u=x v=x w=x x=x y=x z=x", "would remove 6 of 6 files"},
		"one file is one move":   {"a=", "would remove 5 of 6 files"},
		"only an old file stays": {"src/c=", "would remove 5 of 6 files"},
	} {
		t.Run(name, func(t *testing.T) {
			c := checkout{t, t.TempDir()}
			_, err := c.download("src/a=1 src/b=2 src/c= src/d= src/e= src/l->a").Apply(v1alpha1.ConflictsRefuse)
			require.NoError(t, err)
			_, err = c.download(tt.project).Apply(v1alpha1.ConflictsRefuse)
			if tt.refusal != "" {
				require.ErrorContains(t, err, tt.refusal)
				assert.Equal(t, "12", c.sh("cat src/a src/b"))
				return
			}
			require.NoError(t, err)
			assert.NoDirExists(t, c.directory+"/src")
		})
	}
}

// A disk that ignores case takes x/A and x/a for one name. The next two tests simulate that by using one spelling.

func TestPull_ALinkAndADirectoryShareAName_NothingIsWrittenThroughTheLink(t *testing.T) {
	for _, below := range []string{"x/a/l->../../out", "x/a/new/file=1"} {
		c := checkout{t, t.TempDir()}
		_, err := c.download("x/a->.. " + below).Apply(v1alpha1.ConflictsOverwrite)
		assert.ErrorContains(t, err, "must differ by more than case")
		assert.Equal(t, "x\n", c.sh("ls"))
	}
}

func TestPull_ADirectoryAndALinkShareAName_TheDirectoryKeepsItsFiles(t *testing.T) {
	c := checkout{t, t.TempDir()}
	pull := c.download("a->b")
	c.sh("mkdir a; touch a/file") // as when the same pull has just written A/file
	assert.ErrorContains(t, pull.write("a", "a"), "must differ by more than case")
	assert.FileExists(t, c.directory+"/a/file")
}

func TestPull_GitIgnoresANewFile_ItIsNamed(t *testing.T) {
	c := checkout{t, t.TempDir()}
	c.sh("git init -q")
	pull := c.download(".gitignore=*.csv tests/prices.csv=1 tests/run=1")
	changes, err := pull.Apply(v1alpha1.ConflictsRefuse)
	require.NoError(t, err)
	ignored, err := pull.IgnoredAdditions(t.Context(), changes)
	require.NoError(t, err)
	assert.Equal(t, []string{"tests/prices.csv"}, ignored)
}

func TestMirror_LeavesNoStateInTheFolder_AndFollowsIt(t *testing.T) {
	c := checkout{t, t.TempDir()}
	c.sh("git init -q; printf 1 >a; printf 1 >.env")
	state := t.TempDir() + "/state.json"
	open := func() *Folder {
		f, err := OpenWithState(c.directory, state)
		require.NoError(t, err)
		t.Cleanup(f.Close)
		return f
	}
	push := func() (changes []string) {
		push, err := open().NewPush(t.Context())
		require.NoError(t, err)
		push.RemoveIgnored()
		require.NoError(t, push.Record())
		for _, change := range push.Changes {
			changes = append(changes, fmt.Sprint(change.Path, "=", change.File.Size))
		}
		return changes
	}
	assert.Equal(t, []string{".env=1", "a=1"}, push())
	c.sh("echo .env >.git/info/exclude")
	assert.Equal(t, []string{".env=0"}, push(), "a file that is now ignored leaves the project")
	assert.Empty(t, push())

	pull, err := open().NewPull(t.Context())
	require.NoError(t, err)
	pull.remote = map[string]transfer.File{"a": fileWith("other"), "b": fileWith("new")}
	require.NoError(t, pull.Decline())
	pull.Discard()
	assert.Equal(t, []string{"a=1", "b=0"}, push(), "the next push undoes what was declined")
	assert.Equal(t, ".env\n.git\na\n", c.sh("ls -A"))
}
