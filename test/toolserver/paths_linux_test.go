package toolserver

import (
	"archive/tar"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// privateArchive returns empty entries with the mode 0700. A name that ends in a slash is a folder.
func privateArchive(t *testing.T, names ...string) string {
	var archive strings.Builder
	writer := tar.NewWriter(&archive)
	for _, name := range names {
		require.NoError(t, writer.WriteHeader(&tar.Header{Name: name, Mode: 0o700}))
	}
	require.NoError(t, writer.Close())
	return archive.String()
}

func TestUsers_FolderThatRootDownloads_IsNotReachedByACommand(t *testing.T) {
	s := startFullRoot(t, image{build: hideTests + "; truncate -s 1G /tests/sub/large; cp /bin/echo /tests/sub/hidden"})
	root := s.as("root")
	alice := s.as("alice")
	root.open("GET /archive?path=/tests/sub", "", nil) // it stays open, because nobody reads it
	folder := "/proc/self/fd/" + root.sh("find /proc/1/fd -lname /tests/sub -printf %f")
	alice.sh("ln -s " + folder + " ~/link")

	for _, process := range []object{
		{"cmd": "cat", "args": []string{"file"}, "cwd": folder},
		{"cmd": "cat", "args": []string{"file"}, "cwd": "/home/alice/link"},
		{"cmd": folder + "/hidden", "args": []string{"secret"}},
		{"cmd": "link/hidden", "args": []string{"secret"}, "cwd": "/home/alice"},
		{"cmd": "hidden", "args": []string{"secret"}, "envs": object{"PATH": folder}},
	} {
		request := object{"process": process}
		assert.Equal(t, "secret\n", root.begin("Run", request).finish(t).output, process)
		got := alice.begin("Run", request).finish(t)
		assert.Empty(t, got.output, process)
		assert.Contains(t, got.failure.Message, "only root may follow", process)
	}
}

func TestUsers_LinkInASharedFolder_IsFollowedOnlyByItsOwner(t *testing.T) {
	s := startFullRoot(t, image{})
	root := s.as("root")
	alice := s.as("alice")
	alice.sh("mkdir ~/own; touch ~/own/old; ln -s ~/own /tmp/link; ln -s ../../tmp/link ~/indirect; ln -s own ~/direct")

	for _, call := range [][2]string{
		{"POST /archive?path=/tmp/link", privateArchive(t, "file")},
		{"POST /archive?path=/tmp/link/below", privateArchive(t)},
		{"POST /archive?path=/tmp", privateArchive(t, "link/")},
		{"POST /archive?path=/tmp", privateArchive(t, "link/other")},
		{"POST /archive?path=/home/alice/indirect", privateArchive(t, "third")},
		{"POST /files?path=/tmp/link/written", ""},
		{"GET /files?path=/tmp/link/old", ""},
		{"GET /archive?path=/tmp/link", ""},
		{files + "MakeDir", `{"path":"/tmp/link/made"}`},
		{files + "Move", `{"source":"/tmp/link/made","destination":"/tmp/moved"}`},
		{files + "Move", `{"source":"/tmp/moved","destination":"/tmp/link/made"}`},
		{files + "Remove", `{"path":"/tmp/link/old"}`},
	} {
		before := alice.sh("find ~/own")
		_, answer := root.request(call[0], call[1])
		assert.Contains(t, answer, "/tmp/link is another user's symbolic link", call[0])
		assert.Equal(t, before, alice.sh("find ~/own"), call[0])
		status, answer := alice.request(call[0], call[1])
		assert.Less(t, status, http.StatusMultipleChoices, answer)
	}

	root.mustRequest("POST /archive?path=/home/alice/direct", privateArchive(t, "of-root"))
	alice.sh("test -e ~/own/of-root")
	root.mustRequest(files+"Remove", `{"path":"/tmp/link"}`)
}

func TestUsers_UploadedFolder_HasItsModeUnlessItExists(t *testing.T) {
	root := startFullRoot(t, image{}).as("root")
	for _, folder := range []string{"/new/tests", "/tmp"} {
		root.mustRequest("POST /archive?path="+folder, privateArchive(t, "./", "sub/"))
	}
	root.mustRequest("POST /archive?path=/empty", privateArchive(t))
	assert.Equal(t, "755 700 700 1777 755", root.sh("echo $(stat -c %a /new /new/tests /new/tests/sub /tmp /empty)"))
}
