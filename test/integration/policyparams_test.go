package integration

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// apply gives a manifest to kubectl, and returns all that it printed. NAMESPACE in it stands for the world's.
func (w *world) apply(ctx context.Context, manifest string, command ...string) (string, error) {
	cmd := w.KubectlCommand(ctx, append(command, "--namespace", w.namespace, "--filename=-")...)
	cmd.Stdin = strings.NewReader(strings.ReplaceAll(manifest, "NAMESPACE", w.namespace))
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// applyUntilEnd creates the objects of a manifest for as long as the test runs.
func (w *world) applyUntilEnd(manifest string) {
	w.t.Helper()
	w.t.Cleanup(func() {
		out, err := w.apply(context.WithoutCancel(w.t.Context()), manifest, "delete", "--ignore-not-found", "--wait=false")
		assert.NoError(w.t, err, out)
	})
	framework.Eventually(w.t, framework.Shortly, "the manifest is applied", func(ctx context.Context) (string, error) {
		return w.apply(ctx, manifest, "apply") // a CRD takes a moment to be served
	}, func(string) bool { return true })
}

// policyWithParams is a Validating or Mutating policy and its binding, for the world's namespace.
func policyWithParams(kind, name, paramKind, paramRef, rule, rest string) string {
	actions := ""
	if kind == "Validating" {
		actions = "validationActions: [Deny]"
	}
	return fmt.Sprintf(`
---
apiVersion: admissionregistration.k8s.io/v1
kind: %[1]sAdmissionPolicy
metadata: {name: NAMESPACE-%[2]s}
spec:
  paramKind: %[3]s
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: NAMESPACE}}
    resourceRules: [{operations: [CREATE], apiVersions: ["*"], %[5]s}]
  %[6]s
---
apiVersion: admissionregistration.k8s.io/v1
kind: %[1]sAdmissionPolicyBinding
metadata: {name: NAMESPACE-%[2]s}
spec:
  policyName: NAMESPACE-%[2]s
  paramRef: {%[4]s, parameterNotFoundAction: Allow}
  %[7]s
`, kind, name, paramKind, paramRef, rule, rest, actions)
}

const (
	// The server may get a ConfigMap by name for agent sessions, but not list them. It may not read a PodTemplate at all.
	podTemplates = "{apiVersion: v1, kind: PodTemplate}"
	configMaps   = "{apiVersion: v1, kind: ConfigMap}"
	deployments  = "apiGroups: [apps], resources: [deployments]"
	everything   = `apiGroups: ["*"], resources: ["*/*"], scope: Namespaced`
	newClaims    = "apiGroups: [sandbox.omnia], resources: [sandboxclaims]"
	denies       = `validations: [{expression: "false"}]`
	mutates      = `reinvocationPolicy: Never
  mutations: [{patchType: JSONPatch, jsonPatch: {expression: '[JSONPatch{op: "add", path: "/metadata/annotations", value: {"a": params.data.session}}]'}}]`
	onlyDeployments = `matchConditions: [{name: kind, expression: "request.kind.kind == 'Deployment'"}]
  `
)

func (w *world) dryRunAllowed(session string) {
	w.t.Helper()
	w.dryRunRefused(session, fmt.Sprint(nil))
}

func (w *world) allReady() {
	w.t.Helper()
	for _, server := range w.servers.List {
		_, err := w.administratorOf(server).Discovery().RESTClient().Get().AbsPath("/readyz").DoRaw(w.t.Context())
		assert.NoError(w.t, err)
	}
}

func TestPolicies_OfOthers_WithParamsThatWeMayNotRead_ChangeNothing(t *testing.T) {
	t.Parallel()
	w := newWorld(t, onFakeNodes)
	w.applyUntilEnd(policyWithParams("Validating", "a", configMaps, "name: any", deployments, denies) +
		policyWithParams("Mutating", "b", "{apiVersion: v1, kind: Secret}", "name: any", deployments, mutates) +
		policyWithParams("Validating", "c", configMaps, "selector: {}", everything, onlyDeployments+denies) +
		policyWithParams("Mutating", "d", podTemplates, "name: any", everything, onlyDeployments+mutates) +
		policyWithParams("Validating", "e", podTemplates, "name: any", newClaims, "failurePolicy: Ignore\n  "+denies) +
		policyWithParams("Validating", "last", "{apiVersion: v1, kind: Namespace}", "name: NAMESPACE", newClaims,
			`validations: [{expression: "object.spec.sessionID != 'probe'", messageExpression: "'seen in ' + params.metadata.name"}]`))
	w.dryRunRefused("probe", "seen in "+w.namespace)
	w.allReady()
	w.bound("s")
}

func TestPolicy_OnClaims_WithAParamThatWeMayNotRead_NamesTheRole(t *testing.T) {
	t.Parallel()
	for kind, rest := range map[string]string{
		"Validating": `matchConditions: [{name: c, expression: "has(params.data) // a comment"}]
  validations: [{expression: "object.spec.sessionID != params.data.session", message: not this one}]`,
		"Mutating": mutates,
	} {
		t.Run(kind, func(t *testing.T) {
			w := newWorld(t, onFakeNodes)
			w.applyUntilEnd("{apiVersion: v1, kind: ConfigMap, metadata: {name: rules, labels: {rules: claims}}, data: {session: unwelcome}}" +
				policyWithParams(kind, "a", configMaps, "selector: {matchLabels: {rules: claims}}", newClaims, rest))
			message := w.refused("s", "the sandbox server may not read configmaps").Error()
			assert.NotContains(t, message, "expression")
			w.allReady()

			_, commands, _ := strings.Cut(message, "bind the role omnia-sandboxes:read-configmaps: ")
			for command := range strings.SplitSeq(commands, " && ") {
				_, err := w.Kubectl(t.Context(), strings.Fields(command)[1:]...)
				require.NoError(t, err)
			}
			w.dryRunAllowed("s")
			if claim := w.bound("s"); kind == "Mutating" {
				assert.Equal(t, "unwelcome", claim.Annotations["a"])
			} else {
				w.dryRunRefused("unwelcome", "not this one")
			}
		})
	}
}

// The policy has the shape of those that Gatekeeper generates: its parameter is a constraint, which says which kinds are meant.
func TestPolicy_OfGatekeeper_WorksWithoutAFurtherRole(t *testing.T) {
	t.Parallel()
	w := newWorld(t, onFakeNodes)
	w.applyUntilEnd(`
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: bannedsession.constraints.gatekeeper.sh}
spec:
  group: constraints.gatekeeper.sh
  scope: Cluster
  names: {kind: BannedSession, plural: bannedsession}
  versions: [{name: v1beta1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]`)
	w.applyUntilEnd(`{apiVersion: constraints.gatekeeper.sh/v1beta1, kind: BannedSession, metadata: {name: NAMESPACE},
  spec: {match: {kinds: [SandboxClaim]}, parameters: {session: unwelcome}}}`)
	// kube-apiserver needs up to 30 seconds for a new CRD, and the sandbox's pod would be denied meanwhile. So this matches only our group.
	w.applyUntilEnd(policyWithParams("Validating", "a", "{apiVersion: constraints.gatekeeper.sh/v1beta1, kind: BannedSession}", "name: NAMESPACE",
		`apiGroups: [sandbox.omnia], resources: ["*"]`, `matchConditions: [{name: kinds, expression: "request.kind.kind in params.spec.match.kinds"}]
  validations: [{expression: "object.spec.sessionID != params.spec.parameters.session", message: banned}]`))
	w.dryRunRefused("unwelcome", "banned")
	w.bound("s")
}
