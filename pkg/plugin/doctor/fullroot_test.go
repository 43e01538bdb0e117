package doctor

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// rootCluster has the shipped admission policy, and a class with full root that its namespace and its node allow.
type rootCluster struct {
	cluster
	class      v1alpha1.SandboxClass
	namespace  corev1.Namespace
	policy     admissionv1.ValidatingAdmissionPolicy
	serverArgs []string
}

func newRootCluster(t *testing.T) *rootCluster {
	c := &rootCluster{}
	c.class.ObjectMeta = metav1.ObjectMeta{Namespace: "evals", Name: "shell"}
	c.class.Spec = Options{}.class("debian")
	c.class.Spec.FullRoot = true
	c.namespace.Name = "evals"
	c.namespace.Labels = map[string]string{v1alpha1.LabelFullRoot: v1alpha1.FullRootAllowed}
	c.node.Name = "a"
	c.node.Status.NodeInfo.KernelVersion = "6.12.0"
	c.node.Status.RuntimeHandlers = []corev1.NodeRuntimeHandler{
		{Features: &corev1.NodeRuntimeHandlerFeatures{UserNamespaces: new(true)}}, {Name: "kata"},
	}
	c.cluster.class.Name = "disk"

	manifests, err := os.ReadFile("../../../manifests/base/prerequisites/admission-policy.yaml")
	require.NoError(t, err)
	policy, _, _ := strings.Cut(string(manifests), "\n---\n")
	require.NoError(t, yaml.Unmarshal([]byte(policy), &c.policy))
	return c
}

func (c *rootCluster) check(t *testing.T) string {
	c.others = append(c.others, &c.class, &c.namespace, &c.policy,
		&nodev1.RuntimeClass{ObjectMeta: metav1.ObjectMeta{Name: "kata"}, Handler: "kata"})
	d := &doctor{Config: Config{Objects: c.client(t)}, server: new(template(c.serverArgs...))}
	check, err := d.fullRoot(t.Context())
	require.NoError(t, err)
	return fmt.Sprintf("%s %s|%s|%s", check.Result, check.Message, check.Remedy, check.Warning)
}

// sharedClassIn returns a ClusterSandboxClass with full root, and ToolRegistries that each refer to it twice.
func sharedClassIn(spec v1alpha1.SandboxClassSpec, namespaces ...string) []client.Object {
	class := &v1alpha1.ClusterSandboxClass{ObjectMeta: metav1.ObjectMeta{Name: "shared"}}
	class.Spec.SandboxClassSpec = spec
	objects := []client.Object{class}
	var declared omniav1alpha1.RegistrySandbox
	declared.ClassRef.Name = "shared"
	declared.ClassRef.Kind = "ClusterSandboxClass"
	for _, name := range namespaces {
		registry := &omniav1alpha1.ToolRegistry{ObjectMeta: metav1.ObjectMeta{Namespace: name, Name: "tools"}}
		registry.Spec.Sandboxes = []omniav1alpha1.RegistrySandbox{declared, declared}
		objects = append(objects, registry, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}})
	}
	return objects
}

func TestFullRoot_NamesWhatIsMissing(t *testing.T) {
	const works = `^Passed classes that have it: 1;`
	withKata := func(c *rootCluster) {
		c.class.Spec.RuntimeClassName = new("kata")
		c.serverArgs = []string{"--full-root-runtime-classes=gvisor,kata"}
	}
	for name, tt := range map[string]struct {
		change func(*rootCluster)
		want   string
	}{
		"nothing": {func(*rootCluster) {}, works},
		"no class has it": {func(c *rootCluster) {
			c.class.Spec.FullRoot = false
			c.policy.Spec.Variables = nil
		}, "^Passed no class asks for it"},
		"the label": {
			func(c *rootCluster) { c.namespace.Labels = nil },
			"^Failed SandboxClass shell in namespace evals: .*kubectl label --overwrite namespace evals sandbox.omnia/full-root=allowed",
		},
		"the restricted standard": {
			func(c *rootCluster) { c.namespace.Labels["pod-security.kubernetes.io/enforce"] = "restricted" },
			"^Failed .*enforces the restricted",
		},
		"the restricted standard as the cluster's default": {
			func(c *rootCluster) { c.refuses = map[string]string{"Pod": `violates PodSecurity "restricted:latest"`} },
			"^Failed .*violates PodSecurity.*enforce=baseline",
		},
		"a quota that is used up": {func(c *rootCluster) { c.refuses = map[string]string{"Pod": "exceeded quota"} }, works},
		"an older policy":         {func(c *rootCluster) { c.policy.Spec.Variables = nil }, "^Failed .*older than the server"},
		"an older kernel": {
			func(c *rootCluster) { c.node.Status.NodeInfo.KernelVersion = "5.15.0" },
			"^Failed none of the nodes.*--full-root-runtime-classes",
		},
		"a server without user namespaces": {
			func(c *rootCluster) { c.serverArgs = []string{"--user-namespaces=Never"} }, "^Failed .*userNamespace to Auto",
		},
		"a class that overrides that": {func(c *rootCluster) {
			c.serverArgs = []string{"--user-namespaces=Never"}
			c.class.Spec.UserNamespace = v1alpha1.UserNamespaceAuto
		}, works},
		"a RuntimeClass that is not listed": {
			func(c *rootCluster) { c.class.Spec.RuntimeClassName = new("kata") }, "^Failed none of the nodes",
		},
		"a RuntimeClass that does not exist": {
			func(c *rootCluster) { c.class.Spec.RuntimeClassName = new("typo") }, "^Failed .*typo, which does not exist",
		},
		"a RuntimeClass that only the server lists": {withKata, "^Failed .*lists kata, but the admission policy"},
		"a RuntimeClass that both list": {func(c *rootCluster) {
			withKata(c)
			c.policy.Spec.Variables = append(c.policy.Spec.Variables, admissionv1.Variable{Expression: `["kata"]`})
		}, works},
		"a shared class that nobody uses": {func(c *rootCluster) { c.others = sharedClassIn(c.class.Spec) }, works},
		"a shared class in two other namespaces": {
			func(c *rootCluster) { c.others = sharedClassIn(c.class.Spec, "a", "b") },
			`^Failed ClusterSandboxClass shared in namespace a: .*lacks the label.*\|Further classes.*: 1\.$`,
		},
	} {
		c := newRootCluster(t)
		tt.change(c)
		assert.Regexp(t, tt.want, c.check(t), name)
	}
}
