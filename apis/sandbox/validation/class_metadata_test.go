package validation

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
)

func TestClass_FieldsForThePod(t *testing.T) {
	const terms = "spec.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms"
	requires := func(terms ...corev1.NodeSelectorTerm) func(*class) {
		return func(c *class) {
			c.NodeAffinity = &corev1.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: &corev1.NodeSelector{NodeSelectorTerms: terms}}
		}
	}
	pool := func(operator corev1.NodeSelectorOperator, values ...string) corev1.NodeSelectorTerm {
		return corev1.NodeSelectorTerm{MatchExpressions: []corev1.NodeSelectorRequirement{{Key: "pool", Operator: operator, Values: values}}}
	}
	long := map[string]string{}
	for i := range 32 {
		long[fmt.Sprintf("example.com/%060d", i)] = strings.Repeat("a", 63)
	}
	runClass(t, map[string]onClass{
		"an affinity":         {requires(pool("In", "a")), nil},
		"no term":             {requires(), []string{terms}},
		"an empty term":       {requires(corev1.NodeSelectorTerm{}), []string{terms + "[0].matchExpressions"}},
		"an unknown operator": {requires(pool("in", "a")), []string{terms + "[0]"}},
		"a huge affinity":     {requires(pool("In", make([]string, 5000)...)), []string{"spec.nodeAffinity"}},
		"a priority":          {func(c *class) { c.PriorityClassName = "batch" }, nil},
		"a system priority":   {func(c *class) { c.PriorityClassName = "system-node-critical" }, []string{"spec.priorityClassName"}},
		"an unnamed Secret":   {func(c *class) { c.ImagePullSecrets = []corev1.LocalObjectReference{{}} }, []string{"spec.imagePullSecrets[0].name"}},
		"an invalid label":    {func(c *class) { c.PodLabels = map[string]string{"a": "b c"} }, []string{"spec.podLabels"}},
		"long labels":         {func(c *class) { c.PodLabels = long }, []string{"spec.podLabels"}},
		"a long annotation":   {func(c *class) { c.PodAnnotations = map[string]string{"a": strings.Repeat("a", 8192)} }, []string{"spec.podAnnotations"}},
		"an unknown mode":     {func(c *class) { c.UserNamespace = "Off" }, []string{"spec.userNamespace"}},
		"root on the node":    {func(c *class) { c.UserNamespace, c.User = "Never", &sandbox.ClassUser{Name: "root"} }, []string{"spec.userNamespace"}},
	})
}

func TestPodKeys_OnlyListedOnes_AndNeverReservedOnes(t *testing.T) {
	allowed := []string{"team", "example.com/*", "app.kubernetes.io/*", "omnia.altairalabs.ai/*", "sandbox.omnia/*", "istio.io/*", "karpenter.sh/*"}
	for says, keys := range map[string][]string{
		"<nil>":            {"team", "example.com/owner", "app.kubernetes.io/version"},
		"--class-pod-keys": {"example.com", "a.example.com/owner", "k8s.v1.cni.cncf.io/networks"},
		"is reserved": {
			"sandbox.omnia/uid", "istio.io/dataplane-mode", "karpenter.sh/do-not-disrupt",
			"app.kubernetes.io/name", "app.kubernetes.io/instance", "app.kubernetes.io/managed-by", "omnia.altairalabs.ai/component",
		},
	} {
		for _, key := range keys {
			set := map[string]string{key: "a"}
			assert.Contains(t, fmt.Sprint(ValidatePodKeys(set, nil, allowed).ToAggregate()), says, key)
			assert.Contains(t, fmt.Sprint(ValidatePodKeys(nil, set, allowed).ToAggregate()), says, key)
			assert.Len(t, ValidatePodKeys(set, set, nil), 2, "by default: %s", key)
		}
	}
}
