package proxies

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

var creates = []string{"create NetworkPolicy", "create Service", "create Deployment", "create PodDisruptionBudget"}

// world is the controller, and a Sandbox with a Connection.
type world struct {
	*setuptest.World
	r    *Reconciler
	box  *v1alpha1.Sandbox
	name string
}

func newWorld(t *testing.T) *world {
	box := setuptest.Sandbox(setuptest.Claim("a"))
	setuptest.Connect(box)
	w := &world{World: setuptest.New(t, box, setuptest.Connection(), setuptest.ServerService()), box: box, name: box.ProxyName()}
	require.NoError(t, setup.IndexByProxy(t.Context(), w.Own.Cache))
	w.r = &Reconciler{Clusters: w.Clusters}
	return w
}

func (w *world) look() []string {
	w.Helper()
	did, _, err := w.Reconcile(w.r, w.name)
	require.NoError(w, err)
	return did
}

func (w *world) waitsFor() string {
	_, obstacle, err := w.r.Await(w.Context(), w.box)
	require.NoError(w, err)
	return obstacle.Message()
}

func TestProxy_TheLeaderEndsAfterEachWrite_TheNextMakesTheRest(t *testing.T) {
	for i, write := range creates {
		w := newWorld(t)
		w.Fails[write] = errors.New("exceeded quota")
		assert.Equal(t, creates[:i+1], w.look())
		assert.Contains(t, w.waitsFor(), "exceeded quota")
		clear(w.Fails)
		w.r = &Reconciler{Clusters: w.Clusters}
		assert.Equal(t, creates[i:], w.look())
		assert.Empty(t, w.look())
	}
}

func TestProxy_FollowsItsConnectionAndTheKeys_AndIsRepaired(t *testing.T) {
	w := newWorld(t)
	w.look()
	setuptest.Update(w.World, w.name, &appsv1.Deployment{}, func(d *appsv1.Deployment) { *d.Spec.Replicas, d.Spec.Template.Annotations["restarted"] = 5, "now" })
	assert.Empty(t, w.look())
	setuptest.Update(w.World, w.name, &networkingv1.NetworkPolicy{}, func(p *networkingv1.NetworkPolicy) { p.Spec.Ingress[0].From = nil })
	setuptest.Update(w.World, w.name, &corev1.Service{}, func(s *corev1.Service) { s.Spec.ExternalIPs = []string{"203.0.113.1"} })
	setuptest.Update(w.World, "tracker", &v1alpha1.Connection{}, func(c *v1alpha1.Connection) { c.Spec.Credentials = nil })
	assert.Equal(t, []string{"patch NetworkPolicy", "patch Service", "patch Deployment"}, w.look())
	deployment := &appsv1.Deployment{}
	w.Read(w.name, deployment)
	assert.Empty(t, deployment.Spec.Template.Spec.Volumes[1].Projected.Sources)
	w.r.Keys = func() keys.Ring { return keys.Ring{{1}} }
	assert.Equal(t, []string{"patch Deployment"}, w.look())
	assert.Empty(t, w.look())
}

func TestProxy_ItsAddressIsTaken_GetsAnotherAfterAWhile(t *testing.T) {
	w := newWorld(t)
	setuptest.Update(w.World, w.box.Name, &v1alpha1.Sandbox{}, func(s *v1alpha1.Sandbox) { s.Status.EgressAddress = "10.0.0.99" })
	var asked []string
	w.Before["create Service"] = func(o client.Object) { asked = append(asked, o.(*corev1.Service).Spec.ClusterIP) }
	w.Fails["create Service"] = apierrors.NewInvalid(schema.GroupKind{}, w.name, nil)
	w.look()
	w.Now.Step(setup.Recheck)
	w.look()
	assert.Equal(t, []string{"10.0.0.99", "10.0.0.99", ""}, asked)
}

