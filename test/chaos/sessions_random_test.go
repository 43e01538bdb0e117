package chaos

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/hack/image"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

var sessionFaults = flag.Duration("session-faults", 0, "for how long sessions begin while servers are killed at random; 0 is 6s, or 10m with -rounds")

// lives plays sessions from their start to their end. Each has one player, who therefore knows its result.
type lives struct {
	*sessions
	resumed map[string]int // guarded by the workspace's mutex
}

func TestSessions_AtRandomWhileServersAreKilled_EachEndsOnceAndNothingIsLeft(t *testing.T) {
	l := lives{newSessions(t), map[string]int{}}
	// The pod that removes directories runs on the real node.
	tools := map[string]image.Spec{"./cmd/sandbox-tools": image.Tools(framework.ToolsImage)}
	require.NoError(t, l.LoadImages(t.Context(), tools))
	l.CreateWorkspace(t, framework.MakeWorkspace(l.namespace))
	lasts := cmp.Or(*sessionFaults, 6*time.Second)
	if *rounds > 0 {
		lasts = cmp.Or(*sessionFaults, 10*time.Minute)
	}
	steps := map[string]step{"servers": l.killServers, "broker": l.brokerOutage}
	for _, agent := range []string{direct, claimed} {
		l.Create(t, framework.MakeAgent(agent, l.namespace, agent, framework.Bootstraps, framework.AgentWorkspace))
		for player := range endings {
			steps[fmt.Sprint(agent, player)] = func(t *testing.T, turn int) {
				l.play(t, framework.MakeSession(fmt.Sprintf("%s-%d-%d", agent, player, turn), l.namespace, agent), (player+turn)%len(endings))
			}
		}
	}
	l.Create(t, framework.MakeAgentPool(l.namespace, claimed, 2))
	began := time.Now()
	repeat(t, func() bool { return time.Since(began) > lasts }, steps).Wait()
	require.False(t, t.Failed())
	l.finish(t, l.resumed)
}

func (l lives) brokerOutage(*testing.T, int) {
	time.Sleep(rand.N(longestCalm))
	l.broker.SetDown(true)
	time.Sleep(rand.N(time.Second))
	l.broker.SetDown(false)
	l.count("outages of the broker")
}

// life is one session, and the test that plays it.
type life struct {
	lives
	t       *testing.T
	session *v1alpha1.AgentSession
}

// endings end a session, and say which result and reason it must then have.
var endings = [...]func(life) (v1alpha1.SessionResult, string){
	func(l life) (v1alpha1.SessionResult, string) {
		code := rand.Int32N(2)
		require.NoError(l.t, l.Exit(l.t.Context(), l.run(), code))
		return []v1alpha1.SessionResult{v1alpha1.ResultSucceeded, v1alpha1.ResultFailed}[code], v1alpha1.ReasonExited
	},
	func(l life) (v1alpha1.SessionResult, string) {
		pod := l.run()
		framework.Eventually(l.t, framework.PodTimeout, "the result is taken", func(ctx context.Context) (string, error) {
			return l.post(ctx, pod, agentapi.ResultPath, `{"result":"Succeeded"}`)
		}, func(said string) bool { return said == "204 " })
		require.NoError(l.t, l.Exit(l.t.Context(), pod, 1))
		return v1alpha1.ResultSucceeded, v1alpha1.ReasonAgentReported
	},
	func(l life) (v1alpha1.SessionResult, string) {
		l.delete(l.run())
		return v1alpha1.ResultFailed, v1alpha1.ReasonDisrupted
	},
	func(l life) (v1alpha1.SessionResult, string) {
		l.toAnyState()
		revocation := l.revoke(v1alpha1.RevocationTerminate)
		l.until("has ended", framework.Ended)
		l.delete(revocation)
		return v1alpha1.ResultRevoked, revocation.Name
	},
	func(l life) (v1alpha1.SessionResult, string) {
		l.toAnyState()
		l.delete(l.session)
		return v1alpha1.ResultCancelled, v1alpha1.ReasonDeleted
	},
}

func (all lives) play(t *testing.T, session *v1alpha1.AgentSession, ending int) {
	l := life{all, t, session}
	l.create(session)
	for range rand.N(3) {
		l.run()
		l.suspendAndResume()
	}
	result, reason := endings[ending](l)
	status := l.until("has ended", framework.Ended).Status
	require.Equal(t, []any{result, reason}, []any{status.Outcome.Result, status.Outcome.Reason}, "%s:\n%s", session.Name, framework.Show(status))
	l.count("ended: " + string(result))
	if status.ReadyAt != nil && result != v1alpha1.ResultCancelled {
		l.mayFork()
	}
	l.delete(session)
}

