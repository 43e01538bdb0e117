package codingagent

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/doubles"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

// TestCodingAgent uses sandboxes as a coding agent does: a Debian image, the classes that init writes, and somebody else's client.
func TestCodingAgent(t *testing.T) {
	p := actor.NewCoder(t)
	p.InstallsNPMClient()
	node, ofNode := p.InstallE2BClients(t.Context())
	if !errors.Is(ofNode, framework.ErrNoMicromamba) {
		require.NoError(t, ofNode)
	}

	t.Run("a job outlives its client and the gateway", func(t *testing.T) { keepsAJob(p.In(t)) })
	p.RunsInParallel(map[string]func(actor.Coder){
		"previews a server":                  previewsAServer,
		"both packages":                      usesBothPackages,
		"Bun and Deno":                       usesBunAndDeno,
		"keeps its variables":                keepsVariables,
		"E2B's SDK and frameworks":           func(c actor.Coder) { usesE2B(c, node, ofNode) },
		"E2B's older SDK":                    actor.Coder.UsesOlderE2B,
		"E2B's refusals":                     func(c actor.Coder) { isRefusedByE2B(c, node, ofNode) },
		"E2B's code interpreter":             func(c actor.Coder) { plots(c, node, ofNode) },
		"fixes a test and pushes":            fixesATest,
		"everyday commands":                  runsEverydayCommands,
		"as root":                            worksAsRoot,
		"root where it cannot run":           isRefusedRoot,
		"busybox, and a long silent command": worksInBusybox,
		"is told what it lost":               losesItsSandbox,
		"is told of limits":                  exceedsLimits,
		"knows its limits":                   knowsItsLimits,
		"all public hosts":                   reachesOnlyPublicHosts,
		"a class without a home":             usesAClassWithoutAHome,
		"the page":                           usesThePage,
	})
}

func fixesATest(c actor.Coder) {
	c.Inits(framework.DebianImage, "--allow "+doubles.PackagesHost+" --ca-file "+c.Hosts.CAFile)
	c.Does("kubectl create secret generic -n $NS forge --from-literal=token=$1", doubles.ForgeKey)
	const allow = "kubectl sandbox allow -n $NS $1 --secret forge --username $2 --ca-file $3"
	assert.Contains(c.T, c.Does(allow, doubles.ForgeHost, doubles.ForgeUser, c.Hosts.CAFile), "AgentRuntime my-agent changed")
	assert.Equal(c.T, "Nothing had to be changed.", c.Does(allow, doubles.ForgeHost, doubles.ForgeUser, c.Hosts.CAFile))

	agent := connects(c.WithToken())
	for _, step := range framework.CodingTask {
		result := agent.call(step.Tool, step.Arguments).text()
		c.T.Logf("%s %v\n%s", step.Tool, step.Arguments, result)
		require.Contains(c.T, result, step.Want)
	}
	commit, err := c.Hosts.LastCommit(c.T.Context())
	require.NoError(c.T, err)
	assert.Regexp(c.T, `(?s)^Add the prices up\n.*\+    return sum\(`, commit)
	assert.NotContains(c.T, agent.prints("env; cat .git/config; GIT_TRACE_CURL=1 GIT_TRACE_REDACT=0 git fetch 2>&1"), doubles.ForgeKey)

	assert.Equal(c.T, "350", agent.prints("pip install -q --user -i https://"+doubles.PackagesHost+"/simple coins && "+
		"python3 -c 'import coins; print(coins.cents(3.5))'"))
	assert.Equal(c.T, "200 200 200", agent.prints(`python3 -m http.server 9000 &>/dev/null &
		curl -so /dev/null --retry 20 --retry-connrefused --retry-delay 1 localhost:9000
		echo $(for own in 0.0.0.0 $(hostname) $(hostname -i); do curl -so /dev/null -w '%{http_code} ' $own:9000; done)`))
}

