package install

import (
	"os"
	"path/filepath"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	operator = "omnia-sandboxes:operator"
	// claimsPath is that of the person's namespace, for a script.
	claimsPath = "/apis/sandbox.omnia/v1alpha1/namespaces/$NS/sandboxclaims"
)

// works uses a sandbox with no more than the shipped roles.
func (p person) works() {
	assert.Contains(p.t, p.as("helper", operator).does("kubectl sandbox run -- true || true"), "the verb create on pods/exec")
	p = p.as("worker", operator, "edit")
	claim := p.keeps()
	const call = `{"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "run_command", "arguments": {"command": "cat file; rm /.omnia/*"}}}`
	for _, step := range []struct{ script, prints string }{
		{"kubectl sandbox run -- sh -c 'exit 7' || echo code $?", "code 7$"},
		{"echo 'id -u; pwd' | kubectl sandbox shell $1", "^65532\n/work$"},
		{"kubectl sandbox ls", claim + ` .* Bound +SandboxReady +<none>`},
		{"echo copied >up; kubectl sandbox cp up $1:there; kubectl sandbox cp $1:there down; cat down", "copied$"},
		{"kubectl sandbox cp up $1:-dash; kubectl sandbox cp $1:-dash .; cat ./-dash", "copied$"},
		{"kubectl sandbox logs $1 --tail=5", ":7083"},
		{`coproc kubectl sandbox port-forward $1 :mcp; trap "kill $!" EXIT; read -r _ _ address _ <&$COPROC; curl -si --noproxy '*' $address/healthz`, "200 OK"},
		{`echo "$2" | kubectl create --raw ` + claimsPath + "/$1/proxy/mcp/mcp -f -", `Read-only file system.*kept|kept.*Read-only file system`},
		{"kubectl __complete sandbox why ''", claim},
		{"kubectl sandbox release $1; kubectl wait --for=delete --timeout=2m sbclaim/$1", "ends in"},
	} {
		assert.Regexp(p.t, step.prints, p.does(step.script, claim, call), step.script)
	}
}

// asks acquires without waiting, as an agent would, and gives the claim's name.
func (p person) asks(session string) string {
	p.t.Helper()
	return p.does(`echo '{"spec": {"agentRuntime": "my-agent", "sessionID": "'$1'", "handle": "shell/default", "waitSeconds": 0}}' |
		kubectl create --raw `+claimsPath+`/-/acquire -f - | grep -o 'my-agent-sbx-[a-z0-9]*' | head -1`, session)
}

func (p person) asksWhy() {
	const why, patchClass = "kubectl sandbox why $1", `kubectl patch sbc my-agent-shell --type=merge -p "$1"`
	helper, editor := p.as("helper", operator), p.as("editor", "omnia-sandboxes:class-editor")
	editor.does("kubectl delete sbc my-agent-shell")
	lost := helper.asks("lost")
	assert.Contains(p.t, helper.sees("Failed (ClassNotFound)", why, lost), "Create SandboxClass my-agent-shell")
	p.inits()
	assert.Contains(p.t, helper.does("kubectl sandbox retry $1", lost), "is Bound")
	assert.NotContains(p.t, helper.sees("nothing, not even DNS", why, lost), "left out", "the role lets it read all that it needs")

	editor.does(patchClass, `{"spec": {"toolServer": null, "args": ["false"]}}`)
	assert.Contains(p.t, helper.sees("exit code 1", why, helper.asks("crashing")), "kubectl sandbox logs")

	editor.does(patchClass, `{"spec": {"nodeSelector": {"no": "node"}}}`)
	assert.Contains(p.t, helper.sees("nodes are available", why, helper.asks("unschedulable")), "Add a node that fits")

	p.does(`kubectl patch agentruntime -n $NS my-agent --type=merge -p '{"spec": {"sandbox": {"maxConcurrent": 3}}}'`)
	assert.Contains(p.t, helper.sees("Queued, number 1 in line", why, helper.asks("queued")), "raise spec.sandbox.maxConcurrent")
	p.sees("Queued (CeilingReached): ", `kubectl sandbox run -n $NS --timeout=3s 2>&1 | grep -v ^error`) // its progress
}

func (p person) runsExample() {
	pod := p.example("pod.yaml")
	assert.Equal(p.t, framework.AgentLabels("my-agent"), pod.Labels)
	p.completes(pod)
}

// example reads a pod of examples/agent. Nothing can be pulled here, so an image of this machine's curl gets the name that it asks for.
func (p person) example(file string) *corev1.Pod {
	text, err := os.ReadFile(filepath.Join(p.Root, "examples/agent", file))
	require.NoError(p.t, err)
	pod := &corev1.Pod{}
	require.NoError(p.t, yaml.UnmarshalStrict(text, pod))
	require.NoError(p.t, p.LoadProgramsImage(p.t.Context(), pod.Spec.Containers[0].Image, framework.Curl))
	pod.Namespace = p.namespace
	return pod
}

// completes runs an example's pod to its end.
func (p person) completes(pod *corev1.Pod) {
	p.Create(p.t, pod)
	assert.Contains(p.t, p.sees("Completed", "kubectl get pod -n $NS $1; kubectl logs -n $NS $1", pod.Name), `"stdout":"Linux\n"`)
}
