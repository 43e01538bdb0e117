package framework

import (
	"context"
	"fmt"
	"io"
	"net"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// installDocker unpacks Debian 13's Docker, because that of Debian 12 is too old for the harnesses. Its runc needs a
// newer libc, so Docker uses the cluster's.
const installDocker = `cd "$1"
hack/unpack-debian-13.sh bin/docker docker.io docker-cli docker-compose docker-buildx containerd tini
ln -sf tini-static bin/docker/usr/bin/docker-init`

// dockerCgroup is the parent of all cgroups that Docker creates.
const dockerCgroup = "omnia-docker"

// runDockerd runs in new namespaces. $1 is its folder, $2 the registry, and $3 the name server.
const runDockerd = `mount --make-rslave /; mount -t proc proc /proc; mount -t tmpfs tmpfs /run
ip link set lo up; ip address add "${2%:*}" dev lo; ip address add "$3" dev lo
echo {} >"$1/daemon.json"
exec docker-init -- dockerd --config-file "$1/daemon.json" --host "unix://$1/docker.sock" --data-root "$1/data" \
	--insecure-registry "$2" --dns "$3" --exec-opt native.cgroupdriver=cgroupfs --cgroup-parent /` + dockerCgroup + ` \
	--default-address-pool base=172.30.0.0/16,size=24`

// Docker is a real dockerd with its own data, socket, and namespaces for the network, mounts and processes. Its network
// has no link to this machine's: it reaches only the cluster's registry and the Outside, through relays.
type Docker struct {
	// Exports begins a script in which the command docker uses it.
	Exports string
	// Plugins is the folder with docker compose and docker buildx.
	Plugins string
}

// StartDocker runs Docker until the test ends. An Outside must be open. address is as for Egress.Resolves.
func (c *Cluster) StartDocker(t *testing.T, address func(name string) string) Docker {
	require.NoError(t, runScript(t.Context(), installDocker, c.Root))
	programs, folder := filepath.Join(c.Root, "bin", "docker", "usr"), t.TempDir()
	exports := fmt.Sprintf("export PATH=%[1]q/bin:%[1]q/sbin:$PATH:%[2]q DOCKER_HOST=unix://%[3]q/docker.sock\n",
		programs, c.Info.Bin(""), folder)
	isolated := &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS | syscall.CLONE_NEWPID, Pdeathsig: syscall.SIGKILL,
	}
	log := filepath.Join(c.Info.Dir, "log", "dockerd.log")
	daemon, err := spawnWith(isolated, log, "sh", "-ec", exports+runDockerd, "sh", folder, c.Info.Registry, OutsideHost)
	require.NoError(t, err)
	t.Cleanup(func() {
		assert.NoError(t, daemon.signal(syscall.SIGKILL, killGrace)) // all its processes end with the first
		const removeCgroups = `for own in /sys/fs/cgroup/$1 /sys/fs/cgroup/*/$1; do
			[ ! -d "$own" ] || find "$own" -depth -type d -delete; done`
		assert.NoError(t, runScript(context.Background(), removeCgroups, dockerCgroup))
	})
	askVersion := func(ctx context.Context) (string, error) {
		output, err := exec.CommandContext(ctx, "sh", "-c", exports+"docker version").CombinedOutput()
		return string(output), err
	}
	t.Log(Eventually(t, PodTimeout, "dockerd answers (log: "+log+")", askVersion, func(string) bool { return true }))

	network := Network(daemon.pid())
	network.relay(t, c.Info.Registry)
	network.relay(t, OutsideHost+":443")
	network.serveNames(t, OutsideHost, address)
	return Docker{Exports: exports, Plugins: filepath.Join(programs, "libexec", "docker", "cli-plugins")}
}

// relay passes the connections to an address of the namespace on to the same address of this machine's network.
func (n Network) relay(t testing.TB, address string) {
	n.ServeTCP(t, address, func(inside *net.TCPConn) {
		defer func() { _ = inside.Close() }()
		outside, err := net.Dial("tcp", address)
		if err != nil {
			return
		}
		go func() {
			_, _ = io.Copy(outside, inside)
			_ = outside.Close()
		}()
		_, _ = io.Copy(inside, outside)
	})
}