func runsEverydayCommands(c actor.Coder) {
	c.Inits(framework.DebianImage, "")
	agent := connects(c.WithToken())
	for _, row := range [][2]string{
		{"git init -q . && git status --short && echo clean", "clean"},
		{"git -C /testbed status --short && git clone -q /testbed /tmp/copy 2>/dev/null", "?? file"},
		{"env -u GIT_CONFIG_COUNT git status --short && echo as an old git would", "as an old git would"},
		{"echo 'A=set' >/tmp/e; source /tmp/e; echo $A {1..3}", "set 1 2 3"},
		{"echo $(whoami) $(id -gn) ~sandbox $HOME", "sandbox sandbox /home/sandbox /home/sandbox"},
		{`node -p 'const u = os.userInfo(); u.username + u.homedir'`, "sandbox/home/sandbox"},
		{"id -u app", "1000"},
		{`mkdir -p ~/.local/bin; printf '#!/bin/sh\necho mine' >~/.local/bin/mine; chmod +x ~/.local/bin/mine; mine`, "mine"},
		{`mkdir /tmp/x; cd /tmp/x; echo '{"name": "x", "version": "1.0.0", "bin": "x.js"}' >package.json
			printf '#!/usr/bin/env node\nconsole.log("installed")' >x.js; npm pack -s >/dev/null; npm install -gs --offline ./x-1.0.0.tgz; x`, "installed"},
		{"df -k --output=size /dev/shm | tail -1", "65536"},
		{"git status --short", ""},
	} {
		assert.Equal(c.T, row[1], agent.prints(row[0]), row[0])
	}
	for _, tool := range agent.listTools().Tools {
		if tool.Name == "run_command" {
			assert.Regexp(c.T, "/bash .* /work, as the user sandbox.* 50 seconds", tool.Description)
		}
	}
	long := agent.run("seq 1 200000")
	assert.Less(c.T, len(long.text()), 33<<10)
	assert.Equal(c.T, "200000", agent.prints(fmt.Sprintf("wc -l <%s", long.StructuredContent["stdout_file"])))

	late := agent.call("run_command", map[string]any{"timeout_seconds": "1", "cwd": nil,
		"command": `timeout 300 sleep 302 & (setsid env -i sleep 304 &); bash -c 'set -m; sleep 303 & wait'`})
	assert.Equal(c.T, true, late.StructuredContent["timed_out"])
	assert.Equal(c.T, "0", agent.prints("timeout 20 sh -c 'while pgrep -x sleep; do :; done' >/dev/null; echo $?"))

	assert.Equal(c.T, "sandbox", c.Does("kubectl sandbox run -n $NS -- sh -c 'git init -q . && git status --short && whoami' 2>&1 | tail -1"))
	assert.Equal(c.T, "1288895", c.Does(agent.Exports()+`PYTHONPATH="$ROOT/bin/python" python3 -Bc "$1"`,
		"from omnia_sandboxes import *; print(len(Sandbox.connect('my-agent', 's').commands.run('seq 1 200000').stdout))"))
}

func worksAsRoot(c actor.Coder) {
	c.Inits(framework.DebianImage, "--root --workdir /testbed --memory 1Gi --disk 2Gi --allow "+doubles.PackagesHost+" --ca-file "+c.Hosts.CAFile)
	agent := connects(c.WithToken())
	assert.Equal(c.T, "root /root /testbed", agent.prints("echo $(whoami) $HOME $PWD"))
	assert.NotEqual(c.T, "0", agent.prints("read inside outside size </proc/self/uid_map; echo $outside"))
	installed := agent.prints("apt-get update && apt-get install -y greeter && greeter")
	c.T.Log(installed)
	assert.Regexp(c.T, `(?s)Setting up greeter.*greetings$`, installed)
	assert.False(c.T, agent.call("edit_file", map[string]any{"path": "file", "old_text": "original", "new_text": "edited"}).IsError)
	assert.Equal(c.T, "?? file\nedited", agent.prints("git status --short; cat file"))
	assert.Equal(c.T, "root", agent.prints("tar -cf /tmp/a.tar --owner=1000 file && tar -xf /tmp/a.tar -C /work && stat -c %U /work/file"))
	c.Does(`echo copied >mine; chown 1000 mine; kubectl sandbox cp -n $NS mine $(kubectl sandbox ls -n $NS -o jsonpath={..metadata.name}):mine`)
	assert.Equal(c.T, "copied", agent.prints("cat mine"))
}