func TestProxy_DoesNotRun_ItsSandboxesSayWhy(t *testing.T) {
	w := newWorld(t)
	w.r.Network.ServiceName = "old"
	assert.Empty(t, w.look())
	assert.Contains(t, w.waitsFor(), "Service sandbox-system/old has no address with the port 8083: apply the manifests")
	w.r.Network = w.Network

	named := metav1.ObjectMeta{Namespace: setuptest.Namespace, Name: w.name}
	w.Create(&corev1.Service{ObjectMeta: named})
	w.look()
	assert.Contains(t, w.waitsFor(), "does not belong to the proxy: delete it")
	w.Delete(w.name, &corev1.Service{})
	w.look()
	assert.Contains(t, w.waitsFor(), "kubectl logs deployment/"+w.name)

	named.Labels = map[string]string{v1alpha1.LabelSandboxUID: w.name}
	w.Create(&corev1.Pod{ObjectMeta: named, Status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{
		State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ErrImagePull", Message: "no such image"}},
	}}}})
	assert.Contains(t, w.waitsFor(), "no such image")
}

func TestProxy_WithoutSandboxes_IsDeleted(t *testing.T) {
	for name, happens := range map[string]func(*world){
		"after ten minutes":   func(w *world) { w.Now.Step(time.Second) },
		"with its Connection": func(w *world) { w.Delete("tracker", &v1alpha1.Connection{}) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.look()
			w.Delete(w.box.Name, &v1alpha1.Sandbox{})
			assert.Equal(t, linger, w.Settle(w.r, w.name).RequeueAfter)
			w.Now.Step(linger - time.Second)
			assert.Empty(t, w.look())
			happens(w)

			w.r.Confirm = func(context.Context) error { return assert.AnError }
			did, _, err := w.Reconcile(w.r, w.name)
			require.True(t, err != nil && len(did) == 0, "not while the store may be lost")
			w.r.Confirm = w.Confirm
			assert.Equal(t, []string{"delete Deployment", "delete PodDisruptionBudget", "delete Service", "delete NetworkPolicy"}, w.look())
		})
	}
}

func TestProxy_ItsOnlySandboxSleeps_GoesUntilThatWakes(t *testing.T) {
	w := newWorld(t)
	w.look()
	setuptest.Update(w.World, w.box.Name, &v1alpha1.Sandbox{}, setuptest.Rest)
	w.look()
	w.Now.Step(linger)
	assert.Contains(t, w.look(), "delete Deployment")
	setuptest.Update(w.World, w.box.Name, &v1alpha1.Sandbox{}, func(s *v1alpha1.Sandbox) { s.Spec.OperatingMode = v1alpha1.OperatingRunning })
	assert.Equal(t, creates, w.look())
}

func TestProxy_WithPlainTCP_KnowsTheServiceOfEachHost_UntilItIsDeleted(t *testing.T) {
	w := newWorld(t)
	setuptest.Update(w.World, w.box.Name, &v1alpha1.Sandbox{}, func(s *v1alpha1.Sandbox) {
		s.Spec.Egress.Connections[0].TCP = []v1alpha1.TCPEndpoint{{Host: "db.example.com", Port: 5432}}
	})
	address := func() string {
		service, deployment := &corev1.Service{}, &appsv1.Deployment{}
		w.Read(w.name+"-0", service)
		w.Read(w.name, deployment)
		args := strings.Join(deployment.Spec.Template.Spec.Containers[0].Args, " ")
		assert.Contains(t, args, `"service":"`+service.Spec.ClusterIP+":")
		return service.Spec.ClusterIP
	}
	assert.Equal(t, slices.Insert(slices.Clone(creates), 1, "create Service"), w.look())
	assert.Empty(t, w.look())
	before := address()
	w.Delete(w.name+"-0", &corev1.Service{})
	assert.Equal(t, []string{"create Service", "patch Deployment"}, w.look())
	assert.NotEqual(t, before, address())

	w.Delete(w.box.Name, &v1alpha1.Sandbox{})
	w.Delete("tracker", &v1alpha1.Connection{})
	assert.Equal(t, []string{
		"delete Deployment", "delete PodDisruptionBudget", "delete Service", "delete NetworkPolicy", "delete Service",
	}, w.look())
}
