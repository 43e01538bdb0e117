package chaos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/test/doubles"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// sessions is a namespace with agent sessions on fake nodes. It follows every write of a session or a Sandbox in etcd, and every change of a pod.
type sessions struct {
	*churn
	broker *doubles.Broker
	usage  *doubles.Ledger

	// The workspace's mutex guards these. What was deleted stays in them.
	last      map[string]v1alpha1.AgentSession
	sessionOf map[string]string              // by a Sandbox's name
	scheduled map[string]sets.Set[types.UID] // the pods that ever had a node, by their Sandbox's name
	// created and admitted are the sessions' names, in the order of those writes.
	created, admitted []string
	underWay          sets.Set[string]
	mostAtOnce        int
}

func newSessions(t *testing.T) *sessions {
	if *only != "" {
		t.Skip("only some faults are played")
	}
	c := framework.Get(t)
	s := &sessions{
		churn: &churn{workspace: &workspace{Cluster: c}, counts: map[string]int{}}, broker: doubles.NewBroker(),
		last: map[string]v1alpha1.AgentSession{}, sessionOf: map[string]string{}, scheduled: map[string]sets.Set[types.UID]{}, underWay: sets.New[string](),
	}
	var err error
	s.usage, err = doubles.NewLedger(filepath.Join(t.TempDir(), "ledger"))
	require.NoError(t, err)
	args := []string{"--usage-token-file="}
	for flag, handler := range map[string]http.Handler{"--broker-url=": s.broker, "--usage-report-url=": s.usage} {
		server := httptest.NewServer(handler)
		t.Cleanup(server.Close)
		args = append(args, flag+server.URL)
	}
	s.servers = framework.StartServers(t, c, framework.ServerOptions{Replicas: 2, ExtraArgs: args})
	s.namespace = c.Namespace(t)
	c.Create(t, framework.MakeTier(direct, framework.FakeTier), framework.MakeTier(claimed, framework.FakeTier, framework.ClaimMode))
	s.watch(t)
	return s
}

// The names of the two tiers, and of their Agents.
const direct, claimed = "direct", "claimed"

func (s *sessions) watch(t *testing.T) {
	writes := open(t, s.Etcd).Watch(t.Context(), s.servers.EtcdPrefix()+"/sandbox.omnia/", clientv3.WithPrefix(), clientv3.WithFilterDelete())
	pods := informers.NewSharedInformerFactoryWithOptions(s.Kube, 0, informers.WithNamespace(s.namespace)).Core().V1().Pods().Informer()
	_, err := pods.AddEventHandler(cache.ResourceEventHandlerFuncs{AddFunc: s.seePod, UpdateFunc: func(_, pod any) { s.seePod(pod) }})
	require.NoError(t, err)
	var watching sync.WaitGroup
	t.Cleanup(watching.Wait)
	watching.Go(func() { pods.RunWithContext(t.Context()) })
	watching.Go(func() {
		for answer := range writes {
			s.mutex.Lock()
			for _, event := range answer.Events {
				if key := string(event.Kv.Key); strings.Contains(key, "/agentsessions/") {
					s.seeSession(t, event.Kv.Value)
				} else if strings.Contains(key, "/sandboxes/") {
					s.seeSandbox(t, event.Kv.Value)
				}
			}
			s.mutex.Unlock()
		}
	})
	require.True(t, cache.WaitForCacheSync(t.Context().Done(), pods.HasSynced))
}

func (s *sessions) seePod(object any) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if pod := object.(*corev1.Pod); pod.Spec.NodeName != "" {
		sandbox := hostobjects.SandboxName(pod)
		s.scheduled[sandbox] = s.scheduled[sandbox].Union(sets.New(pod.UID))
	}
}

func (s *sessions) seeSandbox(t *testing.T, stored []byte) {
	var sandbox v1alpha1.Sandbox
	assert.NoError(t, json.Unmarshal(stored, &sandbox))
	if ref := sandbox.Spec.ClaimRef; ref != nil {
		assert.Contains(t, []string{"", ref.Name}, s.sessionOf[sandbox.Name], "Sandbox %s has two sessions", sandbox.Name)
		s.sessionOf[sandbox.Name] = ref.Name
	}
}

func (s *sessions) seeSession(t *testing.T, stored []byte) {
	var now v1alpha1.AgentSession
	assert.NoError(t, json.Unmarshal(stored, &now))
	before, known := s.last[now.Name]
	s.last[now.Name] = now
	if !known {
		s.created = append(s.created, now.Name)
	}
	if before.Status.StartedAt != nil {
		assert.Equal(t, before.Status.ExpiresAt, now.Status.ExpiresAt, "the expiry of %s has moved", now.Name)
	} else if now.Status.StartedAt != nil {
		s.admitted, s.mostAtOnce = append(s.admitted, now.Name), max(s.mostAtOnce, s.underWay.Insert(now.Name).Len())
	}
	if now.Ended() {
		s.underWay.Delete(now.Name)
	}
	if before.Ended() && assert.True(t, now.Ended(), "%s had ended", now.Name) {
		outcome := *before.Status.Outcome
		if outcome.UsageReport == v1alpha1.UsagePending {
			outcome.UsageReport = now.Status.Outcome.UsageReport
		}
		assert.Equal(t, outcome, *now.Status.Outcome, "%s had ended", now.Name)
		assert.Equal(t, before.Status.Phase, now.Status.Phase, "%s had ended", now.Name)
	}
}

