package tarcopy

import (
	"archive/tar"
	"errors"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// container is a folder in which commands run. The test itself runs in another, which is empty.
type container struct {
	Copier
	t        *testing.T
	folder   string
	warnings strings.Builder
	// intercept may replace the output of a command.
	intercept func(io.Writer) io.Writer
}

// withEachTar runs a test with the machine's tar, and with that of the busybox that make test-prepare installs.
func withEachTar(t *testing.T, test func(t *testing.T, c *container)) {
	busybox, err := filepath.Abs("../../../.cluster/bin/busybox")
	require.NoError(t, err)
	for name, program := range map[string]string{"tar": "tar", "busybox": busybox} {
		t.Run(name, func(t *testing.T) {
			found, err := exec.LookPath(program)
			if err != nil {
				t.Skip(err)
			}
			bin := t.TempDir()
			require.NoError(t, os.Symlink(found, filepath.Join(bin, "tar")))
			t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
			t.Chdir(t.TempDir())
			c := &container{t: t, folder: t.TempDir()}
			c.Copier = Copier{Exec: c.exec, Warnings: &c.warnings}
			test(t, c)
		})
	}
}

func (c *container) exec(command []string, in io.Reader, out, errOut io.Writer) error {
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Dir = c.folder
	cmd.Stdin = in
	cmd.Stdout = out
	cmd.Stderr = errOut
	if c.intercept != nil {
		cmd.Stdout = c.intercept(out)
	}
	return cmd.Run()
}

func (c *container) path(name string) string { return filepath.Join(c.folder, name) }

func (c *container) download(remote, local string) error {
	return c.Download(c.t.Context(), remote, local)
}

type files = map[string]string

func write(t *testing.T, folder string, all files) {
	t.Helper()
	for name, content := range all {
		path := filepath.Join(folder, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(content), 0o644))
	}
}

func read(t *testing.T, folder string) files {
	t.Helper()
	all := files{}
	require.NoError(t, filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		all[strings.TrimPrefix(path, folder+"/")] = string(content)
		return err
	}))
	return all
}

func TestCopy_TakesEveryNameLiterally(t *testing.T) {
	withEachTar(t, func(t *testing.T, c *container) {
		for _, name := range []string{
			"-dash", "-", "--", "--version", "-C", "@list", "a b", "it's", "$HOME", "[id].js", "*", `a\nb`, "a\nb",
			"host:file", "~", "!", "é",
		} {
			t.Chdir(t.TempDir())
			c.folder = t.TempDir()
			write(t, ".", files{name: "file", "tree/" + name + "/" + name: "deep"})
			require.NoError(t, c.Upload(name, "."), name)
			require.NoError(t, c.Upload("tree", "copy"), name)
			require.NoError(t, c.Upload(name, "copy/"+name+"/renamed"), name)
			want := files{name: "file", "copy/" + name + "/" + name: "deep", "copy/" + name + "/renamed": "file"}
			assert.Equal(t, want, read(t, c.folder))

			t.Chdir(t.TempDir())
			require.NoError(t, c.download(name, "."), name)
			require.NoError(t, c.download("copy/"+name, "copy/"+name), name)
			require.NoError(t, c.download(c.path("copy/"+name+"/"+name), "copy/"+name+"/"), name)
			assert.Equal(t, want, read(t, "."))
		}
		assert.Empty(t, c.warnings.String())
	})
}

