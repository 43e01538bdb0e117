package doctor

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/portforward"
	"k8s.io/streaming/pkg/httpstream"
	"k8s.io/streaming/pkg/httpstream/spdy"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

func TestSnapshots_AClassNeedsTheStore_SaysWhatIsMissing(t *testing.T) {
	own := &v1alpha1.SandboxClass{ObjectMeta: metav1.ObjectMeta{Namespace: "evals", Name: "shell"}}
	own.Spec.Snapshots = new(true)
	shared := &v1alpha1.ClusterSandboxClass{ObjectMeta: metav1.ObjectMeta{Name: "shared"}}
	shared.Spec.Snapshots = new(true)
	store := metav1.ObjectMeta{
		Namespace: systemNamespace, Name: snapshotapi.StoreName, Labels: map[string]string{labelName: snapshotapi.StoreName},
	}
	deployment := &appsv1.Deployment{ObjectMeta: store}
	service := &corev1.Service{ObjectMeta: store}
	pod := func(ready corev1.ConditionStatus) *corev1.Pod {
		spec := corev1.PodSpec{Containers: []corev1.Container{{Args: []string{"snapshot-store", "--dir=/archives"}}}}
		return &corev1.Pod{ObjectMeta: store, Spec: spec, Status: corev1.PodStatus{
			Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: ready}},
		}}
	}
	for want, objects := range map[string][]client.Object{
		"^Passed the store is not installed":                          nil,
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

// forwardToStore starts an API server that forwards a port to a store, which sends this HTTP response.
func forwardToStore(t *testing.T, response string) *rest.Config {
	serveStream := func(stream httpstream.Stream, accepted <-chan struct{}) {
		<-accepted
		defer func() { _ = stream.Close() }()
		if stream.Headers().Get(corev1.StreamType) != corev1.StreamTypeData {
			return
		}
		assert.Equal(t, "8081", stream.Headers().Get(corev1.PortHeader))
		if request, err := http.ReadRequest(bufio.NewReader(stream)); assert.NoError(t, err) {
			assert.Equal(t, snapshotapi.BucketPath, request.URL.Path)
		}
		fmt.Fprint(stream, "HTTP/1.0 "+response)
	}
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, err := httpstream.Handshake(r, w, []string{portforward.PortForwardProtocolV1Name}); err != nil {
			return // the client tries WebSocket first
		}
		spdy.NewResponseUpgrader().UpgradeResponse(w, r, func(s httpstream.Stream, accepted <-chan struct{}) error {
			go serveStream(s, accepted)
			return nil
		})
	}))
	waittest.CloseAtEnd(t, api)
	return &rest.Config{Host: api.URL}
}

func TestSnapshots_ReadyStoreOnS3_IsAskedAboutItsBucket(t *testing.T) {
	for response, want := range map[string]string{
		"200 OK\n\n": "^Passed .*its bucket accepts writes$",
		"503 Unavailable\n\nthe bucket is full\n": "^Failed no snapshot can be taken: the bucket is full$",
		"404 Not Found\n\n":                       "^Passed .*did not report .*404 Not Found$",
	} {
		class := &v1alpha1.ClusterSandboxClass{ObjectMeta: metav1.ObjectMeta{Name: "shared"}}
		class.Spec.Snapshots = new(true)
		store := metav1.ObjectMeta{Namespace: systemNamespace, Name: snapshotapi.StoreName}
		pod := &corev1.Pod{ObjectMeta: store}
		pod.Labels = map[string]string{labelName: snapshotapi.StoreName}
		pod.Spec.Containers = []corev1.Container{{Args: []string{"snapshot-store", "--s3-bucket=archives"}}}
		pod.Status.Phase = corev1.PodRunning
		pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
		c := &cluster{}
		c.node.Name = "a"
		c.class.Name = "disk"
		c.others = append(c.others, class, pod,
			&appsv1.Deployment{ObjectMeta: store}, &corev1.Service{ObjectMeta: store})
		d := &doctor{Config: Config{Objects: c.client(t), REST: forwardToStore(t, response)}}

		check, err := d.snapshots(waittest.Context(t))

		require.NoError(t, err)
		assert.Regexp(t, want, string(check.Result)+" "+check.Message+check.Warning)
	}
}
