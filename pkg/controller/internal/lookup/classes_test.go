package lookup

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

// selecting is a ClusterSandboxClass with a namespaceSelector.
func selecting(selector *metav1.LabelSelector) *v1alpha1.ClusterSandboxClass {
	class := setuptest.Class()
	class.Name, class.Spec.NamespaceSelector = "selecting", selector
	return class
}

func namespace(labels map[string]string) *corev1.Namespace {
	return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "team", Labels: labels}}
}

func TestRead_ClusterSandboxClass_ExistsOnlyWhereItsSelectorMatches(t *testing.T) {
	ofA := &metav1.LabelSelector{MatchLabels: map[string]string{"team": "a"}}
	notOfB := &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{
		{Key: "team", Operator: metav1.LabelSelectorOpNotIn, Values: []string{"b"}}}}
	a, b := map[string]string{"team": "a"}, map[string]string{"team": "b"}
	withoutLabel := setup.Namespace()
	withoutLabel.Name = "team"
	for name, tt := range map[string]struct {
		selector *metav1.LabelSelector
		in       *corev1.Namespace // nil: it does not exist
		lags     map[string]client.Object
		found    bool
	}{
		"no selector: found":                      {nil, namespace(b), nil, true},
		"an empty selector: found":                {&metav1.LabelSelector{}, namespace(b), nil, true},
		"its label: found":                        {ofA, namespace(a), nil, true},
		"another label: none":                     {ofA, namespace(b), nil, false},
		"no label: none":                          {ofA, namespace(nil), nil, false},
		"no label, and it excludes one: found":    {notOfB, namespace(nil), nil, true},
		"the label that it excludes: none":        {notOfB, namespace(b), nil, false},
		"no such namespace: none":                 {notOfB, nil, nil, false},
		"the cache lacks the label yet: found":    {ofA, namespace(a), map[string]client.Object{"Namespace team": withoutLabel}, true},
		"the cache lacks the Namespace: found":    {ofA, namespace(a), map[string]client.Object{"Namespace team": nil}, true},
		"the cache has another selector: found":   {notOfB, namespace(nil), map[string]client.Object{"ClusterSandboxClass selecting": selecting(ofA)}, true},
		"the cache lacks the class itself: found": {ofA, namespace(a), map[string]client.Object{"ClusterSandboxClass selecting": nil}, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := setuptest.New(t, selecting(tt.selector))
			if tt.in != nil {
				w.Create(tt.in)
			}
			w.Lags = tt.lags
			got, err := Class(t.Context(), w.Clusters, "team", v1alpha1.ClassReference{Kind: v1alpha1.ClusterSandboxClassKind, Name: "selecting"})
			require.NoError(t, err)
			assert.Equal(t, tt.found, got != nil)
		})
	}
}

func TestRead_TheNamespaceCannotBeRead_IsAnError(t *testing.T) {
	w := setuptest.New(t, selecting(&metav1.LabelSelector{}))
	w.Fails["get Namespace"] = assert.AnError
	_, err := Class(t.Context(), w.Clusters, setuptest.Namespace, v1alpha1.ClassReference{Kind: v1alpha1.ClusterSandboxClassKind, Name: "selecting"})
	require.ErrorIs(t, err, assert.AnError)
	assert.ErrorContains(t, err, "reading ClusterSandboxClass selecting for namespace agents")
}
