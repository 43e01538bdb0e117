package install

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/altairalabs/omnia-sandboxes/pkg/doctor"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// TestDoctor breaks the default installation as platforms and mistakes do, and then applies the remedies that doctor names.
func TestDoctor(t *testing.T) {
	p := newcomer(t)
	assert.Regexp(t, "(?s)is not installed, and doctor found nothing.*\ncrds: true$", p.does("kubectl sandbox doctor"))
	p.applies("breakages.yaml") // each affects only who asks for it
	strict := p.in(t)
	strict.does("kubectl label namespace $NS test-policy=on")
	strict.sees("every pod needs the label team", "! kubectl sandbox doctor -n $NS")
	assert.Regexp(t, "(?s)team: shop.*ignoredWebhooks:\n- warden.example.com", strict.does("kubectl sandbox doctor -n $NS --pod-labels=team=shop"))
	p.does(applyInstallYAML)
	t.Cleanup(func() {
		if t.Failed() {
			p.showServer()
		}
	})
	require.True(t, t.Run("healthy", func(t *testing.T) {
		report := p.in(t).consults("")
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
				p.in(t).consults(flags, failure)
			})
		}
	})
	for _, step := range []struct {
		name string
		test func(person)
	}{
		{"a gateway that reaches no sandbox", person.losesTheGateway},
		{"a firewall before the server", person.losesTheServer},
		{"a private registry, and the remedies", person.usesAPrivateRegistry},
		{"nodes that only claim user namespaces", person.lacksUserNamespaces},
		{"no network plugin enforces policies", person.lacksEnforcement},
	} {
		t.Run(step.name, func(t *testing.T) { step.test(p.in(t)) })
	}
}

// consults runs doctor. The checks that fail must match these patterns, and its namespace must be gone.
func (p person) consults(flags string, failures ...string) (report doctor.Report) {
	p.t.Helper()
	realNodes := labels.Set(framework.MakeClass("").OnRealNodes().Cluster().Spec.NodeSelector) // fake ones have no user namespaces
	cmd := p.command(p.t.Context(), "kubectl sandbox doctor -o json --node-selector=$1 "+flags, realNodes.String())
	var progress strings.Builder
	cmd.Stderr = &progress
	out, _ := cmd.Output() // the exit code is checked below
	require.NoError(p.t, json.Unmarshal(out, &report), progress.String())
	var failed []string
	for _, check := range report.Checks {
		if check.Result == doctor.Failed {
			failed = append(failed, fmt.Sprintf("%s: %s Remedy: %s", check.Name, check.Message, check.Remedy))
		}
	}
	p.t.Log(failed)
	require.Len(p.t, failed, len(failures), "%s\n%s", &progress, out)
	for i, pattern := range failures {
		assert.Regexp(p.t, "(?s)"+pattern, failed[i])
	}
	assert.Equal(p.t, min(len(failures), 1), cmd.ProcessState.ExitCode())
	assert.Contains(p.t, progress.String(), "Checking: Server")
	if words := strings.Fields(report.Check("Cleanup").Message); len(words) > 0 {
		assert.Empty(p.t, p.does("kubectl get namespace $1 --ignore-not-found", words[1]))
	}
	return report
}

// applies keeps the objects of a file in testdata until the test ends.
func (p person) applies(file string) {
	p.t.Helper()
	p.undoes(`kubectl delete --ignore-not-found -f "$ROOT/test/install/testdata/$1"`, file)
	p.does(`kubectl apply -f "$ROOT/test/install/testdata/$1"`, file)
}

// undoes runs a script when the test ends.
func (p person) undoes(script string, args ...string) {
	p.t.Cleanup(func() {
		out, err := p.tries(context.Background(), script, args...)
		assert.NoError(p.t, err, out)
	})
}

// changes replaces a field of an object in the server's namespace until the test ends.
func (p person) changes(object, path, before, after string) {
	const script = `kubectl patch -n sandbox-system $1 --type=json -p "[{op: test, path: $2, value: $3}, {op: replace, path: $2, value: $4}]"`
	p.does(script, object, path, before, after)
	p.undoes(script, object, path, after, before)
}

const awaitServer = "kubectl rollout status -n sandbox-system statefulset/sandbox-apiserver --timeout=3m"

func (p person) losesTheGateway() {
	p.changes("networkpolicy/sandbox-gateway", "/spec/egress/2/to/0/podSelector/matchExpressions/0/key", "sandbox.omnia/uid", "nobody")
	report := p.consults("", "^Gateway: .*NetworkPolicy sandbox-gateway")
	assert.Equal(p.t, doctor.Passed, report.Check("Isolation").Result, "the other checks use the subresource proxy")
}

// losesTheServer leads the control plane to a closed port, because no NetworkPolicy applies to a pod's own node.
func (p person) losesTheServer() {
	p.undoes("kubectl wait --for=condition=Available --timeout=3m apiservice/v1alpha1.sandbox.omnia")
	p.changes("service/sandbox-apiserver", "/spec/ports/0/targetPort", "https", "9")
	p.sees("FailedDiscoveryCheck", "kubectl get apiservice v1alpha1.sandbox.omnia")
	p.consults("--timeout=10s", "^APIService: FailedDiscoveryCheck.*securePort=10250")
}

func (p person) lacksUserNamespaces() {
	p.applies("no-user-namespaces.yaml")
	p.does("kubectl scale -n sandbox-system statefulset/sandbox-apiserver --replicas=0")
	p.does("kubectl wait -n sandbox-system --for=delete pod/sandbox-apiserver-0 --timeout=2m")
	p.does("kubectl delete -n sandbox-system configmap sandbox-network") // the server forgets that its probe has worked
	p.does("kubectl scale -n sandbox-system statefulset/sandbox-apiserver --replicas=1; " + awaitServer)
	report := p.consults("", "^User namespaces: .*does not start: .*ping_group_range.*userNamespaces=Never")
	assert.Equal(p.t, doctor.Passed, report.Check("Start").Result, "sandboxes start without one")
}

func (p person) lacksEnforcement() {
	require.NoError(p.t, p.KillComponent(p.t.Context(), "kube-router"))
	defer func() { require.NoError(p.t, p.StartComponent(p.t.Context(), "kube-router")) }()
	p.consults("", "^Isolation: .*network plugin that enforces NetworkPolicy")
}
