package formats

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore/storetest"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// From format 4 on, a fixture has a sandbox with snapshots, whose claim of diskSession is suspended. The folder
// archives has the files of the snapshot store.
const (
	diskHandle  = "disk/default"
	diskSession = "disk"
)

// stagedDockerfile builds the template from format 5 on. That of format 4 has the same content, from a single stage.
const stagedDockerfile = `FROM %[1]s AS first
COPY file /tmp/staged
FROM %[1]s
WORKDIR /tmp/app
COPY --from=first /tmp/staged file
ENV KIND=built
`

// createSnapshots leaves a snapshot, a suspended disk, and a template with its build and its upload.
func (w *world) createSnapshots(key string) {
	t, ctx, gateway := w.t, w.t.Context(), w.gateway()
	gateway.sandbox = "disk"
	w.Create(t, framework.MakeClass("disk").OnRealNodes().SuspendIdle().With(func(spec *v1alpha1.SandboxClassSpec) {
		spec.ToolServer = &v1alpha1.ToolServer{}
		spec.Snapshots = new(true)
		spec.Filesystem = nil
	}).In(w.namespace))
	sandbox, err := w.caller().Acquire(ctx, acquireSpec(diskSession, diskHandle))
	require.NoError(t, err)
	gateway.run(key, diskSession, "cd /tmp; echo 'in the snapshot' >file; chmod 640 file; ln -sf file link")
	_, err = sandbox.Snapshot(ctx, v1alpha1.SnapshotTakeSpec{Name: "snapshot"})
	require.NoError(t, err)
	gateway.run(key, diskSession, "echo 'on the suspended disk' >/tmp/file")
	require.NoError(t, sandbox.Suspend(ctx))
	w.awaitSandbox(sandbox.UID, "is at rest", func(s *v1alpha1.Sandbox) bool { return s != nil && s.AtRest() })

	folder := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(folder, "file"), []byte("in the template\n"), 0o644))
	build := v1alpha1.BuildStartSpec{
		AgentRuntime: runtimeName, Names: []string{"template"}, Recipe: &v1alpha1.BuildRecipe{Sandbox: "disk"},
		Dockerfile: &v1alpha1.Dockerfile{
			Text: fmt.Sprintf(stagedDockerfile, framework.SandboxImage),
		},
	}
	require.NoError(t, w.caller().UploadContext(ctx, &build, sandboxclient.BuildContext{Folder: folder}))
	info, err := w.caller().Build(ctx, build, nil)
	require.NoError(t, err)
	built, err := w.Sandbox.SandboxV1alpha1().SandboxBuilds(w.namespace).Get(ctx, info.ID, metav1.GetOptions{})
	require.NoError(t, err)
	w.awaitSandbox(built.Status.ClaimUID, "is gone", func(s *v1alpha1.Sandbox) bool { return s == nil })
}

func (r restored) restoresArchives() {
	if runtime.GOARCH != "amd64" {
		r.t.Skip("an archive fits only the architecture that wrote it")
	}
	t, key, gateway := r.t, r.Credentials.Key, r.gateway()
	gateway.sandbox = "disk"
	for _, name := range []string{"snapshot", "template"} {
		spec := acquireSpec(name, diskHandle)
		spec.Settings = &v1alpha1.SandboxSettings{Snapshot: name}
		_, err := r.caller().Acquire(t.Context(), spec)
		require.NoError(t, err)
	}
	const read = "cat /tmp/link; stat -c %a /tmp/file"
	assert.Equal(t, "in the snapshot\n640\n", gateway.run(key, "snapshot", read))
	assert.Equal(t, "on the suspended disk\n640\n", gateway.run(key, diskSession, read))
	assert.Equal(t, "in the template\n/tmp/app built\n", gateway.run(key, "template", "cat file; echo $PWD $KIND"))
}

// startStore runs the real snapshot store in the test's process, behind the Service by which the server finds it.
func (w *world) startStore() {
	t := w.t
	orders, err := net.Listen("tcp", net.JoinHostPort(w.Info.NodeIP, "0"))
	require.NoError(t, err)
	ctx := context.WithoutCancel(t.Context()) // deleting the namespaces needs the store
	storetest.StartOn(ctx, t, orders, storetest.Directory(w.archives).Configure)

	port := int32(orders.Addr().(*net.TCPAddr).Port)
	meta := metav1.ObjectMeta{Namespace: framework.SystemNamespace, Name: snapshotapi.StoreName}
	meta.Labels = map[string]string{
		"app.kubernetes.io/name": snapshotapi.StoreName, "app.kubernetes.io/part-of": "omnia-sandboxes",
		discoveryv1.LabelServiceName: snapshotapi.StoreName,
	}
	service := &corev1.Service{ObjectMeta: meta, Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: port}}}}
	endpoints := &discoveryv1.EndpointSlice{
		ObjectMeta: meta, AddressType: discoveryv1.AddressTypeIPv4,
		Ports:     []discoveryv1.EndpointPort{{Port: &port}},
		Endpoints: []discoveryv1.Endpoint{{Addresses: []string{w.Info.NodeIP}}},
	}
	for _, object := range []client.Object{service, endpoints} {
		require.NoError(t, client.IgnoreNotFound(w.Client.Delete(ctx, object))) // an interrupted run has left it
		w.CreateUntilEnd(t, object)
	}
}

// sampleImageID returns the ID by which the kubelet reports the image of the fixtures' snapshots.
func (w *world) sampleImageID() string {
	realNodes, err := labels.ConvertSelectorToLabelsMap(framework.RealNodes)
	require.NoError(w.t, err)
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: "image"},
		Spec: corev1.PodSpec{
			NodeSelector: realNodes, TerminationGracePeriodSeconds: ptr.To[int64](0),
			Containers: []corev1.Container{{Name: "sample", Image: framework.SandboxImage}},
		},
	}
	w.Create(w.t, pod)
	return framework.Eventually(w.t, timeout, "the pod reports its image", func(ctx context.Context) (string, error) {
		err := w.Client.Get(ctx, client.ObjectKeyFromObject(pod), pod)
		if len(pod.Status.ContainerStatuses) == 0 {
			return "", err
		}
		return pod.Status.ContainerStatuses[0].ImageID, err
	}, func(id string) bool { return id != "" })
}
