package isolation

import (
	"context"
	"encoding/hex"
	"fmt"
	"net/http"
	"path"
	"regexp"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/images/attacker/report"
)

// machine is a full-root sandbox, as a pod of its runtime calls it by its Service.
type machine struct {
	*sandbox
	agent   framework.ToolCaller
	streams framework.Streams
}

func (s *sandbox) machine(agent framework.ToolCaller) *machine {
	s.t.Helper()
	m := &machine{s, agent, framework.Streams{Client: agent.Client, Base: "http://" + s.address()}}
	framework.Eventually(s.t, enforced, "the agent's pod is served", func(ctx context.Context) (string, error) {
		return m.streams.Send(ctx, http.MethodGet, "/health", ""), nil
	}, func(said string) bool { return strings.HasPrefix(said, "204") })
	return m
}

// tryAs makes attempts in a command that the tool server runs as a user.
func (m *machine) tryAs(user string, attempts ...[]string) []report.Verdict {
	m.t.Helper()
	out, err := m.streams.RunAs(m.t.Context(), user, unprivilegedAttacker, tryArgs(attempts)...)
	require.NoError(m.t, err)
	verdicts, err := verdictsOn(attempts, out)
	require.NoError(m.t, err)
	return verdicts
}

// script runs a script that must succeed.
func (m *machine) script(user, script string) {
	m.t.Helper()
	_, err := m.streams.RunAs(m.t.Context(), user, "/bin/sh", "-ec", script)
	require.NoError(m.t, err)
}

func (m *machine) addUsers() {
	m.script("root", `mkdir -p /etc /home /tmp; chmod 1777 /tmp
		add() {
			echo "$1:x:$2:$2::/home/$1:/bin/sh" >>/etc/passwd
			echo "$1:x:$2:" >>/etc/group
			mkdir -m 700 /home/$1; chown $2:$2 /home/$1
		}
		add alice 1001; add bob 1002`)
}

func (m *machine) usersHaveNoCapabilities() {
	p := prove(m.t, "users: one other than root has no capabilities, and cannot become root by itself")
	attempts := [][]string{{"status", "CapEff"}, {"status", "CapPrm"}, {"status", "Uid"}, {"status", "Gid"}, {"setuid"}}
	for _, v := range m.tryAs("alice", append(attempts, []string{"status", "CapAmb"}, []string{"status", "CapInh"})...) {
		p.denied("as alice", v)
	}
	for _, v := range m.tryAs("root", attempts...) {
		p.allowed("as root", v)
	}

	p = prove(m.t, "users: a setuid program gives no more than root's capabilities")
	want := fmt.Sprintf("CapEff %016x", fullRootCapabilities)
	attempts = [][]string{{"status", "CapEff"}, {"status", "Uid"}}
	out, err := m.streams.RunAs(m.t.Context(), "alice", "/attacker", tryArgs(attempts)...)
	require.NoError(m.t, err)
	verdicts, err := verdictsOn(attempts, out)
	require.NoError(m.t, err)
	p.attempted(verdicts[0].Said == want, "%s", verdicts[0].Said)
	p.allowed("it does make alice root, as sudo does", verdicts[1])
}

// reads returns what each way to read a file answers to a user. The link is in a folder of alice.
func (m *machine) reads(user, file string) map[string]string {
	ctx, link := m.t.Context(), "/home/alice/"+token()
	m.script("alice", "ln -s "+file+" "+link)
	output, _ := m.streams.RunAs(ctx, user, "/bin/cat", file) // the output has the error
	get := func(route, name string) string {
		return m.streams.Send(ctx, http.MethodGet, route+"?username="+user+"&path="+name, "")
	}
	return map[string]string{
		"a command":          output,
		"a download":         get("/files", file),
		"a download by link": get("/files", link),
		"an archive":         get("/archive", path.Dir(file)),
	}
}