// await waits until the last write of a session is as wanted.
func (s *sessions) await(t *testing.T, name, what string, wanted func(*v1alpha1.AgentSession) bool) *v1alpha1.AgentSession {
	t.Helper()
	return framework.Eventually(t, framework.PodTimeout, name+" "+what, func(context.Context) (*v1alpha1.AgentSession, error) {
		s.mutex.Lock()
		defer s.mutex.Unlock()
		return new(s.last[name]), nil
	}, wanted)
}

// finish deletes all, and checks that nothing is left, that each session's usage is recorded once, and that none had more pods than it was started.
func (s *sessions) finish(t *testing.T, resumed map[string]int) {
	for _, kind := range []client.Object{&v1alpha1.SandboxPool{}, &v1alpha1.AgentSession{}} {
		retry(t, "all are deleted", func(ctx context.Context) error {
			return s.Client.DeleteAllOf(ctx, kind, client.InNamespace(s.namespace))
		})
	}
	s.NoSessionsLeft(t, s.namespace)
	s.mutex.Lock()
	defer s.mutex.Unlock()
	pods, records := map[string]int{}, map[string]int{}
	for sandbox, session := range s.sessionOf {
		pods[session] += len(s.scheduled[sandbox])
	}
	for _, record := range s.usage.Records() {
		records[record.Session]++
	}
	for name, session := range s.last {
		ran := 0
		if session.Status.ReadyAt != nil {
			ran = 1
		}
		assert.Equal(t, ran, records[name], "usage records of %s", name)
		assert.True(t, ran <= pods[name] && pods[name] <= 1+resumed[name], "%s had %d pods, and was resumed %d times", name, pods[name], resumed[name])
	}
	t.Logf("%d sessions, of which %d ran:\n%s", len(s.last), len(records), framework.Show(s.counts))
}

func TestSessions_HundredForTenPlaces_LeaderKilled_OldestFirstAndOnce(t *testing.T) {
	const many, places = 100, 10
	s, ctx := newSessions(t), t.Context()
	s.Create(t, framework.MakeAgent(direct, s.namespace, direct, func(a *v1alpha1.AgentSpec) { a.MaxConcurrentSessions = new(int32(places)) }))
	for _, i := range rand.Perm(many) { // so that the order of the names is not that of their age
		s.Create(t, framework.MakeSession(fmt.Sprint("s-", i), s.namespace, direct))
	}
	var exited atomic.Int64
	repeat(t, func() bool { return true }, map[string]step{
		"agents": func(t *testing.T, _ int) {
			framework.Eventually(t, framework.PodTimeout, "all agents have exited", func(ctx context.Context) (int64, error) {
				pods, err := s.Kube.CoreV1().Pods(s.namespace).List(ctx, metav1.ListOptions{FieldSelector: "status.phase=Running"})
				require.NoError(t, err)
				assert.LessOrEqual(t, len(pods.Items), places)
				for _, pod := range pods.Items {
					require.NoError(t, s.Exit(ctx, &pod, 0))
				}
				return exited.Add(int64(len(pods.Items))), nil
			}, func(n int64) bool { return n >= many })
		},
		"leader": func(t *testing.T, _ int) {
			for _, after := range []int64{places + rand.Int64N(30), many/2 + rand.Int64N(30)} {
				require.Eventually(t, func() bool { return exited.Load() >= after }, framework.PodTimeout, 100*time.Millisecond)
				holder, err := s.LeaseHolder(ctx)
				require.NoError(t, err)
				leader := s.servers.List[slices.IndexFunc(s.servers.List, func(server *framework.Server) bool { return server.LeaseIdentity() == holder })]
				require.NoError(t, errors.Join(leader.Kill(), leader.Start(ctx)))
				s.count("killed: leaders")
			}
		},
	}).Wait()
	for i := range many {
		status := s.await(t, fmt.Sprint("s-", i), "has ended", framework.Ended).Status
		assert.Equal(t, v1alpha1.ResultSucceeded, status.Outcome.Result, status.Outcome.Message)
		assert.NotNil(t, status.ReadyAt, "a run that no server saw is accounted for too")
	}
	s.finish(t, nil)
	assert.Equal(t, places, s.mostAtOnce)
	assert.Equal(t, s.created, s.admitted)
}
