package toolserver

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

const (
	files = "POST /filesystem.Filesystem/"
	// hideTests hides files as evaluations do: only their folder is private.
	hideTests = "install -d -m 700 /tests; install -d -m 777 /tests/sub; echo secret >/tests/sub/file; " +
		"chmod 666 /tests/sub/file; ln -s /tests/sub /link"
)

func TestUsers_Files_AreReachedOnlyWithTheUsersPermissions(t *testing.T) {
	s := startFullRoot(t, image{build: hideTests})
	root := s.as("root")
	alice := s.as("alice")
	emptyArchive := strings.Repeat("\x00", 1024)
	for _, folder := range []string{"/tests/sub", "/link"} {
		for _, call := range [][2]string{
			{"GET /files?path=DIR/file", ""},
			{"POST /files?path=DIR/file", "secret"},
			{"GET /archive?path=DIR", ""},
			{"POST /archive?path=DIR/unpacked", emptyArchive},
			{files + "Stat", `{"path":"DIR/file"}`},
			{files + "ListDir", `{"path":"DIR"}`},
			{files + "List", `{"path":"DIR"}`},
			{files + "CreateWatcher", `{"path":"DIR"}`},
			{files + "MakeDir", `{"path":"DIR/made"}`},
			{files + "Move", `{"source":"DIR/made","destination":"/tmp/moved"}`},
			{files + "Move", `{"source":"/tmp/moved","destination":"DIR/made"}`},
			{files + "Delete", `{"path":"DIR/made"}`},
			{files + "Remove", `{"path":"DIR/unpacked"}`},
		} {
			route := strings.ReplaceAll(call[0], "DIR", folder)
			body := strings.ReplaceAll(call[1], "DIR", folder)
			status, answer := alice.request(route, body)
			assert.Equal(t, http.StatusForbidden, status, "%s %.80q: %s", route, body, answer)
			root.mustRequest(route, body)
		}
	}

	alice.mustRequest("POST /files?path=~/new/file", "text")
	assert.Equal(t, "alice:alice\nalice:alice", root.sh("cd /home/alice; stat -c %U:%G new new/file"))
	root.mustRequest("POST /files?path=/home/alice/new/file", "of root")
	assert.Equal(t, "alice 7", root.sh("stat -c '%U %s' /home/alice/new/file"), "as after cat >file")
	root.sh("install -m 640 -g staff /etc/passwd /of-staff")
	alice.mustRequest("GET /files?path=/of-staff", "")
	status, _ := s.as("alice:alice").request("GET /files?path=/of-staff", "")
	assert.Equal(t, http.StatusForbidden, status)
}

func TestUsers_ConcurrentRequests_KeepTheirOwnPermissions(t *testing.T) {
	s := startFullRoot(t, image{build: hideTests})
	var callers sync.WaitGroup
	for i := range 24 {
		user := []string{"root", "alice", "4000"}[i%3]
		callers.Go(func() {
			for round := range 10 {
				status, _ := s.as(user).request("GET /files?path=/tests/sub/file", "")
				assert.Equal(t, user == "root", status == http.StatusOK)
				path := fmt.Sprintf("/tmp/%s-%d-%d", user, i, round)
				s.as(user).mustRequest("POST /files?path="+path, strings.Repeat("x", 100_000))
			}
		})
	}
	waittest.Call(t, callers.Wait)
	assert.Equal(t, "0\n1001\n4000", s.as("").sh("for u in root alice 4000; do stat -c %u /tmp/$u-* | uniq; done"))
}

func TestUsers_RecursiveWatcher_StaysOutOfAPrivateFolderThatAppears(t *testing.T) {
	s := startFullRoot(t, image{})
	alice := s.as("alice")
	watcher := alice.mustRequest(files+"CreateWatcher", `{"path":"/tmp","recursive":true}`)
	s.as("root").sh("mkdir -m 700 /private; touch /private/secret; mv /private /tmp; touch /tmp/last")
	var events string
	s.eventuallyTrue(func() bool {
		events += alice.mustRequest(files+"GetWatcherEvents", watcher)
		return strings.Contains(events, "last")
	})
	assert.Contains(t, events, "private")
	assert.NotContains(t, events, "secret")
}

