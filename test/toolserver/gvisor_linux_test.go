package toolserver

import (
	"crypto/rand"
	"encoding/json"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

const (
	gVisorPort = "7083"
	// relayScript connects its input and output to the tool server, whose sandbox has only a loopback interface.
	relayScript = "exec 3<>/dev/tcp/127.0.0.1/" + gVisorPort + "; cat <&3 & exec cat >&3"
)

// gVisorContainer describes a container under gVisor.
type gVisorContainer struct {
	// fullRoot gives it root with capabilities, a writable image and no volume at /tmp. The tool server does not get
	// --full-root, with which it would refuse calls from its loopback interface.
	fullRoot bool
	flags    []string
	// volumes are the paths at which empty folders of this machine are mounted.
	volumes []string
}

// startGVisor runs the tool server under runsc, with the programs of this machine's /usr and without a network.
func startGVisor(t *testing.T, c gVisorContainer) *sandbox {
	bundle := t.TempDir()
	c.writeBundle(t, bundle)
	command := func(args ...string) *exec.Cmd {
		flags := []string{"--root=" + filepath.Join(bundle, "state"), "--network=none", "--ignore-cgroups"}
		return exec.Command(*runsc, append(flags, args...)...)
	}
	id := "sandbox-tools-" + rand.Text()
	serve(t, command("run", "--bundle="+bundle, id), func() { _ = command("kill", id, "KILL").Run() })

	s := newSandbox(t, func() (net.Conn, error) {
		near, far := net.Pipe()
		relay := command("exec", "--user=65532", id, "/usr/bin/bash", "-c", relayScript)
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
func (c gVisorContainer) writeBundle(t *testing.T, bundle string) {
	root := filepath.Join(bundle, "root")
	require.NoError(t, os.MkdirAll(filepath.Join(root, "etc"), 0o755))
	for _, folder := range []string{"bin", "lib", "lib64"} {
		require.NoError(t, os.Symlink("usr/"+folder, filepath.Join(root, folder)))
	}
	args := []string{"/sandbox-tools", "serve", "--addr=:" + gVisorPort, "--workdir=/tmp/work", "--shell=bash"}
	args = append(args, c.flags...)
	process := object{"args": args, "env": []string{"PATH=/usr/bin"}, "cwd": "/", "noNewPrivileges": true}
	mounts := []object{
		{"destination": "/usr", "type": "bind", "source": "/usr", "options": []string{"ro"}},
		{"destination": "/sandbox-tools", "type": "bind", "source": program, "options": []string{"ro"}},
		{"destination": "/proc", "type": "proc", "source": "proc"},
		{"destination": "/dev/shm", "type": "tmpfs", "source": "shm"},
	}
	if c.fullRoot {
		granted := []string{
			"CAP_CHOWN", "CAP_DAC_OVERRIDE", "CAP_FOWNER", "CAP_KILL", "CAP_NET_BIND_SERVICE", "CAP_SETGID", "CAP_SETUID",
		}
		process["capabilities"] = object{"bounding": granted, "effective": granted, "permitted": granted}
	} else {
		process["capabilities"] = object{}
		process["user"] = object{"uid": 65532, "gid": 65532}
		mounts = append(mounts, object{"destination": "/tmp", "type": "tmpfs", "source": "tmpfs"})
	}
	for _, path := range c.volumes {
		source := t.TempDir()
		require.NoError(t, os.Chmod(source, 0o777))
		mounts = append(mounts, object{"destination": path, "type": "bind", "source": source})
	}
	namespaces := []object{{"type": "pid"}, {"type": "mount"}, {"type": "network"}}
	config, err := json.Marshal(object{
		"ociVersion": "1.0.0",
		"root":       object{"path": root, "readonly": !c.fullRoot},
		"process":    process,
		"mounts":     mounts,
		"linux":      object{"namespaces": namespaces},
	})
	require.NoError(t, err)
	write(t, bundle, "config.json", string(config))
}

func TestRuntime_UnderGVisor_TheNameServerAnswers(t *testing.T) {
	if *runsc == "" {
		t.Skip("make test-gvisor runs it")
	}
	s := startGVisor(t, gVisorContainer{fullRoot: true, flags: []string{"--name-server", "--name=db=10.96.0.8"}}).as("")
	for _, options := range []string{"", "use-vc"} { // over UDP and TCP
		configure := "printf 'nameserver 127.0.0.11\\noptions " + options + "\\n' >/etc/resolv.conf; "
		assert.Contains(t, s.sh(configure+"getent hosts db"), "10.96.0.8")
	}
}

func TestRuntime_UnderGVisor_ASnapshotKeepsOrNamesEachFolder(t *testing.T) {
	if *runsc == "" {
		t.Skip("make test-gvisor runs it")
	}
	for name, c := range map[string]struct {
		fullRoot      bool
		kept, omitted string
	}{
		"with full root":                    {true, "/tmp/new /etc/new /data/new", `"/other"`},
		"without root, with /tmp in memory": {false, "/data/new", `"/other", "/tmp"`},
	} {
		t.Run(name, func(t *testing.T) {
			container := gVisorContainer{
				fullRoot: c.fullRoot,
				flags:    []string{"--snapshots=uid", "--snapshot-volume=/data"},
				volumes:  []string{"/data", "/other"},
			}
			inEach := "set -e; for dir in " + c.kept + "; do "
			source := startGVisor(t, container).as("")
			source.sh(inEach + "mkdir $dir; echo $dir >$dir/f; chmod 0 $dir/f $dir; done; touch /other/f")
			taken := source.trySnapshot("") // It stops the relay too, so the archive must fit into the socket's buffer.
			require.Equal(t, snapshotapi.ResultComplete, taken.result)
			fork := startGVisor(t, container).as("")
			fork.mustRequest("PUT "+archiveURL+"&snapshot=a", taken.archive)
			got := fork.sh(inEach + "test $(stat -c %a $dir) = 0; chmod -R 700 $dir; cat $dir/f; done")
			assert.Equal(t, strings.Fields(c.kept), strings.Fields(got))
			assert.Equal(t, c.omitted, taken.omitted)
		})
	}
}
