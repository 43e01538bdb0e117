package archive

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestWrite_HasOnlyTheChanges_WithTheirParents(t *testing.T) {
	source := start(t, "mkdir -p a/b/c gone/below same; touch a/b/c/file a/b/other gone/below/file same/file")
	assert.Equal(t, []string{"5 volume/"}, entriesOf(t, source.take()))

	source.sh("echo new >a/b/c/file; rm -r gone; mkdir volume/ignored; touch volume/{ignored/output,kept}; " +
		"touch volume/.sandbox-tools-{123,notes}")
	archive := source.take()
	assert.Equal(t, []string{
		"5 ./", "5 a/", "5 a/b/", "5 a/b/c/", "0 a/b/c/file", "R gone",
		"5 volume/", "0 volume/.sandbox-tools-notes", "0 volume/kept",
	}, entriesOf(t, archive))

	list := exec.Command("tar", "-t")
	list.Stdin = bytes.NewReader(decompress(t, archive))
	listed, err := list.Output()
	require.NoError(t, err)
	assert.Contains(t, string(listed), "a/b/c/file\ngone\nvolume/\n")
}

func TestRestore_GivesAnEqualTree(t *testing.T) {
	for name, c := range map[string]struct{ image, change string }{
		"a renamed directory has a hard link to an unchanged file": {
			"mkdir from z; echo text >z/file; ln z/file from/link; ln z/file from/other", "mv from to",
		},
		"one name of an image's file is replaced": {"echo old >a; ln a b", "rm a; echo new >a"},
		"a directory becomes a link to another":   {"mkdir a b; touch a/file b/file", "rm -r a; ln -s b a"},
		"a link to a directory becomes one": {
			"mkdir b; touch b/file; ln -s b a", "rm a; mkdir a; echo new >a/file",
		},
		"a path is longer than PATH_MAX": {"", `name=$(printf %0200d 0)
			for i in {1..30}; do mkdir $name; cd $name; done; echo deep >file; ln file link`},
		"a file that the start has put into a volume is removed": {
			"mkdir volume/home; touch volume/home/{.profile,.bashrc}", "rm volume/home/.bashrc",
		},
	} {
		t.Run(name, func(t *testing.T) {
			source := start(t, c.image)
			source.sh(c.change)
			fork := start(t, c.image)
			fork.restore(source.take())
			assert.Equal(t, describe(t, source.root), describe(t, fork.root))
		})
	}
}

func TestRestore_WithoutCapabilities_GivesAnEqualTree(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("the images need root")
	}
	for name, c := range map[string]struct{ image, change string }{
		"read-only directories of one's own": {
			"mkdir -p cache/old/a cache/kept; touch cache/old/a/file; chown -R 65532:65532 cache; chmod -R a-w cache",
			"chmod -R u+w cache; rm -r cache/old; mkdir cache/new; touch cache/{new,kept}/file; chmod -R a-w cache",
		},
		"a writable file in a directory that is not": {
			"mkdir etc; echo old >etc/own; chown 65532:65532 etc/own", "echo new >etc/own; chmod 400 etc/own",
		},
		"a directory of root is made anew": {
			"mkdir -p home/empty; chown 65532:65532 home", "rmdir home/empty; mkdir home/empty; touch home/empty/file",
		},
		"an inaccessible directory of one's own is opened": {
			"mkdir -p home/closed; touch home/closed/{a,b}; chown -R 65532:65532 home; chmod 0 home/closed",
			"chmod 700 home/closed; rm home/closed/a",
		},
	} {
		t.Run(name, func(t *testing.T) {
			sourceRoot := buildImage(t, c.image)
			forkRoot := buildImage(t, c.image)
			becomeUser(t)
			source := startAt(t, sourceRoot)
			source.sh(c.change)
			startAt(t, forkRoot).restore(source.take())
			assert.Equal(t, describe(t, sourceRoot), describe(t, forkRoot))
		})
	}
}

func TestRestore_WithoutCapabilities_WorksAmongTheFilesOfRoot(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("the image needs root")
	}
	const image = `mkdir -m 700 private; mkdir -m 744 unsearchable; touch private/file unsearchable/file
		install -m 600 /dev/null secret; mkdir -m 1777 tmp; mkdir -m 777 work; mkdir volume/cwd
		install -m 666 /dev/null work/shared; install -m 4755 /dev/null work/program; install -m 666 /dev/null z`
	sourceRoot := buildImage(t, image)
	forkRoot := buildImage(t, image)
	becomeUser(t)
	source := startAt(t, sourceRoot)
	source.sh("echo 1 >tmp/new; echo 2 >volume/new; echo 3 >work/shared")
	source.sh("mv work/program work/moved; echo 4 >z; ln z tmp/z")
	fork := startAt(t, forkRoot)
	fork.restore(source.take())
	assert.Equal(t, "1\n2\n3\n4\n4\n", fork.sh("cat tmp/new volume/new work/shared z tmp/z"))
	assert.Equal(t, "tmp 0 1777\nvolume/cwd 0 755\nwork/shared 0 666\nwork/moved 65532 755\n",
		fork.sh("stat -c '%n %u %a' tmp volume/cwd work/shared work/moved"))
}

