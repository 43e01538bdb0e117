package abuse

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/measure"
)

const (
	// perSecond is how often the victim acquires a running sandbox, and how often it gets a ConfigMap.
	perSecond = 20
	// touchEvery is how often the sandboxes that stand are touched.
	touchEvery = time.Second
	// mostFailures is how many failures are shown.
	mostFailures = 10

	victimRuntime = "victim"
)

// standing are the sessions whose sandboxes the victim keeps.
var standing = []string{"standing-0", "standing-1"}

// phase is what happens while an acquire is made. An acquire belongs to the last of those that it sees.
type phase int32

const (
	calm phase = iota
	between
	attacked
)

// kind is what an acquire asks for.
type kind string

const (
	standingSandbox kind = "a sandbox that stands"
	newSandbox      kind = "a new sandbox"
	// Kubernetes handles these two by itself. They show how much the attack slows the whole machine.
	configMap kind = "a ConfigMap, for comparison"
	barePod   kind = "a bare pod, for comparison"
)

var kinds = []kind{standingSandbox, configMap, newSandbox, barePod}

// baselines has what each kind of acquire is compared with.
var baselines = map[kind]kind{standingSandbox: configMap, newSandbox: barePod}

// times are how long the acquires of each phase and kind took.
type times map[phase]map[kind]measure.Times

// victim is another tenant, whose agents work all the time as they should.
type victim struct {
	*server
	namespace string
	client    *sandboxclient.Client
	kube      kubernetes.Interface
	stands    map[string]types.UID
	kept      errgroup.Group
	letGo     context.CancelFunc
	stop      func() framework.Tally
	compared  func() framework.Tally
	starts    func() []error
	phase     atomic.Int32

	mu    sync.Mutex
	times times
}

// newVictim lets agents begin to work.
func newVictim(s *server) *victim {
	s.t.Helper()
	v := &victim{server: s, namespace: s.Namespace(s.t), stands: map[string]types.UID{}, times: times{calm: {}, between: {}, attacked: {}}}
	config := s.agents(v.namespace, framework.MakeRuntime(victimRuntime, v.namespace).MaxConcurrent(100).ReleaseGrace(time.Second))
	set, err := versioned.NewForConfig(config)
	require.NoError(s.t, err)
	v.client = sandboxclient.New(set.SandboxV1alpha1(), v.namespace)
	v.client.DialTimeout = 0 // nothing listens on a fake node
	v.client.Deadline = framework.BoundTimeout
	var keeping context.Context
	keeping, v.letGo = context.WithCancel(s.t.Context())
	for _, session := range standing {
		sandbox, err := v.acquire(s.t.Context(), session)
		require.NoError(s.t, err)
		v.stands[session] = sandbox.UID
		v.kept.Go(func() error { return sandbox.KeepAlive(keeping, touchEvery) })
	}
	edit := rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: "edit"}
	v.Create(s.t, framework.Binding(v.namespace, agentAccount, edit))
	v.kube, err = kubernetes.NewForConfig(config)
	require.NoError(s.t, err)
	v.phase.Store(int32(between))
	v.stop = framework.Steadily(s.t, perSecond, v.useStanding)
	v.compared = framework.Steadily(s.t, perSecond, v.getConfigMap)
	v.starts = inStep(v.startBarePod, v.startSandbox)
	s.t.Cleanup(func() { v.starts() })
	return v
}

func (v *victim) acquire(ctx context.Context, session string) (*sandboxclient.Sandbox, error) {
	return v.client.Acquire(ctx, v1alpha1.SandboxAcquireSpec{AgentRuntime: victimRuntime, SessionID: session, Handle: works})
}

// useStanding acquires a running sandbox. The client repeats what it is told to repeat.
func (v *victim) useStanding(ctx context.Context, before int) error {
	session := standing[before%len(standing)]
	return v.timed(standingSandbox, func() error {
		sandbox, err := v.acquire(ctx, session)
		if err == nil && sandbox.UID != v.stands[session] {
			return fmt.Errorf("session %s has another sandbox: %s, not %s", session, sandbox.UID, v.stands[session])
		}
		return err
	})
}

func (v *victim) getConfigMap(ctx context.Context, _ int) error {
	return v.timed(configMap, func() error {
		_, err := v.kube.CoreV1().ConfigMaps(v.namespace).Get(ctx, "kube-root-ca.crt", metav1.GetOptions{})
		return err
	})
}

// release asks until it is heard.
func (v *victim) release(ctx context.Context, session string) error {
	var last error
	released := func(ctx context.Context) (bool, error) {
		last = v.client.ReleaseSession(ctx, victimRuntime, session)
		return last == nil, nil
	}
	if err := wait.PollUntilContextTimeout(ctx, time.Second, framework.BoundTimeout, true, released); err != nil {
		return fmt.Errorf("releasing session %s: %w (last: %w)", session, err, last)
	}
	return nil
}

// timed records how long a call takes, whether or not it fails.
func (v *victim) timed(what kind, call func() error) error {
	first := v.phase.Load()
	began := time.Now()
	err := call()
	took := time.Since(began)
	v.mu.Lock()
	defer v.mu.Unlock()
	of := v.times[phase(max(first, v.phase.Load()))]
	of[what] = append(of[what], took)
	return err
}

// during counts the acquires for a phase for as long as do takes.
func (v *victim) during(p phase, do func()) {
	v.phase.Store(int32(p))
	defer v.phase.Store(int32(between))
	do()
}

// slowdown is how much longer the slowest of a hundred acquires took under attack.
func (t times) slowdown(of kind) float64 {
	return float64(t[attacked][of].At(0.99)) / float64(t[calm][of].At(0.99))
}

// starved returns a complaint for each kind of acquire that the attack has slowed twice as much as its baseline. The
// attackers and all of Kubernetes share this machine's processors, and what that costs is not the server's fault.
func (t times) starved() (complaints []string) {
	for _, what := range kinds {
		baseline, judged := baselines[what]
		if !judged {
			continue
		}
		if len(t[attacked][what]) == 0 || t.slowdown(what) >= 2*max(1, t.slowdown(baseline)) {
			complaints = append(complaints, fmt.Sprintf(
				"the slowest of 100 took %.1f times as long for %s, and %.1f for %s",
				t.slowdown(what), what, t.slowdown(baseline), baseline))
		}
	}
	return complaints
}

// finish ends the agents' work, says whether all of it succeeded, and gives how long acquires took.
func (v *victim) finish() times {
	v.t.Helper()
	tally := v.stop()
	v.compared()
	assert.Empty(v.t, tally.Failures[:min(len(tally.Failures), mostFailures)],
		"%d of the victim's %d acquires of running sandboxes failed", len(tally.Failures), tally.Count)
	failed := v.starts()
	assert.NoError(v.t, errors.Join(failed[:min(len(failed), mostFailures)]...),
		"%d of the victim's new sandboxes failed", len(failed))
	v.letGo()
	assert.NoError(v.t, v.kept.Wait(), "touching the sandboxes that stand")
	return v.times
}
