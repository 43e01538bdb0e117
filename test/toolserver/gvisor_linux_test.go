package toolserver

import (
	"crypto/rand"
	"encoding/json"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	gVisorPort = "7083"
	// relayScript connects its input and output to the tool server, whose sandbox has only a loopback interface.
	relayScript = "exec 3<>/dev/tcp/127.0.0.1/" + gVisorPort + "; cat <&3 & exec cat >&3"
)

// startGVisor runs the tool server under runsc, with the programs of this machine's /usr and without a network.
func startGVisor(t *testing.T) *sandbox {
	bundle := t.TempDir()
	writeBundle(t, bundle)
	command := func(args ...string) *exec.Cmd {
		flags := []string{"--root=" + filepath.Join(bundle, "state"), "--network=none", "--ignore-cgroups"}
		return exec.Command(*runsc, append(flags, args...)...)
	}
	id := "sandbox-tools-" + rand.Text()
	serve(t, command("run", "--bundle="+bundle, id), func() { _ = command("kill", id, "KILL").Run() })

	s := newSandbox(t, func() (net.Conn, error) {
		near, far := net.Pipe()
		relay := command("exec", id, "/usr/bin/bash", "-c", relayScript)
		relay.Stdin = far
		relay.Stdout = far
		if err := relay.Start(); err != nil {
			return nil, err
		}
		go func() { _ = relay.Wait() }() // it ends with the sandbox
		return near, nil
	})
	require.Contains(t, s.run("dmesg").Stdout, "gVisor")
	return s
}

// writeBundle writes an OCI bundle with the user and the privileges of a sandbox's container.
func writeBundle(t *testing.T, bundle string) {
	root := filepath.Join(bundle, "root")
	require.NoError(t, os.Mkdir(root, 0o755))
	for _, folder := range []string{"bin", "lib", "lib64"} {
		require.NoError(t, os.Symlink("usr/"+folder, filepath.Join(root, folder)))
	}
	config, err := json.Marshal(object{
		"ociVersion": "1.0.0",
		"root":       object{"path": root, "readonly": true},
		"process": object{
			"args": []string{"/sandbox-tools", "serve", "--addr=:" + gVisorPort, "--workdir=/tmp/work", "--shell=bash"},
			"env":  []string{"PATH=/usr/bin"}, "cwd": "/",
			"user": object{"uid": 65532, "gid": 65532}, "noNewPrivileges": true, "capabilities": object{},
		},
		"mounts": []object{
			{"destination": "/usr", "type": "bind", "source": "/usr", "options": []string{"ro"}},
			{"destination": "/sandbox-tools", "type": "bind", "source": program, "options": []string{"ro"}},
			{"destination": "/proc", "type": "proc", "source": "proc"},
			{"destination": "/tmp", "type": "tmpfs", "source": "tmpfs"},
		},
		"linux": object{"namespaces": []object{{"type": "pid"}, {"type": "mount"}, {"type": "network"}}},
	})
	require.NoError(t, err)
	write(t, bundle, "config.json", string(config))
}