func TestRestore_WithoutCapabilities_ADirectoryOfRootWasRenamed_FreesItsName(t *testing.T) {
	const image = "mkdir -m 777 work; mkdir work/{a,b,c}; touch work/{a,b,c}/file"
	roots := []string{buildImage(t, image), buildImage(t, image), buildImage(t, image)}
	becomeUser(t)
	source := startAt(t, roots[0])
	source.sh("cd work; mv a x; mv b y; mv c z; mkdir b; touch b/new c")
	for _, root := range roots[1:] {
		fork := startAt(t, root)
		fork.restore(source.take())
		assert.Equal(t, source.sh("ls -RF work"), fork.sh("ls -RF work"))
		source = fork
	}
}

func TestRestore_WithoutCapabilities_AnACLForbidsWriting_KeepsTheAttributes(t *testing.T) {
	parent := newFolder(t)
	becomeUser(t)
	require.NoError(t, os.MkdirAll(parent+"/source"+volume, 0o755))
	require.NoError(t, os.MkdirAll(parent+"/fork"+volume, 0o755))
	source := startAt(t, parent+"/source")
	source.sh("touch file")
	path := filepath.Join(source.root, "file")
	acl := (&changer{random: rand.New(rand.NewPCG(1, 1))}).acl()
	require.NoError(t, errors.Join(unix.Setxattr(path, "user.a", nil, 0),
		unix.Setxattr(path, "system.posix_acl_access", acl, 0), os.Chmod(path, 0o444)))
	fork := startAt(t, parent+"/fork")
	fork.restore(source.take())
	assert.Equal(t, describe(t, source.root), describe(t, fork.root))
}

func TestWrite_AFileCannotBeKept_FailsByItsName(t *testing.T) {
	for name, c := range map[string]struct{ change, want string }{
		"root's file":      {`install -m 0 /dev/null $'volume/a\nb'`, `"/volume/a\nb": the sandbox's user may not`},
		"root's directory": {"mkdir -m 300 volume/ü", `"/volume/\u00fc": the sandbox's user may not read`},
	} {
		t.Run(name, func(t *testing.T) {
			source := start(t, "")
			source.sh(c.change)
			becomeUser(t)
			var part bytes.Buffer
			assert.ErrorContains(t, source.baseline.Write(t.Context(), &part), c.want)
			assert.ErrorIs(t, source.tree.Apply(&part, ApplyOptions{}), ErrIncomplete)
		})
	}
	t.Run("device", func(t *testing.T) {
		source := start(t, "")
		if unix.Mknod(filepath.Join(source.root, "null"), unix.S_IFCHR|0o600, int(unix.Mkdev(1, 3))) != nil {
			t.Skip("this user may not make devices")
		}
		err := source.baseline.Write(t.Context(), io.Discard)
		assert.ErrorContains(t, err, `"/null": a snapshot cannot keep a device`)
	})
}

func TestFileError_ThePathIsLong_KeepsTheCauseWithinATrailer(t *testing.T) {
	message := failedAt(locationOf([]string{strings.Repeat("\xff", 5000)}), errUnreadable).Error()
	assert.Less(t, len(message), 1024)
	assert.Contains(t, message, errUnreadable.Error())
}

func TestWrite_TheContextEnds_Stops(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	assert.ErrorIs(t, start(t, "touch file").baseline.Write(ctx, io.Discard), context.Canceled)
}

// changingWriter changes the files when it gets the first bytes of an archive.
type changingWriter struct {
	bytes.Buffer
	change func()
}

func (w *changingWriter) Write(data []byte) (int, error) {
	if w.Len() == 0 {
		w.change()
	}
	return w.Buffer.Write(data)
}

func TestWrite_FilesShrinkAndGoMeanwhile_TheArchiveIsValid(t *testing.T) {
	source := start(t, "touch b")
	source.sh("head -c 4000000 /dev/urandom >a; touch c")
	out := &changingWriter{change: func() { source.sh(": >a; rm b c") }}
	require.NoError(t, source.baseline.Write(t.Context(), out))
	assert.Equal(t, []string{"5 ./", "0 a", "R b", "5 volume/"}, entriesOf(t, out.Bytes()))
}

func TestRestore_ASparseFile_KeepsItsHoles(t *testing.T) {
	const size = 1 << 40
	source := start(t, "")
	source.sh("truncate -s 1T sparse")
	require.NoError(t, writeAt(filepath.Join(source.root, "sparse"), []byte("middle"), size/2))
	archive := source.take()
	assert.Less(t, len(archive), 1000)
	fork := start(t, "")
	fork.restore(archive)
	var stat unix.Stat_t
	require.NoError(t, unix.Stat(filepath.Join(fork.root, "sparse"), &stat))
	assert.EqualValues(t, size, stat.Size)
	assert.Less(t, stat.Blocks, int64(1000))
	assert.Equal(t, "middle", fork.sh("dd if=sparse bs=1 skip=512G count=6 status=none"))
}