func isRefusedRoot(c actor.Coder) {
	c.Inits(framework.BusyboxImage, "--root")
	c.Does("kubectl label --overwrite namespace $NS pod-security.kubernetes.io/enforce-version=v1.34")
	said, _ := c.Tries(c.T.Context(), "kubectl sandbox run -n $NS --keep --timeout 1s -- true")
	c.T.Log(said)
	c.Sees("admits root in a user namespace only from version 1.35", "kubectl get sbclaim -n $NS -o yaml | tr -s ' \n' ' '")

	c.Does(`kubectl apply -f - <<<"{apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: $NS}, handler: other}"
		kubectl patch -n $NS sbc my-agent-shell --type=merge -p "{\"spec\": {\"runtimeClassName\": \"$NS\"}}"`)
	said, err := c.Tries(c.T.Context(), "trap 'kubectl delete runtimeclass $NS' EXIT; kubectl sandbox run -n $NS -- true")
	require.Error(c.T, err)
	assert.Contains(c.T, said, "none of its nodes supports one with RuntimeClass "+c.NS)
}

func worksInBusybox(c actor.Coder) {
	c.Inits(framework.BusyboxImage, "")
	c.Does(`kubectl patch -n $NS sbc my-agent-shell --type=merge -p '{"spec": {"user": {"name": "agent", "uid": 1234}, "filesystem": {"readOnlyRoot": true}}}'
		kubectl patch -n $NS agentruntime my-agent --type=merge -p '{"spec": {"sandbox": {"connections": [{"role": "typo", "connection": "index"}]}}}'`)
	agent := connects(c.WithToken())
	assert.Equal(c.T, "/bin/sh agent 1234", agent.prints("touch file ~/file && echo $0 $(whoami) $(id -u)"))
	assert.Contains(c.T, c.Does("kubectl sandbox ls -n $NS"), "ConnectionsIgnored")
	agent.patience = 20 * time.Second
	assert.Equal(c.T, "done", agent.prints("sleep 22; echo done"))
}

// atEachReplica connects a client to each of the gateway's two replicas.
func atEachReplica(c actor.Coder) (one, other *conversation) {
	replicas, err := c.GatewayReplicas(c.T.Context())
	require.NoError(c.T, err)
	require.Len(c.T, replicas, 2)
	a := c.WithToken()
	a.IP = replicas[0].Status.PodIP
	one = connects(a)
	a.IP = replicas[1].Status.PodIP
	return one, connects(a)
}

func losesItsSandbox(c actor.Coder) {
	c.Inits(framework.BusyboxImage, "")
	one, other := atEachReplica(c)
	assert.Len(c.T, one.run("touch kept").Content, 1, "nothing is lost yet")

	one.run("kill 1; sleep 60")
	other.isTold(`restarted because its main process \(PID 1\) ended.* outside of /work, /home/sandbox, /tmp\.$`, one)
	assert.Equal(c.T, "kept", one.prints("ls"))

	c.Does("kubectl delete pods -n $NS --all")
	one.isTold("its pod was deleted. All processes and files from before are gone.", other)
	assert.Contains(c.T, c.Does("kubectl sandbox ls -n $NS"), "PodLost (")
	const download = `kubectl sandbox cp -n $NS $(kubectl sandbox ls -n $NS -o jsonpath={..metadata.name}):/work "$1"`
	assert.Contains(c.T, c.Fails(download, c.T.TempDir()), "has lost files")
	c.Does(download, c.T.TempDir())
	assert.Regexp(c.T, `Disrupted: .* ago \(PodLost\): .*its pod was deleted`,
		c.Does("kubectl sandbox why -n $NS $(kubectl sandbox ls -n $NS -o jsonpath={..metadata.name})"))
	assert.Equal(c.T, "PodLost\nPodLost", c.Does(one.Exports()+`PYTHONPATH="$ROOT/bin/python" python3 -Bc "$1"; cd npm; node --input-type=module -e "$2"`,
		"from omnia_sandboxes import *; print(Sandbox.connect('my-agent', 's').last_disruption().reason)",
		"import { Sandbox } from 'omnia-sandboxes'; console.log((await (await Sandbox.connect('my-agent', 's')).lastDisruption()).reason)"))

	c.Does("kubectl delete sbx -n $NS $(kubectl get sbx -n $NS -o jsonpath={..metadata.name}) --wait=false; " +
		"kubectl wait -n $NS --for=delete pods --all --timeout=2m")
	other.isTold("deleted, and replaced by a new one", one)

	c.Does(actor.DeleteClaims)
	one.listTools() // as frameworks do before each turn
	other.isTold("The earlier sandbox of this conversation was deleted. This is a new sandbox", one)
}

