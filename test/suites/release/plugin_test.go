package release

import (
	"os"
	"path/filepath"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

const operator = "omnia-sandboxes:operator"

// works uses a sandbox with no more than the shipped roles.
func works(p actor.Person) {
	assert.Contains(p.T, p.As("helper", operator).Does("kubectl sandbox run -- true || true"), "the verb create on pods/exec")
	p = p.As("worker", operator, "edit")
	claim := p.Keeps()
	const call = `{"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "run_command", "arguments": {"command": "cat file; rm /.omnia/*"}}}`
	for _, step := range []struct{ script, prints string }{
		{"kubectl sandbox run -- sh -c 'exit 7' || echo code $?", "code 7$"},
		{"echo 'id -u; pwd' | kubectl sandbox shell $1", "^65532\n/work$"},
		{"kubectl sandbox ls", claim + ` .* Bound +SandboxReady +<none>`},
		{"echo copied >up; kubectl sandbox cp up $1:there; kubectl sandbox cp $1:there down; cat down", "copied$"},
		{"kubectl sandbox cp up $1:-dash; kubectl sandbox cp $1:-dash .; cat ./-dash", "copied$"},
		{"kubectl sandbox logs $1 --tail=5", ":7083"},
		{`coproc kubectl sandbox port-forward $1 :mcp; trap "kill $!" EXIT; read -r _ _ address _ <&$COPROC; curl -si --noproxy '*' $address/healthz`, "200 OK"},
		{`echo "$2" | kubectl create --raw ` + actor.ClaimsPath + "/$1/proxy/mcp/mcp -f -", `Read-only file system.*kept|kept.*Read-only file system`},
		{"kubectl __complete sandbox why ''", claim},
		{"kubectl sandbox release $1; kubectl wait --for=delete --timeout=2m sbclaim/$1", "ends in"},
	} {
		assert.Regexp(p.T, step.prints, p.Does(step.script, claim, call), step.script)
	}
}

func asksWhy(p actor.Person) {
	const why, patchClass = "kubectl sandbox why $1", `kubectl patch sbc my-agent-shell --type=merge -p "$1"`
	helper, editor := p.As("helper", operator), p.As("editor", "omnia-sandboxes:class-editor")
	editor.Does("kubectl delete sbc my-agent-shell")
	lost := helper.Asks("lost")
	assert.Contains(p.T, helper.Sees("Failed (ClassNotFound)", why, lost), "Create SandboxClass my-agent-shell")
	p.Inits()
	assert.Contains(p.T, helper.Does("kubectl sandbox retry $1", lost), "is Bound")
	assert.NotContains(p.T, helper.Sees("nothing, not even DNS", why, lost), "left out", "the role lets it read all that it needs")

	editor.Does(patchClass, `{"spec": {"toolServer": null, "args": ["false"]}}`)
	assert.Contains(p.T, helper.Sees("exit code 1", why, helper.Asks("crashing")), "kubectl sandbox logs")

	editor.Does(patchClass, `{"spec": {"nodeSelector": {"no": "node"}}}`)
	assert.Contains(p.T, helper.Sees("nodes are available", why, helper.Asks("unschedulable")), "Add a node that fits")

	p.Does(`kubectl patch agentruntime -n $NS my-agent --type=merge -p '{"spec": {"sandbox": {"maxConcurrent": 3}}}'`)
	assert.Contains(p.T, helper.Sees("Queued, number 1 in line", why, helper.Asks("queued")), "raise spec.sandbox.maxConcurrent")
	p.Sees("Queued (CeilingReached): ", `kubectl sandbox run -n $NS --timeout=3s 2>&1 | grep -v ^error`) // its progress
}

func runsExample(p actor.Person) {
	pod := example(p, "pod.yaml")
	assert.Equal(p.T, framework.AgentLabels("my-agent"), pod.Labels)
	completes(p, pod)
}

// example reads a pod of examples/agent. Nothing can be pulled here, so an image of this machine's curl gets the name that it asks for.
func example(p actor.Person, file string) *corev1.Pod {
	text, err := os.ReadFile(filepath.Join(p.Root, "examples/agent", file))
	require.NoError(p.T, err)
	pod := &corev1.Pod{}
	require.NoError(p.T, yaml.UnmarshalStrict(text, pod))
	require.NoError(p.T, p.LoadProgramsImage(p.T.Context(), pod.Spec.Containers[0].Image, framework.Curl))
	pod.Namespace = p.NS
	return pod
}

// completes runs an example's pod to its end.
func completes(p actor.Person, pod *corev1.Pod) {
	p.Create(p.T, pod)
	assert.Contains(p.T, p.Sees("Completed", "kubectl get pod -n $NS $1; kubectl logs -n $NS $1", pod.Name), `"stdout":"Linux\n"`)
}
