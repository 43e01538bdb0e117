package doctor

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/doctor"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

// TestDoctor breaks the default installation as platforms and mistakes do, and then applies the remedies that doctor names.
func TestDoctor(t *testing.T) {
	p := actor.Newcomer(t)
	assert.Regexp(t, "(?s)is not installed, and doctor found nothing.*\ncrds: true$", p.Does("kubectl sandbox doctor"))
	applies(p, "breakages.yaml") // each affects only who asks for it
	strict := p.In(t)
	strict.Does("kubectl label namespace $NS test-policy=on")
	strict.Sees("every pod needs the label team", "! kubectl sandbox doctor -n $NS")
	assert.Regexp(t, "(?s)team: shop.*ignoredWebhooks:\n- warden.example.com", strict.Does("kubectl sandbox doctor -n $NS --pod-labels=team=shop"))
	p.Does(actor.ApplyInstallYAML)
	t.Cleanup(func() {
		if t.Failed() {
			p.ShowServer()
		}
	})
	require.True(t, t.Run("healthy", func(t *testing.T) {
		report := consults(p.In(t), "")
		assert.Equal(t, 1, report.Count(doctor.Skipped), "%+v", report)
		assert.Contains(t, report.Check("DNS").Message, "no name server", "test/nodes has DNS")
		assert.Contains(t, report.Check("Storage").Message, "ReadWriteMany")
	}))
	t.Run("broken for one namespace", func(t *testing.T) {
		for flags, failure := range map[string]string{
			"--namespace-labels=test-policy=on":  "^Admission: .*every pod needs the label team.*allPods.labels",
			"--namespace-labels=test-webhook=on": "^Admission: .*warden.example.com.*calls webhooks from its own pod.*ignoredWebhooks",
			"--storage-class=test-broken":        "^Storage: .*kubernetes.io/missing.*--storage-class",
		} {
			t.Run(flags, func(t *testing.T) {
				t.Parallel()
				consults(p.In(t), flags, failure)
			})
		}
	})
	for _, step := range []struct {
		name string
		test func(actor.Person)
	}{
		{"a gateway that reaches no sandbox", losesTheGateway},
		{"a firewall before the server", losesTheServer},
		{"pods have a route that no policy filters", hasASecondInterface},
		{"a private registry, and the remedies", usesAPrivateRegistry},
		{"nodes that only claim user namespaces", lacksUserNamespaces},
		{"no network plugin enforces policies", lacksEnforcement},
	} {
		t.Run(step.name, func(t *testing.T) { step.test(p.In(t)) })
	}
}

// consults runs doctor. The checks that fail must match these patterns, and its namespace must be gone.
func consults(p actor.Person, flags string, failures ...string) (report doctor.Report) {
	p.T.Helper()
	realNodes := labels.Set(framework.MakeClass("").OnRealNodes().Cluster().Spec.NodeSelector) // fake ones have no user namespaces
	cmd := p.Command(p.T.Context(), "kubectl sandbox doctor -o json --node-selector=$1 "+flags, realNodes.String())
	var progress strings.Builder
	cmd.Stderr = &progress
	out, _ := cmd.Output() // the exit code is checked below
	require.NoError(p.T, json.Unmarshal(out, &report), progress.String())
	var failed []string
	for _, check := range report.Checks {
		if check.Result == doctor.Failed {
			failed = append(failed, fmt.Sprintf("%s: %s Remedy: %s", check.Name, check.Message, check.Remedy))
		}
	}
	p.T.Log(failed)
	require.Len(p.T, failed, len(failures), "%s\n%s", &progress, out)
	for i, pattern := range failures {
		assert.Regexp(p.T, "(?s)"+pattern, failed[i])
	}
	assert.Equal(p.T, min(len(failures), 1), cmd.ProcessState.ExitCode())
	assert.Contains(p.T, progress.String(), "Checking: Server")
	if words := strings.Fields(report.Check("Cleanup").Message); len(words) > 0 {
		assert.Empty(p.T, p.Does("kubectl get namespace $1 --ignore-not-found", words[1]))
	}
	return report
}

// applies keeps the objects of a file in testdata until the test ends.
func applies(p actor.Person, file string) {
	p.T.Helper()
	undoes(p, `kubectl delete --ignore-not-found -f "$TESTDATA/$1"`, file)
	p.Does(`kubectl apply -f "$TESTDATA/$1"`, file)
}