func TestApply_KeepVolumes_RestoresOnlyTheRest(t *testing.T) {
	source := start(t, "")
	source.sh("echo old | tee file volume/file volume/removed")
	restarted := start(t, "echo new | tee volume/file volume/added")
	before := describe(t, restarted.root+volume)
	require.NoError(t, restarted.tree.Apply(bytes.NewReader(source.take()), ApplyOptions{KeepVolumes: true}))
	assert.Equal(t, before, describe(t, restarted.root+volume))
	assert.Equal(t, "old\n", restarted.sh("cat file"))
}

func TestApply_TheInputEndsOrBreaksAnywhere_IsIncomplete(t *testing.T) {
	source := start(t, "")
	source.sh("echo text >file")
	archive := source.take()
	fork := start(t, "")
	for length := range len(archive) + 1 {
		for _, cause := range []error{io.EOF, io.ErrUnexpectedEOF, os.ErrDeadlineExceeded} {
			if length == len(archive) && errors.Is(cause, io.EOF) {
				continue
			}
			in := io.MultiReader(bytes.NewReader(archive[:length]), iotest.ErrReader(cause))
			require.ErrorIs(t, fork.tree.Apply(in, ApplyOptions{}), ErrIncomplete, "%d bytes, then %v", length, cause)
		}
	}
}

func TestApply_TheArchiveIsInvalid_FailsForGood(t *testing.T) {
	global := func(version, architecture string) *tar.Header {
		records := map[string]string{"OMNIA.version": version, "OMNIA.architecture": architecture}
		return &tar.Header{Typeflag: tar.TypeXGlobalHeader, PAXRecords: records}
	}
	valid := global("1", runtime.GOARCH)
	file := func(name string) *tar.Header { return &tar.Header{Typeflag: tar.TypeReg, Name: name} }
	damaged := archiveOf(t, valid)
	damaged[len(damaged)-1]++
	for want, archive := range map[string][]byte{
		"magic number":                  []byte("this is plain text"),
		"CRC":                           damaged,
		"not the archive of a snapshot": archiveOf(t, file("a")),
		`has format "2"`:                archiveOf(t, global("2", runtime.GOARCH)),
		`taken on "vax"`:                archiveOf(t, global("1", "vax")),
		`invalid path "../a"`:           archiveOf(t, valid, file("../a")),
		`invalid path "/a"`:             archiveOf(t, valid, file("/a")),
		"replaces the root":             archiveOf(t, valid, file(".")),
		`"/link/a": not a directory`:    archiveOf(t, valid, file("link/a")),
		`"/volume": this sandbox has a`: archiveOf(t, valid, file("volume")),
		"unknown type":                  archiveOf(t, valid, &tar.Header{Typeflag: tar.TypeChar, Name: "a"}),
	} {
		err := start(t, "ln -s volume link").tree.Apply(bytes.NewReader(archive), ApplyOptions{})
		assert.ErrorContains(t, err, want)
		assert.NotErrorIs(t, err, ErrIncomplete, want)
	}
}

func TestNewTree_AVolumeIsBehindALink_FindsIt(t *testing.T) {
	root := buildImage(t, "ln -s volume link; mkdir shm")
	tree, err := NewTree(root, []string{"/link/", "/shm"}, []string{"/shm"})
	require.NoError(t, err)
	assert.Equal(t, [][]string{{"volume"}}, tree.volumes)
	for _, invalid := range []string{"/", "/missing"} {
		_, err := NewTree(root, []string{invalid}, nil)
		assert.Error(t, err, invalid)
	}
}

func TestMountPoints_UndoesTheEscapes(t *testing.T) {
	const table = "1 0 0:1 / / rw - overlay overlay rw\n2 1 0:2 /x /a\\040b\\134c rw shared:1 - ext4 /dev/sda rw\n"
	assert.Equal(t, []string{"/", `/a b\c`}, mountPoints(table))
}

func TestMountPoints_TreatAnImagesVolumeAsAPartOfTheImage(t *testing.T) {
	id := strings.Repeat("a", 64)
	table := "1 0 8:1 /var/lib/containerd/io.containerd.grpc.v1.cri/containers/" + id + "/volumes/" + id +
		" /data rw - ext4 /dev/sda1 rw\n" +
		"2 0 8:1 /var/lib/kubelet/pods/1/volumes/kubernetes.io~csi/shared/mount /shared rw - ext4 /dev/sda1 rw\n"
	assert.Equal(t, []string{"/shared"}, mountPoints(table))
}