func TestUsers_WhatTheServerHasOpenForRoot_IsNotReachedThroughProc(t *testing.T) {
	s := startFullRoot(t, image{build: hideTests + "; truncate -s 1G /tests/sub/file", workdir: "tests/sub"})
	s.as("root").open("GET /files?path=/tests/sub/file", "", nil) // it stays open, because nobody reads it
	paths := []string{"/proc/1/cwd/file", "/proc/1/environ"}
	reachedByRoot := 0
	for fd := range 32 {
		path := fmt.Sprint("/proc/self/fd/", fd)
		paths = append(paths, path)
		if _, entry := s.as("root").request(files+"Stat", `{"path":"`+path+`"}`); strings.Contains(entry, "/tests/") {
			reachedByRoot++
		}
	}
	assert.Equal(t, 1, reachedByRoot)
	for _, path := range paths {
		assert.NotEqual(t, http.StatusOK, s.as("alice").open("GET /files?path="+path, "", nil).StatusCode, path)
		assert.NotEqual(t, http.StatusOK, s.as("alice").open("POST /files?path="+path, "", nil).StatusCode, path)
	}
}

func TestUsers_WhatAUserHasPutInASharedFolder_IsNotTrusted(t *testing.T) {
	s := startFullRoot(t, image{build: hideTests})
	root := s.as("root")
	alice := s.as("alice")

	alice.sh("ln -s /tests/sub/file /tmp/upload")
	status, answer := root.request("POST /files?path=/tmp/upload", "new")
	assert.Equal(t, http.StatusBadRequest, status)
	assert.Contains(t, answer, "another user's symbolic link")

	alice.sh(`echo '["PLANTED=1"]' >/dev/shm/.sandbox-variables`)
	assert.NotContains(t, root.sh("/.omnia/sandbox-tools exec -- env"), "PLANTED")
	root.sh("chown root /dev/shm/.sandbox-variables")
	assert.Contains(t, root.sh("/.omnia/sandbox-tools exec -- env"), "PLANTED")

	for _, plant := range []string{"mkdir -m 777 /tmp/sandbox-output", "ln -s /tests /tmp/sandbox-output"} {
		root.sh("rm -rf /tmp/sandbox-output")
		alice.sh(plant)
		s.call("run_command", object{"command": "seq 10000", "max_output_bytes": 1024})
		assert.Equal(t, "10000", root.sh("tail -n1 /tmp/sandbox-output/*"))
		assert.Equal(t, "root directory 700", root.sh("stat -c '%U %F %a' /tmp/sandbox-output"))
		assert.Equal(t, "sub", root.sh("ls /tests"))
	}
}

func TestUsers_AModel_HasItsOwnOutput_AndNotThatOfRoot(t *testing.T) {
	s := startFullRoot(t, image{}, "--user=alice")
	s.call("run_command", object{"command": "seq 10000", "max_output_bytes": 1024})
	assert.Equal(t, "10000\n", s.run("tail -n1 /tmp/sandbox-output/*").Stdout)

	ofRoot := s.as("root").begin("Start", commandLine("echo secret; cat")).awaitOutput(t)
	for _, tool := range []string{"check_process", "stop_process"} {
		_, err := s.try(tool, object{"pid": ofRoot.pid})
		assert.ErrorContains(t, err, "belongs to another user")
	}
	assert.False(t, s.call("check_process", object{}).Running)
	own := s.as("").begin("Start", commandLine("echo own; cat")).awaitOutput(t)
	assert.True(t, s.call("check_process", object{"pid": own.pid}).Running)
}

func TestUsers_LocalCallers_AreRefusedOnEveryRoute(t *testing.T) {
	s := startFullRoot(t, image{})
	routes := []string{
		"GET /health", "GET /files?path=/etc/shadow", "POST /mcp", "PUT /variables", "POST /process.Process/Run",
		"POST /execute", "GET /metrics", "GET /tunnel/80", "POST /healthz",
	}
	for _, address := range []string{gatewayAddress, nodeAddress} {
		node := s.from(t, address).as("")
		node.mustRequest("GET /healthz", "")
		for _, route := range routes {
			status, answer := node.request(route, "")
			assert.Equal(t, http.StatusForbidden, status, route)
			require.Contains(t, answer, "refuses calls from its own pod and from its node")
		}
	}
	for _, address := range []string{"127.0.0.1", "127.0.0.2", podAddress} {
		line := fmt.Sprintf(`exec 3<>/dev/tcp/%s/7083; printf 'GET /health HTTP/1.0\r\n\r\n' >&3; head -n1 <&3`, address)
		assert.Contains(t, s.as("alice").sh(line), "403", address)
	}
}
