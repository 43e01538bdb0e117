package probes

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

// kubelet gives each new pod a state.
func kubelet(w *setuptest.World, state func(*corev1.Pod) corev1.ContainerState) {
	w.Before["create Pod"] = func(object client.Object) {
		pod := object.(*corev1.Pod)
		assert.NotNil(w, metav1.GetControllerOf(pod), "on EKS, a pod without an owner gets no policy")
		pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: canary.CommandProbe, State: state(pod)}}
	}
}

func exited(code int32, message string) corev1.ContainerState {
	return corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: code, Message: message}}
}

func lead(w *setuptest.World) *UserNamespaces {
	u := NewUserNamespaces(Runner{w.WithoutGrace()})
	go func() { _ = u.Start(w.Context()) }()
	synctest.Wait()
	return u
}

// verify asks about a node that reports support, and then lets the test's clock run for as long as a probe takes.
func verify(u *UserNamespaces, system string) (_ hostobjects.Node, settled bool) {
	nodes := []hostobjects.Node{{System: system, Ready: true, UserNamespaces: true}}
	settled = u.Verify(nodes, false)
	time.Sleep(5 * time.Second)
	return nodes[0], settled
}

func TestUserNamespaces_OnlyAPodThatHasRunProvesThem(t *testing.T) {
	ran, hookFails := exited(0, ""), exited(128, "error running createContainer hook")
	noImage := corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ErrImagePull"}}
	for name, tt := range map[string]struct {
		with, without corev1.ContainerState
		proven        bool
		failure       string
	}{
		"it runs":                      {ran, ran, true, "^$"},
		"a hook fails, as on old kind": {hookFails, ran, false, "on nodes with Debian, .*createContainer hook"},
		"no pod starts at all":         {hookFails, hookFails, false, "^$"},
		"its image is missing":         {noImage, noImage, false, "^$"},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := setuptest.New(t)
			kubelet(w, func(pod *corev1.Pod) corev1.ContainerState {
				if *pod.Spec.HostUsers {
					return tt.without
				}
				return tt.with
			})
			u := lead(w)
			_, settled := verify(u, "Debian")
			assert.False(t, settled, name)
			node, settled := verify(u, "Debian")
			assert.True(t, settled, name)
			assert.Equal(t, tt.proven, node.UserNamespaces, name)
			assert.Regexp(t, tt.failure, node.Failure, name)
			published, err := u.Published(t.Context())
			require.NoError(t, err)
			assert.Contains(t, published[v1alpha1.UserNamespaceFailureKey], node.Failure, name)
			assert.Equal(t, tt.proven, published[v1alpha1.UserNamespaceFailureKey] == "", name)

			next := lead(w)
			node, _ = verify(next, "Debian")
			assert.Equal(t, tt.proven, node.UserNamespaces, "%s: the next leader", name)
			node, _ = verify(next, "Talos")
			assert.False(t, node.UserNamespaces, "%s: another kind of node", name)
		})
	}
}

func TestUserNamespaces_AFailureCountsOnlyTwice_AndIsCheckedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, codes := setuptest.New(t), []int32{1, 0, 1, 1, 0, 0}
		kubelet(w, func(*corev1.Pod) corev1.ContainerState {
			defer func() { codes = codes[1:] }()
			time.Sleep(time.Millisecond)
			return exited(codes[0], "")
		})
		u := lead(w)
		verify(u, "Debian")
		time.Sleep(longestPause)
		nodes := []hostobjects.Node{{System: "Debian", Ready: true, UserNamespaces: true}, {System: "cordoned", UserNamespaces: true}}
		assert.False(t, u.Verify(slices.Clone(nodes), true), "root waits")
		_, settled := verify(u, "Debian")
		assert.True(t, settled, "others do not")
		assert.True(t, u.Verify(nodes, true))
		assert.True(t, hostobjects.AllHaveUserNamespaces(nodes))
	})
}

func TestUserNamespaces_TheProbeHangs_PodsWaitOnlyForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := lead(setuptest.New(t))
		verify(u, "Debian")
		time.Sleep(maxWait)
		node, settled := verify(u, "Debian")
		assert.True(t, settled)
		assert.False(t, node.UserNamespaces)
	})
}

func TestDNS_AFailureIsNamed_UntilAProbeResolves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, answers := setuptest.New(t, setuptest.ServerService()), make(chan string, 2)
		answers <- `{"message":"i/o timeout"}`
		answers <- `{"finding":"Resolved"}`
		kubelet(w, func(*corev1.Pod) corev1.ContainerState { return exited(0, <-answers) })
		d := &DNS{Runner: Runner{w.WithoutGrace()}}
		d.Network.HasDNS = true
		_, known := d.Failure()
		assert.False(t, known)
		go func() { _ = d.Start(t.Context()) }()
		for _, want := range []string{`--dns-peer \(i/o timeout\)`, "^$"} {
			time.Sleep(FirstPause * 3 / 4)
			why, known := d.Failure()
			assert.True(t, known)
			assert.Regexp(t, want, why)
		}
	})
}
