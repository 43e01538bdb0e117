package sandboxes

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

func probeFails(nodes []hostobjects.Node, _ bool) bool {
	for i := range nodes {
		nodes[i].UserNamespaces, nodes[i].Failure = false, "no space left on device"
	}
	return true
}

func TestUserNamespace_TheClassOverridesTheFlag_WhichOverridesTheProbe(t *testing.T) {
	const auto, always, never = v1alpha1.UserNamespaceAuto, v1alpha1.UserNamespaceAlways, v1alpha1.UserNamespaceNever
	for _, tt := range []struct {
		class, flag  v1alpha1.UserNamespaceMode
		proven, want bool
	}{
		{"", auto, true, true}, {"", auto, false, false}, {"", never, true, false}, {"", always, false, true},
		{never, always, true, false}, {always, never, false, true}, {auto, never, true, true}, {auto, always, false, false},
	} {
		w := newWorld(t, func(s *v1alpha1.Sandbox) { s.Spec.Class.UserNamespace = tt.class })
		w.r.Platform.UserNamespaces = tt.flag
		if !tt.proven {
			w.found.VerifyNodes = probeFails
		}
		w.Create(nodeWith("a", true))
		w.settle()
		assert.Equal(t, tt.want, !ptr.Deref(w.hostUsers("-0"), true), "%+v", tt)
	}
}

func TestRoot_WaitsForTheProbe_AndQuotesItsFailure(t *testing.T) {
	w := newWorld(t, asRoot)
	w.Create(nodeWith("a", true))
	w.found.VerifyNodes = func([]hostobjects.Node, bool) bool { return false }
	assert.Equal(t, probeRecheck, w.Settle(w.r, w.name).RequeueAfter)
	w.assertExist(false, false, true, true)
	w.found.VerifyNodes = probeFails
	w.settle()
	assert.Equal(t, v1alpha1.ReasonNoUserNamespace, w.ready().Reason)
	assert.Contains(t, w.ready().Message, "no space left on device")
}

func TestClassLabels_ReachThePod_OnlyWhileTheirKeysAreAllowed(t *testing.T) {
	w := newWorld(t, func(s *v1alpha1.Sandbox) {
		s.Spec.Class.PodLabels = map[string]string{"team": "shop"}
		s.Spec.Class.PodAnnotations = map[string]string{"example.com/note": "hello"}
	})
	w.settle()
	assert.Equal(t, v1alpha1.ReasonPodRefused, w.ready().Reason)
	assert.Contains(t, w.ready().Message, "--class-pod-keys")

	w.r.Platform = hostobjects.Platform{ClassKeys: []string{"team", "example.com/*"}, Labels: map[string]string{"team": "none", "site": "a"}}
	w.settle()
	w.r.Platform = hostobjects.Platform{}
	w.settle()
	pod := w.pod("-0", func(*corev1.Pod) {})
	assert.Nil(t, pod.DeletionTimestamp, "a change of flags replaces no pod")
	assert.Subset(t, pod.Labels, map[string]string{"team": "shop", "site": "a", "istio.io/dataplane-mode": "none"})
	assert.Subset(t, pod.Annotations, map[string]string{"example.com/note": "hello", "linkerd.io/inject": "disabled"})
}

func TestDNSProbeFails_OnlySandboxesThatUseDNSAreWarned(t *testing.T) {
	resolver, err := hostobjects.ParseDNSPeer(hostobjects.KubeDNS)
	require.NoError(t, err)
	for usesDNS, want := range map[bool][]string{true: {v1alpha1.ReasonDNSUnreachable}, false: nil} {
		w := newWorld(t, func(s *v1alpha1.Sandbox) { s.Spec.Class.Egress = &v1alpha1.Egress{DNS: usesDNS} })
		w.r.Network.Resolver = []hostobjects.DNSPeer{resolver}
		w.found.DNSFailure = func() (string, bool) { return "no answer", true }
		w.settle()
		var reasons []string
		for _, warning := range v1alpha1.Warnings(w.status().Conditions) {
			reasons = append(reasons, warning.Reason)
		}
		assert.Equal(t, want, reasons)
	}
}

func TestVolumeIsRefused_TheProvisionerIsQuoted_WithWhatToSet(t *testing.T) {
	for mode, remedy := range map[corev1.PersistentVolumeAccessMode]string{
		corev1.ReadWriteMany: `set accessModes to \[ReadWriteOnce\]`, corev1.ReadWriteOnce: "spec.storage.storageClass",
	} {
		w, volume := newWorld(t, func(s *v1alpha1.Sandbox) { setuptest.Mount(s, v1alpha1.MountRoleScratch, "") }), setuptest.Volume()
		volume.Spec = corev1.PersistentVolumeClaimSpec{AccessModes: []corev1.PersistentVolumeAccessMode{mode}}
		w.Create(volume)
		assert.Positive(t, w.Settle(w.r, w.name).RequeueAfter)
		w.Create(&corev1.Event{
			ObjectMeta: metav1.ObjectMeta{Namespace: volume.Namespace, Name: "refused"}, InvolvedObject: corev1.ObjectReference{UID: volume.UID},
			Type: corev1.EventTypeWarning, Reason: "ProvisioningFailed", Message: "this mode is not supported",
		})
		w.settle()
		assert.Equal(t, v1alpha1.ReasonWaitingForStorage, w.ready().Reason)
		assert.Regexp(t, "this mode is not supported.*"+remedy, w.ready().Message)
	}
}

func TestVolumeIsSlow_NobodyIsToldToDeleteIt(t *testing.T) {
	const slow = "rpc error: code = DeadlineExceeded desc = still creating"
	assert.Equal(t, "the workspace volume is not provisioned yet: "+slow,
		workspacerules.VolumeFailure(setuptest.Volume(), []corev1.Event{{Type: corev1.EventTypeWarning, Message: slow}}))
}