func exceedsLimits(c actor.Coder) {
	c.Inits(framework.BusyboxImage, "--memory 96Mi --disk 8Mi")
	one, other := atEachReplica(c)
	// With cgroup v1 the command alone is killed, and with v2 the whole container.
	assert.Regexp(c.T, "memory limit of 96 ?Mi", one.run("dd if=/dev/zero of=/dev/null bs=200M count=1").text())
	one.run("true")

	one.prints("echo wanted >kept")
	assert.Regexp(c.T, "memory limit of 96 ?Mi", one.run("for i in $(seq 5000); do sleep 200 & done").text())
	assert.Regexp(c.T, "killed because it wrote to a full disk", other.run("cat /dev/zero >/tmp/large").text())
	assert.Regexp(c.T, "wanted", one.run("rm /tmp/large; cat kept").text())

	// The kubelet is the backstop for what the tool server cannot see.
	one.run("mkdir hidden; exec 3>hidden/large; chmod 0 hidden; head -c 530m /dev/zero >&3")
	c.Sees("Evicted (", "kubectl sandbox ls -n $NS")
	other.isTold(`evicted .*volume "work" at /work exceeds the limit "520Mi"`, one)
}

func knowsItsLimits(c actor.Coder) {
	c.Inits(framework.DebianImage, "--memory 256Mi --disk 64Mi")
	agent := connects(c.WithToken())
	assert.Equal(c.T, "1", agent.prints("head -c 16M /dev/urandom >file; nproc"))
	assert.Equal(c.T, "1", c.Does("kubectl sandbox run -n $NS -- nproc 2>&1 | tail -1"))
	assert.Equal(c.T, "1 256 64 16 True True", c.Does(agent.Exports()+`PYTHONPATH="$ROOT/bin/python" python3 -Bc "$1"`,
		`from omnia_sandboxes import *
m = Sandbox.connect("my-agent", "s").metrics()
print(m.cpu_limit, m.memory_limit >> 20, m.disk_limit >> 20, m.disk_used >> 20,
      m.cpu_used is not None, 0 < m.memory_used < m.memory_limit)`))
}

// The played hosts have an address that is not public, so the proxy's own tests show that a public one is reached.
func reachesOnlyPublicHosts(c actor.Coder) {
	c.Inits(framework.DebianImage, "--internet --transparent-network=false")
	c.Does("kubectl sandbox allow -n $NS $1 --ca-file $2", doubles.PackagesHost, c.Hosts.CAFile)
	agent := connects(c.WithToken())
	assert.Contains(c.T, agent.prints("curl -sS https://"+doubles.PackagesHost+"/simple/"), "coins")
	assert.Contains(c.T, agent.prints("curl -sS https://"+doubles.ForgeHost), "AddressNotAllowed: "+doubles.ForgeHost+":443 has no public address")
	c.Sees(`"connection":"my-agent-internet","method":"GET","host":"`+doubles.ForgeHost, "kubectl logs -n $NS -l sandbox.omnia/egress-proxy")
}

func usesAClassWithoutAHome(c actor.Coder) {
	c.Inits(framework.DebianImage, "")
	c.Does(`kubectl patch -n $NS sbc my-agent-shell --type=json -p '[
		{"op": "remove", "path": "/spec/env"}, {"op": "remove", "path": "/spec/filesystem/scratch/1"}]'`)
	agent := connects(c.WithToken())
	assert.Equal(c.T, "/usr/bin/bash 1 2 3 /work /tmp 65532", agent.prints("echo $0 {1..3} $PWD $HOME $(id -u)"))
	assert.Equal(c.T, "sandbox /tmp", agent.prints("git init -q . && git status --short && echo $(whoami) ~sandbox"))
}
