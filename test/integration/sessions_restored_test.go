package integration

import (
	"encoding/json"
	"maps"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

func TestSession_ItsExportIsApplied_DoesNotRunAgain_ButACopyDoes(t *testing.T) {
	t.Parallel()
	w := newSessionWorld(t)
	w.exit(w.session("s", framework.Running), 0)
	finished := w.Session(t, w.namespace, "s", framework.Ended)
	finished.TypeMeta = metav1.TypeMeta{APIVersion: v1alpha1.SchemeGroupVersion.String(), Kind: v1alpha1.AgentSessionKind}
	finished.ObjectMeta = metav1.ObjectMeta{Name: "s", Annotations: finished.Annotations, Finalizers: finished.Finalizers}
	apply := func(command string, change func(*v1alpha1.AgentSession)) string {
		export := finished.DeepCopy()
		change(export)
		_, err := w.Kubectl(t.Context(), "--namespace", w.namespace, "delete", "agentsession", export.Name, "--ignore-not-found")
		require.NoError(t, err)
		manifest, err := json.Marshal(export)
		require.NoError(t, err)
		out, err := w.apply(t.Context(), string(manifest), strings.Fields(command)...)
		require.NoError(t, err, out)
		return out
	}
	for name, tt := range map[string]struct {
		command string
		change  func(*v1alpha1.AgentSession)
	}{
		"all of it":            {"apply", func(*v1alpha1.AgentSession) {}},
		"only the annotation":  {"apply --server-side", func(s *v1alpha1.AgentSession) { s.Status, s.Finalizers = v1alpha1.AgentSessionStatus{}, nil }},
		"of an earlier server": {"create", func(s *v1alpha1.AgentSession) { s.Status, s.Annotations = v1alpha1.AgentSessionStatus{}, nil }},
	} {
		assert.Contains(t, apply(tt.command, tt.change), "Warning: Restored: ", name)
		restored := w.Session(t, w.namespace, "s", framework.HasReason(v1alpha1.ReasonRestored))
		assert.True(t, restored.Ended(), name)
		assert.Empty(t, restored.Status.SandboxName, name)
	}
	apply("create", func(s *v1alpha1.AgentSession) { s.Name = "again" })
	w.Session(t, w.namespace, "again", framework.Running)
}

// Like Velero, it restores Secrets before custom resources, and drops owners, UIDs and the status.
func TestSession_RestoredWithItsSecrets_LeavesNone_ButCannotNameThoseOfAnother(t *testing.T) {
	t.Parallel()
	w := newSessionWorld(t)
	s := w.session("s", framework.Running)
	var secrets corev1.SecretList
	require.NoError(t, w.Client.List(t.Context(), &secrets, client.InNamespace(w.namespace)))
	require.Len(t, secrets.Items, 2)
	restore := func(name string) {
		restored := framework.MakeSession(name, w.namespace, coder)
		restored.Annotations = maps.Clone(s.Annotations)
		restored.Annotations[v1alpha1.AnnotationCreatedAs] = name
		w.Create(t, restored)
		w.Session(t, w.namespace, name, framework.HasReason(v1alpha1.ReasonRestored))
	}

	restore("forged")
	w.kubectl(t, "delete", "agentsession", "forged") // which waits for the cleanup
	assert.Len(t, strings.Fields(w.kubectl(t, "get", "secrets", "--output=name")), 2)

	w.kubectl(t, "delete", "agentsession", "s")
	w.Gone(t, &v1alpha1.Sandbox{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: s.Status.SandboxName}})
	for _, secret := range secrets.Items {
		w.Gone(t, &secret)
		secret.ObjectMeta = metav1.ObjectMeta{Namespace: w.namespace, Name: secret.Name, Labels: secret.Labels}
		w.Create(t, &secret)
	}
	restore("s")
	for _, secret := range secrets.Items {
		w.Gone(t, &secret)
	}
}
