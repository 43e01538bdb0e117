package abuse

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	watchtools "k8s.io/client-go/tools/watch"

	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// startInterval is the least time between two new sandboxes of the victim.
const startInterval = 500 * time.Millisecond

// inStep calls bare again and again, and begins a call of ours together with each. So a slow machine gets fewer calls
// of both, but a slow server gets no relief. stop ends the calls, and returns the errors of ours.
func inStep(bare func(turn int), ours func(turn int) error) (stop func() []error) {
	var (
		calls sync.WaitGroup
		mu    sync.Mutex
		errs  []error
	)
	stopped := make(chan struct{})
	calls.Go(func() {
		for turn := 0; ; turn++ {
			next := time.After(startInterval)
			calls.Go(func() {
				if err := ours(turn); err != nil {
					mu.Lock()
					defer mu.Unlock()
					errs = append(errs, err)
				}
			})
			bare(turn)
			select {
			case <-next:
			case <-stopped:
				return
			}
		}
	})
	return sync.OnceValue(func() []error {
		close(stopped)
		calls.Wait()
		return errs
	})
}

// startSandbox acquires a new sandbox. It releases the session even if it has given up waiting, because the claim
// would otherwise be bound later, and fill the runtime.
func (v *victim) startSandbox(turn int) error {
	ctx, session := v.t.Context(), fmt.Sprintf("new-%d", turn)
	err := v.timed(newSandbox, func() error {
		_, err := v.acquire(ctx, session)
		return err
	})
	return errors.Join(err, v.release(ctx, session))
}

// startBarePod runs a pod where the victim's sandboxes run, and deletes it. A failure is not the server's.
func (v *victim) startBarePod(turn int) {
	ctx, cancel := context.WithTimeout(v.t.Context(), framework.BoundTimeout)
	defer cancel()
	class := framework.MakeClass("bare").OnFakeNodes().In(v.namespace)
	pod := framework.AgentPod(v.namespace, fmt.Sprintf("bare-%d", turn), agentAccount, nil)
	pod.Spec.NodeSelector = class.Spec.NodeSelector
	pod.Spec.Tolerations = class.Spec.Tolerations
	err := v.timed(barePod, func() error { return v.createReady(ctx, pod) })
	err = errors.Join(err, v.kube.CoreV1().Pods(v.namespace).Delete(v.t.Context(), pod.Name, metav1.DeleteOptions{}))
	if err != nil {
		v.t.Logf("pod %s: %v", pod.Name, err)
	}
}

func (v *victim) createReady(ctx context.Context, pod *corev1.Pod) error {
	pods := v.kube.CoreV1().Pods(pod.Namespace)
	created, err := pods.Create(ctx, pod, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	changes, err := pods.Watch(ctx, metav1.SingleObject(created.ObjectMeta))
	if err != nil {
		return err
	}
	_, err = watchtools.UntilWithoutRetry(ctx, changes, func(e watch.Event) (bool, error) {
		changed, isPod := e.Object.(*corev1.Pod)
		return isPod && hostobjects.PodReady(changed), nil
	})
	return err
}

func TestInStep_TheRateFollowsBarePods_HoweverSlowTheServerIs(t *testing.T) {
	for _, tt := range []struct {
		bare, ours time.Duration
		want       int
	}{
		{bare: time.Millisecond, ours: time.Millisecond, want: 120},
		{bare: time.Millisecond, ours: time.Hour, want: 120},
		{bare: 3 * time.Second, ours: time.Hour, want: 20},
	} {
		synctest.Test(t, func(t *testing.T) {
			var calls atomic.Int64
			stop := inStep(func(int) { pause(t, tt.bare) }, func(int) error {
				calls.Add(1)
				pause(t, tt.ours)
				return assert.AnError
			})
			pause(t, time.Minute-time.Microsecond)
			assert.EqualValues(t, tt.want, calls.Load(), "in a minute, with %+v", tt)
			assert.Len(t, stop(), int(calls.Load()))
		})
	}
}