func TestDownload_Destinations(t *testing.T) {
	withEachTar(t, func(t *testing.T, c *container) {
		write(t, c.folder, files{"d/a": "a"})
		require.NoError(t, os.Link(c.path("d/a"), c.path("d/hard")))
		require.NoError(t, os.Symlink("/etc", c.path("d/link")))
		require.NoError(t, os.WriteFile("script", nil, 0o700))
		for local, remote := range map[string]string{
			"script": "d/a", "new/name": "./d/../d/a", "into/": "d/a", "folder": "d/", "all": ".", "up": "d/..",
		} {
			require.NoError(t, c.download(remote, local), remote)
		}
		assert.Equal(t, files{
			"script": "a", "new/name": "a", "into/a": "a", "folder/a": "a", "folder/hard": "a",
			"all/d/a": "a", "all/d/hard": "a", "up/d/a": "a", "up/d/hard": "a",
		}, read(t, "."))
		info, err := os.Stat("script")
		require.NoError(t, err)
		assert.EqualValues(t, 0o700, info.Mode())
		assert.Contains(t, c.warnings.String(), `skipping "d/link"`)

		c.Retries = -1
		assert.ErrorContains(t, c.download("missing", "x"), "check")
		assert.ErrorContains(t, c.download("missing/below", "x"), "check")
		assert.NoFileExists(t, "x")
	})
}

func TestDownload_ANewFileKeepsItsPermissions(t *testing.T) {
	withEachTar(t, func(t *testing.T, c *container) {
		require.NoError(t, os.WriteFile(c.path("private-script"), nil, 0o700))
		require.NoError(t, c.download("private-script", "copy"))
		info, err := os.Stat("copy")
		require.NoError(t, err)
		assert.EqualValues(t, 0o700, info.Mode())
	})
}

func TestCopy_OfAPathThatEndsInADot_TakesTheContent(t *testing.T) {
	withEachTar(t, func(t *testing.T, c *container) {
		write(t, ".", files{"d/a": "a"})
		require.NoError(t, os.Mkdir(c.path("existing"), 0o755))
		require.NoError(t, os.Symlink("existing", c.path("current")))
		require.NoError(t, c.Upload("d/.", "existing"))
		require.NoError(t, c.download("current/.", "out"))
		assert.Equal(t, files{"a": "a"}, read(t, "out"))
	})
}

func TestDownload_FollowsNoLocalLinkOutOfItsDestination(t *testing.T) {
	withEachTar(t, func(t *testing.T, c *container) {
		write(t, c.folder, files{"d/python": "new", "d/lib/a": "new", "d/inner": "new"})
		write(t, ".", files{"outside/python": "old", "out/target": "old"})
		for link, target := range (files{"python": "../outside/python", "lib": "../outside", "inner": "target"}) {
			require.NoError(t, os.Symlink(target, "out/"+link))
		}
		require.NoError(t, c.download("d", "out"))
		assert.Equal(t, files{"python": "old"}, read(t, "outside"))
		assert.Contains(t, c.warnings.String(), `skipping "d/lib/a"`)
		assert.NotContains(t, c.warnings.String(), "inner")
	})
}