func (l life) suspendAndResume() {
	suspended := func(s *v1alpha1.AgentSession) bool {
		return s.Spec.Suspend && s.Status.Phase == v1alpha1.SessionSuspended
	}
	if rand.N(2) == 0 {
		l.suspend(true)
		l.until("is suspended", suspended)
		l.count("suspended: on request")
	} else {
		revocation := l.revoke(v1alpha1.RevocationSuspend)
		l.until("is suspended", suspended)
		l.delete(revocation)
		l.until("knows that the revocation has gone", func(s *v1alpha1.AgentSession) bool { // Until then, the leader sets spec.suspend again.
			return !strings.Contains(v1alpha1.ReadyCondition(s.Status.Conditions).Message, revocation.Name)
		})
		l.count("suspended: by a revocation")
	}
	l.mayFork()
	l.allowAnotherPod()
	if rand.N(3) > 0 {
		l.suspend(false)
		return
	}
	l.allowAnotherPod() // The leader may hear of the revocation only after it has begun to resume.
	revocation := l.revoke(v1alpha1.RevocationBlock)
	l.suspend(false)
	l.until("is blocked", func(s *v1alpha1.AgentSession) bool {
		return slices.ContainsFunc(s.Status.Conditions, func(c metav1.Condition) bool { return c.Reason == v1alpha1.ReasonBlocked })
	})
	l.delete(revocation)
	l.count("blocked")
}

func (l life) allowAnotherPod() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.resumed[l.session.Name]++
}

// mayFork sometimes plays the life of a fork, unless the session is one.
func (l life) mayFork() {
	if l.session.Spec.Fork != nil || rand.N(5) > 0 {
		return
	}
	fork := framework.MakeSession(fmt.Sprintf("%s-fork-%x", l.session.Name, rand.Uint32()), l.namespace, l.session.AgentName())
	fork.Spec.Fork = &v1alpha1.SessionFork{SessionName: l.session.Name}
	l.play(l.t, fork, rand.N(len(endings)))
	l.count("forks")
}

// toAnyState leaves the session starting, running, or being suspended.
func (l life) toAnyState() {
	if rand.N(2) == 0 {
		l.run()
	}
	l.suspend(rand.N(2) == 0)
}

// run waits until the session is Running, and gives its pod. In claim mode, that fetches the session.
func (l life) run() *corev1.Pod {
	s := l.until("is Running", func(s *v1alpha1.AgentSession) bool {
		require.False(l.t, s.Ended(), "%s:\n%s", s.Name, framework.Show(s.Status))
		if s.AgentName() == claimed && s.Status.SandboxName != "" && !framework.Running(s) {
			_, _ = l.post(l.t.Context(), l.SessionPod(l.t, s), agentapi.BootstrapPath+"?wait=1", "") // If it fails, it is tried again.
		}
		return framework.Running(s)
	})
	return l.SessionPod(l.t, s)
}

// post calls any of the servers as a pod.
func (l life) post(ctx context.Context, pod *corev1.Pod, path, body string) (string, error) {
	caller, err := l.AsPod(ctx, pod)
	if err != nil {
		return "", err
	}
	return caller.Post(ctx, l.servers.List[rand.N(len(l.servers.List))], path, body), nil
}

func (l life) until(what string, wanted func(*v1alpha1.AgentSession) bool) *v1alpha1.AgentSession {
	l.t.Helper()
	return l.await(l.t, l.session.Name, what, wanted)
}

func (l life) suspend(suspend bool) {
	retry(l.t, "spec.suspend is set", func(ctx context.Context) error { return l.SetSuspend(ctx, l.namespace, l.session.Name, suspend) })
}

func (l life) revoke(action v1alpha1.RevocationAction) *v1alpha1.AgentRevocation {
	revocation := framework.MakeRevocation(l.namespace, l.session.Name, action)
	l.create(revocation)
	return revocation
}

func (l life) create(object client.Object) {
	retry(l.t, object.GetName()+" is created", func(ctx context.Context) error { return client.IgnoreAlreadyExists(l.Client.Create(ctx, object)) })
}

func (l life) delete(object client.Object) {
	retry(l.t, object.GetName()+" is deleted", func(ctx context.Context) error { return client.IgnoreNotFound(l.Client.Delete(ctx, object)) })
}
