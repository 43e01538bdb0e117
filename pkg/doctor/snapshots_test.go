package doctor

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotapi"
)

func TestSnapshots_AClassNeedsTheStore_SaysWhatIsMissing(t *testing.T) {
	own := &v1alpha1.SandboxClass{ObjectMeta: metav1.ObjectMeta{Namespace: "evals", Name: "shell"}}
	own.Spec.Snapshots = true
	shared := &v1alpha1.ClusterSandboxClass{ObjectMeta: metav1.ObjectMeta{Name: "shared"}}
	shared.Spec.Snapshots = true
	store := metav1.ObjectMeta{
		Namespace: systemNamespace, Name: snapshotapi.StoreName, Labels: map[string]string{labelName: snapshotapi.StoreName},
	}
	deployment := &appsv1.Deployment{ObjectMeta: store}
	service := &corev1.Service{ObjectMeta: store}
	pod := func(ready corev1.ConditionStatus) *corev1.Pod {
		return &corev1.Pod{ObjectMeta: store, Status: corev1.PodStatus{
			Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: ready}},
		}}
	}
	for want, objects := range map[string][]client.Object{
		"^Passed no class asks for them":                              nil,
		"^Failed SandboxClass shell in namespace evals .*deployments": {own},
		"^Failed ClusterSandboxClass shared .*services":               {shared, deployment},
		"^Failed pod sandbox-snapshot-store is not ready":             {own, deployment, service, pod(corev1.ConditionFalse)},
		"^Passed the store's pods ready: 1":                           {own, deployment, service, pod(corev1.ConditionTrue)},
	} {
		c := &cluster{}
		c.node.Name = "a"
		c.class.Name = "disk"
		for _, object := range objects {
			c.others = append(c.others, object.DeepCopyObject().(client.Object))
		}
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			d := &doctor{Config: Config{Objects: c.client(t), Progress: func(string) {}}}
			check, err := d.snapshots(ctx)
			require.NoError(t, err)
			assert.Regexp(t, want, string(check.Result)+" "+check.Message)
		})
	}
}