func TestDownload_FromAPodThatHasGone_GivesUp(t *testing.T) {
	gone := exec.Command("false").Run()
	copier := Copier{Warnings: io.Discard, Retries: -1, Exec: func(command []string, _ io.Reader, out, _ io.Writer) error {
		if command[0] != "sh" {
			_, _ = io.WriteString(out, "begun")
		}
		return gone
	}}
	assert.ErrorContains(t, copier.Download(t.Context(), "a", t.TempDir()), "could not be resumed after 5 bytes")
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(data []byte) (int, error) { return f(data) }

// large is more than tar can write ahead.
var large = strings.Repeat("x", 2<<20)

// duringFirstFile calls a function while tar is in the first of the large files a and é:.
func (c *container) duringFirstFile(change func(first, other string)) {
	write(c.t, c.folder, files{"d/a": large, "d/é:": large})
	c.intercept = func(out io.Writer) io.Writer {
		var start []byte
		return writerFunc(func(data []byte) (int, error) {
			if len(start) < 1024 {
				start = append(start, data...)
				if len(start) >= 1024 && strings.Contains(string(start[:1024]), "d/a") {
					change("a", "é:")
				} else if len(start) >= 1024 {
					change("é:", "a")
				}
			}
			return out.Write(data)
		})
	}
}

func TestDownload_AFileVanishes_TheOthersArrive(t *testing.T) {
	withEachTar(t, func(t *testing.T, c *container) {
		var kept string
		c.duringFirstFile(func(first, other string) {
			kept = first
			assert.NoError(t, os.Remove(c.path("d/"+other)))
		})
		require.NoError(t, c.download("d", "."))
		assert.True(t, assert.ObjectsAreEqual(files{kept: large}, read(t, ".")))
		assert.Contains(t, c.warnings.String(), "All others were copied")
	})
}

func TestDownload_AFileShrinks_IsNotDelivered(t *testing.T) {
	withEachTar(t, func(t *testing.T, c *container) {
		var shrunk, kept string
		c.duringFirstFile(func(first, other string) {
			shrunk = first
			kept = other
			assert.NoError(t, os.Truncate(c.path("d/"+first), 0))
		})
		err := c.download("d", ".")
		require.ErrorContains(t, err, "copy again")
		assert.NoFileExists(t, shrunk)
		if strings.HasSuffix(t.Name(), "/tar") { // that of busybox stops
			assert.FileExists(t, kept)
		}
	})
}

func TestOutcome_NamesThePaddedFile(t *testing.T) {
	o := outcomeOf(`tar: ./d/\303\251\: "a\\": File shrank by 5 bytes; padding with zeros`+"\n", errors.New("exit 1"))
	assert.Equal(t, []string{`d/é: "a\"`}, o.padded)
	o = outcomeOf("tar: ./a: File removed before we read it\ntar: ./b: Cannot open: Permission denied\n", nil)
	assert.ErrorContains(t, o.report(io.Discard), "some files may be missing")
}

func TestDownload_BreaksOff_IsResumedIfTheFilesAreTheSame(t *testing.T) {
	withEachTar(t, func(t *testing.T, c *container) {
		breakOnce := func(then func()) {
			write(t, c.folder, files{"file": large})
			c.Exec = func(command []string, _ io.Reader, out, errOut io.Writer) error {
				if command[0] == "sh" {
					return c.exec(command, nil, out, errOut)
				}
				var whole strings.Builder
				assert.NoError(t, c.exec(command, nil, &whole, errOut))
				then()
				_, err := io.WriteString(out, whole.String()[:100_000])
				return err
			}
		}
		breakOnce(func() {})
		require.ErrorContains(t, c.download("file", "."), "raise --retries")
		c.Retries = -1
		for _, changed := range []string{"y" + large[1:], "short"} {
			breakOnce(func() { write(t, c.folder, files{"file": changed}) })
			require.ErrorIs(t, c.download("file", "."), errChanged)
		}
		assert.Empty(t, read(t, "."))
		breakOnce(func() {})
		require.NoError(t, c.download("file", "."))
		assert.True(t, read(t, ".")["file"] == large)
	})
}

func TestDownload_WritesNothingOutsideItsDestination(t *testing.T) {
	for _, root := range []string{"d", "."} {
		folder := t.TempDir()
		copier := Copier{Warnings: io.Discard, Exec: func(_ []string, _ io.Reader, out, _ io.Writer) error {
			archive := tar.NewWriter(out)
			return errors.Join(
				archive.WriteHeader(&tar.Header{Name: root + "/up", Typeflag: tar.TypeSymlink, Linkname: ".."}),
				archive.WriteHeader(&tar.Header{Name: root + "/h", Typeflag: tar.TypeLink, Linkname: folder + "/own"}),
				archive.WriteHeader(&tar.Header{Name: root + "/up/a"}),
				archive.WriteHeader(&tar.Header{Name: root + "/../../b"}),
				archive.WriteHeader(&tar.Header{Name: "../c"}),
				archive.WriteHeader(&tar.Header{Name: folder + "/d"}),
				archive.Close())
		}}
		write(t, folder, files{"own": "own"})
		require.NoError(t, copier.Download(t.Context(), root, folder+"/in/target"))
		assert.Equal(t, files{"own": "own", "in/target/up/a": ""}, read(t, folder))
	}
}
