package formats

import (
	"fmt"
	"slices"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// From format 6 on, a fixture has a claim with a data volume, one with a GPU, one with plain TCP, and the home of a
// project. Each of these is the name of a class, of a sandbox in the ToolRegistry, and of a session.
const (
	withVolume = "volume"
	withGPU    = "gpu"
	withTCP    = "tcp"
	withHome   = "home"
)

const (
	gpuResource corev1.ResourceName = "example.com/gpu"
	// chosenProjects has the projects that requests choose.
	chosenProjects = "projects/chosen"
	databasePort   = 5432
)

// acquireWith returns the Bound claim of a session in the sandbox of this name.
func (w *world) acquireWith(session, name string, settings v1alpha1.SandboxSettings) *v1alpha1.SandboxClaim {
	w.t.Helper()
	spec := acquireSpec(session, name+"/default")
	spec.Settings = &settings
	sandbox, err := w.caller().Acquire(w.t.Context(), spec)
	require.NoError(w.t, err)
	return w.claim(sandbox.Name, framework.Bound)
}

func (w *world) offerDataVolume() {
	w.DataFolder(w.t, w.namespace, "data")
	w.AllowVolume(w.t, w.namespace, "data", v1alpha1.MountReadWrite)
}

// createDataVolume leaves a claim that has chosen an optional volume, at another path and read-only.
func (w *world) createDataVolume() {
	w.offerDataVolume()
	w.Create(w.t, toolClass(withVolume).With(func(spec *v1alpha1.SandboxClassSpec) {
		spec.Volumes = []v1alpha1.DataVolume{
			{Name: "data", PersistentVolumeClaim: "data", MountPath: "/data", Access: v1alpha1.MountReadWrite, Optional: true},
			{Name: "models", Image: "registry.example.com/models:1", MountPath: "/models", Optional: true},
		}
	}).In(w.namespace))
	chosen := v1alpha1.VolumeMount{Name: "data", MountPath: "/mnt/data", Access: v1alpha1.MountReadOnly}
	w.acquireWith(withVolume, withVolume, v1alpha1.SandboxSettings{Volumes: []v1alpha1.VolumeMount{chosen}})
}

func (r restored) mountsDataVolume() {
	r.replaced(withVolume, withVolume+"/default")
	printed := r.runIn(r.Credentials.Key, withVolume, "cat /mnt/data/set/train.csv; touch /mnt/data/new 2>&1 || true")
	assert.Regexp(r.t, "^1,2,3\n.*Read-only file system", printed)
}

// offerGPUs gives each fake node a GPU.
func (w *world) offerGPUs() {
	t, nodes := w.t, w.Kube.CoreV1().Nodes()
	realNodes, err := labels.Parse(framework.RealNodes)
	require.NoError(t, err)
	all, err := nodes.List(t.Context(), metav1.ListOptions{})
	require.NoError(t, err)
	patch := fmt.Appendf(nil, `{"status": {"capacity": {%[1]q: "1"}, "allocatable": {%[1]q: "1"}}}`, gpuResource)
	for _, node := range all.Items {
		if !realNodes.Matches(labels.Set(node.Labels)) {
			_, err := nodes.Patch(t.Context(), node.Name, types.MergePatchType, patch, metav1.PatchOptions{}, "status")
			require.NoError(t, err)
		}
	}
}

func (w *world) createGPU() {
	w.offerGPUs()
	w.Create(w.t, framework.MakeClass(withGPU).OnFakeNodes().With(func(spec *v1alpha1.SandboxClassSpec) {
		spec.ToolServer = &v1alpha1.ToolServer{}
		spec.GPUs = &v1alpha1.ClassGPUs{Resource: gpuResource, Max: 2}
	}).In(w.namespace))
	w.acquireWith(withGPU, withGPU, v1alpha1.SandboxSettings{GPUs: 1})
}

func (r restored) keepsGPU() {
	claim := r.replaced(withGPU, withGPU+"/default")
	gpus := r.PodOf(r.t, r.namespace, claim.UID).Spec.Containers[0].Resources.Limits[gpuResource]
	assert.EqualValues(r.t, 1, gpus.Value())
}

// createPlainTCP leaves a claim with a transparent network, plain TCP and a transparent Connection.
func (w *world) createPlainTCP() {
	database := &v1alpha1.Connection{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: withTCP}}
	database.Spec.TCP = []v1alpha1.TCPEndpoint{{Host: "db.example.com", Port: databasePort}}
	internet := &v1alpha1.Connection{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: "internet"}}
	internet.Spec.AllPublicHosts = true
	internet.Spec.Transparent = true
	class := toolClass(withTCP).With(framework.Requires(withTCP, "internet")).In(w.namespace)
	class.Spec.TransparentNetwork = new(true)
	w.Create(w.t, database, internet, class)
	w.acquire(withTCP, withTCP+"/default")
}

func (r restored) keepsPlainTCP() {
	t := r.t
	r.replaced(withTCP, withTCP+"/default")
	assert.Contains(t, r.runIn(r.Credentials.Key, withTCP, "cat /etc/resolv.conf"), "nameserver 127.0.0.11")
	services, err := r.Kube.CoreV1().Services(r.namespace).List(t.Context(), metav1.ListOptions{})
	require.NoError(t, err)
	leadsToDatabase := func(service corev1.Service) bool { return service.Spec.Ports[0].Port == databasePort }
	assert.True(t, slices.ContainsFunc(services.Items, leadsToDatabase), "the host has a Service of its own")
}

// createHome leaves the home of a project, whose claim has ended.
func (w *world) createHome() {
	t := w.t
	require.NoError(t, w.volume().Write(chosenProjects+"/shop", map[string]string{"index": "of the shop"}))
	w.Create(t, toolClass(withHome).Workspace().With(func(spec *v1alpha1.SandboxClassSpec) {
		spec.Projects = &v1alpha1.ClassProjects{HomePath: "/home/agent"}
	}).In(w.namespace))
	claim := w.acquireWith("earlier", withHome, v1alpha1.SandboxSettings{Project: "shop"})
	w.run(claim, "printf ', and a history' >/home/agent/.history")
	require.NoError(t, w.Client.Delete(t.Context(), claim))
	w.awaitSandbox(claim.UID, "is gone", func(s *v1alpha1.Sandbox) bool { return s == nil })
}

func (r restored) findsHome() {
	claim := r.acquireWith(withHome, withHome, v1alpha1.SandboxSettings{Project: "shop"})
	assert.Equal(r.t, "of the shop, and a history", r.run(claim, "cat index /home/agent/.history"))
}
