package claim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

func enrolmentWorld(t *testing.T) *world {
	claim, s := setuptest.Enrolment()
	w := &world{World: setuptest.New(t, claim, setuptest.EnrolmentClass(), setuptest.Forum()), sandbox: s.Name}
	w.r = &Reconciler{Clusters: w.Clusters}
	return w
}

func TestEnrolment_FromItsSandboxToItsDeletion(t *testing.T) {
	w := enrolmentWorld(t)
	w.Fails[writeStatus] = assert.AnError // as if the leader had died after its first write
	_, _, err := w.look()
	require.ErrorIs(t, err, assert.AnError)
	clear(w.Fails)
	w.Settle(w.r, "a")
	s := setuptest.Update(w.World, w.status().SandboxName, &v1alpha1.Sandbox{}, func(s *v1alpha1.Sandbox) {
		s.Status = v1alpha1.SandboxStatus{Phase: v1alpha1.SandboxReady, StartedAt: &metav1.Time{Time: w.Now.Now()}, Addresses: map[string]string{"view": "10.0.0.1:8081"}}
	})
	assert.Equal(t, []string{"-start-url=https://forum.example.com/login"}, s.Spec.Enrolment.Args)
	assert.WithinDuration(t, w.status().QueuedAt.Add(17*time.Minute), s.Spec.ShutdownTime.Time, time.Second)
	w.Settle(w.r, "a")
	assert.Equal(t, "10.0.0.1:8081", w.status().ViewAddress)

	w.Create(setuptest.ForumSession(""))
	setuptest.Update(w.World, s.Name, s, func(s *v1alpha1.Sandbox) { s.Status.Exit = &v1alpha1.SandboxExit{Message: "exit code 1"} })
	assert.Equal(t, 2*time.Minute, w.Settle(w.r, "a").RequeueAfter)
	assert.Equal(t, v1alpha1.PhaseCompleted, w.status().Phase)
	assert.Empty(t, w.status().ViewAddress)
	assert.Contains(t, w.Recorded()[0], "Normal SessionStored")

	w.Now.Step(2 * time.Minute)
	w.Settle(w.r, "a")
	assert.False(t, w.Read("a", &v1alpha1.SandboxClaim{}))
}

func TestEnrolment_StoredWhileItsSandboxIsDeleted_IsCompleted(t *testing.T) {
	w := enrolmentWorld(t)
	w.change(func(c *v1alpha1.SandboxClaim) {
		c.OwnerReferences = []metav1.OwnerReference{{UID: setuptest.Forum().UID}}
	})
	w.Settle(w.r, "a")
	w.Create(setuptest.ForumSession(""))
	setuptest.Update(w.World, w.status().SandboxName, &v1alpha1.Sandbox{}, func(s *v1alpha1.Sandbox) { s.Finalizers = nil })
	w.Delete(w.status().SandboxName, &v1alpha1.Sandbox{})
	w.Settle(w.r, "a")
	assert.Equal(t, v1alpha1.PhaseCompleted, w.status().Phase)
}

func TestEnrolment_ItsSandboxCannotBeCreated(t *testing.T) {
	for want, happens := range map[string]func(*world){
		"Failed ConnectionNotFound":     func(w *world) { w.Delete("forum", &v1alpha1.Connection{}) },
		"Failed EnrolmentNotConfigured": func(w *world) { w.change(func(c *v1alpha1.SandboxClaim) { c.Spec.ClassRef.Name = "gone" }) },
		"Failed ClassNotInteractive": func(w *world) {
			w.change(func(c *v1alpha1.SandboxClaim) { c.Spec.ClassRef.Name = setuptest.ClassName })
		},
		"Pending PodRefused": func(w *world) {
			w.Fails["create Sandbox"] = apierrors.NewForbidden(v1alpha1.Resource("sandboxes"), "", assert.AnError)
		},
	} {
		w := enrolmentWorld(t)
		happens(w)
		_, after, err := w.look()
		require.NoError(t, err)
		assert.Positive(t, after)
		assert.Equal(t, want, string(w.status().Phase)+" "+w.ready().Reason)
	}
}