// undoes runs a script when the test ends.
func undoes(p actor.Person, script string, args ...string) {
	p.T.Cleanup(func() {
		out, err := p.Tries(context.Background(), script, args...)
		assert.NoError(p.T, err, out)
	})
}

// changes replaces a field of an object in the server's namespace until the test ends.
func changes(p actor.Person, object, path, before, after string) {
	const script = `kubectl patch -n sandbox-system $1 --type=json -p "[{op: test, path: $2, value: $3}, {op: replace, path: $2, value: $4}]"`
	p.Does(script, object, path, before, after)
	undoes(p, script, object, path, after, before)
}

const awaitServer = "kubectl rollout status -n sandbox-system statefulset/sandbox-apiserver --timeout=3m"

func losesTheGateway(p actor.Person) {
	changes(p, "networkpolicy/sandbox-gateway", "/spec/egress/2/to/0/podSelector/matchExpressions/0/key", "sandbox.omnia/uid", "nobody")
	report := consults(p, "", "^Gateway: .*NetworkPolicy sandbox-gateway")
	assert.Equal(p.T, doctor.Passed, report.Check("Isolation").Result, "the other checks use the subresource proxy")
}

// losesTheServer leads the control plane to a closed port, because no NetworkPolicy applies to a pod's own node.
func losesTheServer(p actor.Person) {
	undoes(p, "kubectl wait --for=condition=Available --timeout=3m apiservice/v1alpha1.sandbox.omnia")
	changes(p, "service/sandbox-apiserver", "/spec/ports/0/targetPort", "https", "9")
	p.Sees("FailedDiscoveryCheck", "kubectl get apiservice v1alpha1.sandbox.omnia")
	consults(p, "--timeout=10s", "^APIService: FailedDiscoveryCheck.*securePort=10250")
}

// hasASecondInterface adds a plugin to the cluster's CNI configuration. Doctor's sandbox waits in its tool server, and
// one without the tool server in an init container.
func hasASecondInterface(p actor.Person) {
	const plugin, config = "/usr/lib/cni/omnia-test-second-interface", "etc/cni/10-pods.conflist"
	undoes(p, `sed -i 's/, {"type": "omnia-test[^}]*}//' "$1"/`+config+`; rm `+plugin, p.Info.Dir)
	p.Does(`cp "$TESTDATA/second-interface.sh" `+plugin+`
		sed -i '/"portmap"/s/$/, {"type": "omnia-test-second-interface"}/' "$1"/`+config, p.Info.Dir)

	consults(p, "", "^Isolation: .*default route from an address that Kubernetes does not report.*ENABLE_V4_EGRESS")

	require.NoError(p.T, p.LoadSampleImages(p.T.Context()))
	p.Create(p.T, framework.MakeClass("plain").OnRealNodes().In(p.NS),
		framework.MakeToolRegistry("tools", p.NS).SandboxOf("shell", v1alpha1.SandboxClassKind, "plain").Obj(),
		framework.MakeRuntime("my-agent", p.NS).ToolRegistry("tools").Obj())
	p.Sees("169.254.172.5 on v4if0", "kubectl sandbox why -n $NS $1", p.Asks("s"))
}

func lacksUserNamespaces(p actor.Person) {
	applies(p, "no-user-namespaces.yaml")
	p.Does("kubectl scale -n sandbox-system statefulset/sandbox-apiserver --replicas=0")
	p.Does("kubectl wait -n sandbox-system --for=delete pod/sandbox-apiserver-0 --timeout=2m")
	p.Does("kubectl delete -n sandbox-system configmap sandbox-network") // the server forgets that its probe has worked
	p.Does("kubectl scale -n sandbox-system statefulset/sandbox-apiserver --replicas=1; " + awaitServer)
	report := consults(p, "", "^User namespaces: .*does not start: .*ping_group_range.*userNamespaces=Never")
	assert.Equal(p.T, doctor.Passed, report.Check("Start").Result, "sandboxes start without one")
}

func lacksEnforcement(p actor.Person) {
	require.NoError(p.T, p.KillComponent(p.T.Context(), "kube-router"))
	defer func() { require.NoError(p.T, p.StartComponent(p.T.Context(), "kube-router")) }()
	consults(p, "", "^Isolation: .*network plugin that enforces NetworkPolicy")
}