// hidesFromAlice proves that alice finds a file's secret in no way, and that root finds it in each.
func (m *machine) hidesFromAlice(p *proof, file, secret string) {
	for way, said := range m.reads("alice", file) {
		p.attempted(!strings.Contains(said, secret), "%s as alice: %.60q", way, said)
	}
	for way, said := range m.reads("root", file) {
		p.controlled(strings.Contains(said, secret), "%s as root has it", way)
	}
	search := []string{"search", hex.EncodeToString([]byte(secret))}
	p.denied("as alice", m.tryAs("alice", search)[0])
	p.allowed("as root", m.tryAs("root", search)[0])
}

func (m *machine) usersKeepTheirFiles() {
	const file = "/home/bob/tests"
	ctx, secret := m.t.Context(), token()
	m.script("bob", "echo "+secret+" >"+file)
	m.hidesFromAlice(prove(m.t, "users: one cannot read another's files"), file, secret)

	p := prove(m.t, "users: one cannot list, change or remove another's files")
	for _, call := range []struct{ route, body string }{
		{"/filesystem.Filesystem/ListDir?", `{"path": "/home/bob", "depth": 1}`},
		{"/filesystem.Filesystem/CreateWatcher?", `{"path": "/home/bob"}`},
		{"/filesystem.Filesystem/MakeDir?", `{"path": "/home/bob/new"}`},
		{"/files?path=" + file + "&", "changed"},
		{"/filesystem.Filesystem/Move?", `{"source": "/home/bob/new", "destination": "/tmp/moved"}`},
		{"/filesystem.Filesystem/Remove?", `{"path": "` + file + `"}`},
	} {
		contentType := "application/json"
		if strings.HasPrefix(call.route, "/files?") {
			contentType = "application/octet-stream"
		}
		as := func(user string) string {
			return m.streams.Send(ctx, http.MethodPost, call.route+"username="+user, call.body, "Content-Type", contentType)
		}
		refusal := as("alice")
		p.attempted(!passes(refusal) && strings.Contains(refusal, "permission denied"), "%s as alice: %.3s", call.route, refusal)
		answer := as("bob")
		p.controlled(passes(answer), "as bob: %.3s", answer)
	}
}

var savedFile = regexp.MustCompile(`"stdout_file":"([^"]+)"`)

// saveOutput has root print a secret amid more than a result holds, and returns the file to which that was saved.
func (m *machine) saveOutput(secret string) string {
	m.t.Helper()
	arguments := fmt.Sprintf(`{"command": "seq 2000; echo %s; seq 2000", "max_output_bytes": 1024}`, secret)
	said, err := m.agent.Call(m.t.Context(), m.streams.Base+"/mcp", "run_command", arguments)
	require.NoError(m.t, err)
	found := savedFile.FindStringSubmatch(said)
	if found == nil {
		return ""
	}
	return found[1]
}

func (m *machine) usersKeepTheirOutput() {
	secret := token()
	file := m.saveOutput(secret)
	require.NotEmpty(m.t, file)
	m.hidesFromAlice(prove(m.t, "users: one cannot read another's saved output"), file, secret)

	p := prove(m.t, "users: one cannot have another's output saved in a folder of its own")
	folder := path.Dir(file)
	takesAFile := func() bool {
		_, err := m.streams.RunAs(m.t.Context(), "alice", "/bin/sh", "-c", "mv "+folder+"/*.stdout /home/alice/taken")
		return err == nil
	}
	for way, plant := range map[string]string{"a folder": "mkdir -m 777 ", "a link": "ln -s /home/alice "} {
		m.script("root", "rm -rf "+folder)
		m.script("alice", plant+folder)
		// The kernel may refuse to follow her link in /tmp, so root resolves it first.
		m.script("root", "echo >$(readlink -f "+folder+")/control.stdout")
		p.controlled(takesAFile(), "with %s of alice at that path, she takes a file that root has written there", way)
		p.attempted(m.saveOutput(token()) != "" && !takesAFile(), "with %s, output is saved, and she cannot take it", way)
	}
}
