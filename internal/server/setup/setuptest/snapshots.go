package setuptest

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/snapshotrules"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

// ImageID is what the kubelet reports for the image of Class.
const ImageID = "docker.io/library/shell@sha256:1111111111111111111111111111111111111111111111111111111111111111"

// WithSnapshots gives a Sandbox a tool server and snapshots.
func WithSnapshots(s *v1alpha1.Sandbox) {
	s.Spec.Class.ToolServer = &v1alpha1.ToolServer{}
	s.Spec.Class.Readiness = &v1alpha1.Readiness{} // so that only the kubelet reports whether its pod is ready
	s.Spec.Class.Snapshots = new(true)
}

// Snapshot is a Pending snapshot of the claim a.
func Snapshot(name string) *v1alpha1.SandboxSnapshot {
	claim := Claim("a")
	snapshot := lifecycle.NewSnapshot(claim, Sandbox(claim), v1alpha1.SnapshotTakeSpec{}, Began)
	snapshot.Name = name
	snapshot.UID = types.UID("uid-of-" + name)
	return snapshot
}

// ReadySnapshot is a Snapshot that has been taken.
func ReadySnapshot(name string) *v1alpha1.SandboxSnapshot {
	snapshot := Snapshot(name)
	snapshot.Status = v1alpha1.SandboxSnapshotStatus{
		Phase: v1alpha1.SnapshotReady, ImageID: ImageID, Bytes: 100, Hash: "abc", TakenAt: &metav1.Time{Time: Began},
	}
	return snapshot
}

// Running gives a pod the status of one whose container runs an image.
func Running(pod *corev1.Pod, imageID string, restarts int32) {
	pod.Status.PodIP = "10.1.0.1"
	pod.Status.PodIPs = []corev1.PodIP{{IP: pod.Status.PodIP}}
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{{
		Name: v1alpha1.SandboxContainer, Ready: true, ImageID: imageID, RestartCount: restarts,
		State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}},
	}}
}

// Store stands in for the snapshot store. It finishes deletions at once, and leaves the other orders to the test.
type Store struct {
	w      *World
	orders chan storeOrder
	// Deleted has the UIDs of the archives that were deleted.
	Deleted chan string
	// Stop makes it refuse connections.
	Stop func()
}

type storeOrder struct {
	body   []byte
	answer chan snapshotapi.Report
}

// InstallStore starts a Store, and sets the limits of snapshots. It must be called before the World's Clusters are copied.
func (w *World) InstallStore() *Store {
	store := &Store{w: w, orders: make(chan storeOrder), Deleted: make(chan string, 100)}
	server := httptest.NewServer(store)
	store.Stop = server.Close
	w.Cleanup(server.Close)
	address := server.Listener.Addr().(*net.TCPAddr)
	w.Create(&corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Namespace: w.ServerNamespace, Name: snapshotapi.StoreName},
		Spec:       corev1.ServiceSpec{ClusterIP: address.IP.String(), Ports: []corev1.ServicePort{{Port: int32(address.Port)}}},
	})
	w.Snapshots.SnapshotLimits = snapshotrules.SnapshotLimits{
		MaxBytes: 500, NamespaceBytes: 1250, Timeout: time.Hour, TTL: 100 * time.Hour,
	}
	w.Snapshots.TokenFile = filepath.Join(w.TempDir(), "token")
	require.NoError(w, os.WriteFile(w.Snapshots.TokenFile, []byte("token"), 0o600))
	return store
}

func (s *Store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	if r.URL.Path == snapshotapi.DeletePath {
		var key snapshotapi.Key
		_ = json.Unmarshal(body, &key)
		s.Deleted <- key.UID
		_ = json.NewEncoder(w).Encode(snapshotapi.Report{Done: true})
		return
	}
	order := storeOrder{body: body, answer: make(chan snapshotapi.Report)}
	select {
	case s.orders <- order:
		_ = json.NewEncoder(w).Encode(<-order.answer)
	case <-r.Context().Done():
	}
}

// Answer waits for the next order, decodes it into a Take or a Restore, and answers it.
func (s *Store) Answer(into any, last snapshotapi.Report) {
	s.w.Helper()
	order := waittest.Receive(s.w.T, s.orders)
	order.answer <- last
	require.NoError(s.w, json.Unmarshal(order.body, into))
}

// StartTasks starts a controller's background tasks, and returns a function that waits until they queue an object.
func (w *World) StartTasks(table source.Source) (awaitQueued func()) {
	queue := workqueue.NewTypedRateLimitingQueueWithConfig(workqueue.DefaultTypedControllerRateLimiter[reconcile.Request](),
		workqueue.TypedRateLimitingQueueConfig[reconcile.Request]{Clock: w.Now})
	w.Cleanup(queue.ShutDown)
	require.NoError(w, table.Start(w.Context(), queue))
	return func() {
		w.Helper()
		require.Eventually(w, func() bool { return queue.Len() > 0 }, time.Minute, time.Millisecond)
		request, _ := queue.Get()
		queue.Done(request)
	}
}
