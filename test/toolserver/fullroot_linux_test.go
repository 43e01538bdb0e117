package toolserver

import (
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const whoAndWhere = `echo $(id -un) $(id -G) $USER $LOGNAME $HOME $(pwd)`

func TestFullRoot_BehavesLikeAContainerOfDocker(t *testing.T) {
	s := startFullRoot(t, image{build: "mkdir /task", workdir: "task"}, "--disk=/", "--disk-limit=1000000000")
	root := s.as("")
	assert.Equal(t, "root 0 root root /root /task", root.sh(whoAndWhere))
	assert.Equal(t, "1777", root.sh("stat -c %a /tmp"))
	assert.NotRegexp(t, "TAR_OPTIONS|APT_CONFIG|GIT_CONFIG|SANDBOX_NODE", root.sh("env"))
	assert.NotContains(t, root.sh("cat /etc/apt/apt.conf.d/*"), "APT::Sandbox::User")
	assert.Equal(t, "0\n1\n2\n3", s.as("alice").sh("ls /proc/self/fd"), "ls has the folder open, and inherits no more")

	before := *s.metrics().DiskUsed
	assert.Less(t, before, int64(100<<20), "the image does not count")
	root.sh("head -c 8M /dev/zero >/usr/share/doc/written")
	s.eventuallyTrue(func() bool { return *s.metrics().DiskUsed >= before+8<<20 })
}

func TestFullRoot_DefaultUser_IsAdded_AndStartsInItsHome(t *testing.T) {
	s := startFullRoot(t, image{}, "--user=user", "--sudo")
	const want = "user 1000 user user /home/user /home/user"
	assert.Equal(t, want, s.as("").sh(whoAndWhere))
	assert.Equal(t, want+"\n", s.run(whoAndWhere).Stdout)
	assert.Equal(t, "1000\n", s.call("run_code", object{"code": "import os; os.getuid()"}).Result)
	root := s.as("root")
	assert.Equal(t, want, root.sh("cd /; env -i HOME=/root /.omnia/sandbox-tools exec -- sh -c '"+whoAndWhere+"'"))
	assert.Equal(t, "user", root.sh("pwck -qr && grpck -r && su user -c 'touch ~/file; stat -c %U ~/file'"))
	assert.Equal(t, `"user" ALL=(ALL:ALL) NOPASSWD: ALL
Defaults:"user" env_keep += "PIP_BREAK_SYSTEM_PACKAGES"`, root.sh("cat /etc/sudoers.d/sandbox-tools"))

	s.call("write_file", object{"path": "~/by/model", "content": "text"})
	assert.Equal(t, "user:user\nuser:user", root.sh("stat -c %U:%G by by/model"))
	_, err := s.try("read_file", object{"path": "/etc/shadow"})
	assert.ErrorContains(t, err, "permission denied")
	sdk := s.as("alice")
	assert.Equal(t, "/home/user", sdk.sh("pwd"))
	sdk.header.Set("E2b-Sandbox-Id", "id")
	assert.Equal(t, "/home/alice", sdk.sh("pwd"))
	assert.Contains(t, sdk.mustRequest("POST /files?path=a", "text"), `"/home/alice/a"`)
	root.sh("usermod -aG staff user")
	assert.Equal(t, "1000 50\n", s.run("id -G").Stdout)
}

func TestFullRoot_Connection_ReachesAptAndSudo_WithoutTheWorkaround(t *testing.T) {
	s := startFullRoot(t, image{
		build: `/.omnia/sandbox-tools prepare --install=/.omnia --termination-log=/dev/null >/dev/null
			echo 'Acquire::https::CAInfo "/.omnia/ca-bundle.crt";' >>/.omnia/apt.conf`,
		env: []string{
			"APT_CONFIG=/.omnia/apt.conf", "SSL_CERT_FILE=/.omnia/ca-bundle.crt", "no_proxy=::1,db.example.com",
			"http_proxy=http://proxy.example.com:3128", "https_proxy=http://proxy.example.com:3128",
		},
	}, "--user=alice", "--sudo")
	root := s.as("root")
	for _, line := range []string{"apt-config dump", "env -i apt-config dump"} {
		settings := root.sh(line)
		assert.Contains(t, settings, `APT::Sandbox::User "_apt";`)
		assert.Contains(t, settings, `Acquire::https::CAInfo "/.omnia/ca-bundle.crt";`)
		assert.Contains(t, settings, `Acquire::https::Proxy "http://proxy.example.com:3128";`)
		assert.Contains(t, settings, `Acquire::http::Proxy::db.example.com "DIRECT";`)
	}
	assert.Contains(t, root.sh("cat /etc/sudoers.d/sandbox-tools"),
		`Defaults:#1001 env_keep += "SSL_CERT_FILE no_proxy http_proxy https_proxy SYSTEM_WGETRC PIP_BREAK_SYSTEM_PACKAGES"`)
}

func TestFullRoot_Commands(t *testing.T) {
	s := startFullRoot(t, image{})
	root := s.as("root")
	alice := s.as("alice")

	t.Run("a user has its groups and home, and only the bounding set", func(t *testing.T) {
		assert.Equal(t, "alice 1001 50 alice alice /home/alice /", alice.sh(whoAndWhere))
		assert.Equal(t, "1001 1001 50", s.as("1001").sh("echo $(id -u) $(id -G)"))
		assert.Equal(t, "1001 50", s.as("alice:staff").sh("echo $(id -u) $(id -G)"))
		assert.Equal(t, "4000 0 /", s.as("4000").sh("echo $(id -u) $(id -G) $HOME"))
		const sets = "echo $(awk '/^Cap(Prm|Eff|Bnd|Amb)/ {print $2}' /proc/self/status)"
		const none, all = "0000000000000000 ", "00000000a00405fb "
		assert.Equal(t, none+none+all+none, alice.sh(sets)+" ")
		root.sh("install -m 4755 /usr/bin/id /usr/bin/setuid-id")
		assert.Equal(t, "0", alice.sh("setuid-id -u"))
	})
	t.Run("a user is unknown until it is added", func(t *testing.T) {
		got := s.as("bob").begin("Run", commandLine("true")).finish(t)
		assert.Contains(t, got.failure.Message, `the user "bob" does not exist`)
		assert.Equal(t, "UnknownUser", got.failure.Reason)
		for _, route := range []string{"GET /files?path=/etc/passwd", "POST /filesystem.Filesystem/Stat"} {
			status, answer := s.as("bob").request(route, "{}")
			assert.Equal(t, http.StatusBadRequest, status)
			assert.Contains(t, answer, `"reason":"UnknownUser"`)
		}
		root.sh("touch /tmp/of-bob; chown 1500 /tmp/of-bob")
		assert.Contains(t, root.mustRequest("POST /filesystem.Filesystem/Stat", `{"path":"/tmp/of-bob"}`), `"owner":"1500"`)
		root.sh("useradd -u 1500 bob")
		assert.Equal(t, "bob", s.as("bob").sh("id -un"))
		assert.Contains(t, root.mustRequest("POST /filesystem.Filesystem/Stat", `{"path":"/tmp/of-bob"}`), `"owner":"bob"`)
	})
	t.Run("only for E2B's SDKs is user the default user", func(t *testing.T) {
		assert.Equal(t, "UnknownUser", s.as("user").begin("Run", commandLine("true")).finish(t).failure.Reason)
		sdk := s.as("")
		sdk.header.Set("E2b-Sandbox-Id", "id")
		sdk.header.Set("Authorization", "Basic dXNlcjo=")
		assert.Equal(t, "root", sdk.sh("id -un"))
		root.sh("useradd user")
		assert.Equal(t, "user", sdk.sh("id -un"))
	})
	t.Run("programs and folders are looked up as the user", func(t *testing.T) {
		root.sh("install -m 700 /usr/bin/false /usr/sbin/whoami; install -d -m 744 /private")
		assert.Equal(t, "alice\n", alice.begin("Run", object{"process": object{"cmd": "whoami"}}).finish(t).output)
		got := alice.begin("Run", object{"process": object{"cmd": "true", "cwd": "/private"}}).finish(t)
		assert.Contains(t, got.failure.Message, "alice may not enter cwd /private")
		assert.Equal(t, "EACCES", got.failure.Errno)
	})
	t.Run("a user can open its pipes and its terminal by name", func(t *testing.T) {
		got := alice.begin("Run", commandLine("cat /dev/stdin >/dev/stdout; : >/dev/stderr"), []byte("in")...).finish(t)
		assert.Equal(t, "in", got.output)
		assert.Equal(t, "140001", alice.sh("wc -c <<END\n"+strings.Repeat("x", 140_000)+"\nEND"))
		onTerminal := commandLine("stat -c %U $(tty) >$(tty)")
		onTerminal["pty"] = object{}
		assert.Equal(t, "alice\r\n", alice.begin("Start", onTerminal).finish(t).output)
	})
	t.Run("a kill reaches the daemon of a user, and no other", func(t *testing.T) {
		other := alice.sh("setsid tail -f /dev/null & echo $!")
		job := alice.begin("Start", commandLine("(setsid sleep 600 &)")).finish(t)
		s.eventually("grep -qsx sleep /proc/*/comm")
		signal := object{"process": object{"pid": job.pid}, "signal": "SIGKILL", "descendants": true}
		assert.Equal(t, "{}", s.post("/process.Process/SendSignal", signal))
		s.eventually(noSleeps)
		alice.sh("kill " + other)
	})
}

// TestFullRoot_HarnessNeeds has the sizes that Inspect and Harbor use.
func TestFullRoot_HarnessNeeds(t *testing.T) {
	s := startFullRoot(t, image{})
	alice := s.as("alice")

	output := commandLine("head -c 10M /dev/zero")
	output["tailBytes"] = 16 << 20
	output["timeoutMs"] = 4 * 3600 * 1000
	got := alice.begin("Run", output).finish(t)
	assert.Equal(t, 10<<20, len(got.output)) //nolint:testifylint // Len would print all of it
	assert.False(t, got.end.Truncated)

	assert.Equal(t, "52428800\n", alice.begin("Run", commandLine("wc -c"), make([]byte, 50<<20)...).finish(t).output)

	args := []string{"-c", `printf %s "$@" | wc -c`, "sh"}
	for range 16 {
		args = append(args, strings.Repeat("x", 64<<10))
	}
	assert.Equal(t, "1048576\n", alice.begin("Run", object{"process": object{"args": args}}).finish(t).output)

	// After its command has ended, the server writes far more than the pipe that it has inherited holds.
	alice.sh(`mkfifo ~/go; nohup sh -ec 'cat ~/go; head -c 8M /dev/zero; head -c 8M /dev/zero >&2; touch ~/done' &`)
	alice.sh(": >~/go")
	s.eventually("test -e /home/alice/done")
}

func TestFullRoot_Shutdown_EndsNoCommandWithAnExitCode(t *testing.T) {
	s := startFullRoot(t, image{})
	alice := s.as("alice")
	const waits = "echo begun; sleep 600"
	started := alice.begin("Start", commandLine(waits)).awaitOutput(t)
	attached := alice.begin("Connect", object{"process": object{"pid": started.pid}, "offset": 0}).awaitOutput(t)
	foreground := alice.begin("Run", commandLine(waits)).awaitOutput(t)
	require.NoError(t, s.server.Signal(syscall.SIGTERM))
	for _, stream := range []*outcome{started, attached, foreground} {
		assert.NotContains(t, stream.rest(), "exitCode")
	}
}
