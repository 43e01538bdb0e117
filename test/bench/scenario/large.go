package scenario

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/meter"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

const (
	largeWarmUp, largeTurns, largeFreshTurns = 5, 300, 60
	// largeSettle is how long a watch cache keeps the events of a fill.
	largeSettle = 75 * time.Second
	// etcdPage is how many keys are read at once.
	etcdPage = 2000
)

// largeRun is a field whose sandboxes have no Services, with a gateway in this process and a key for it.
type largeRun struct {
	*field
	gateway string
	caller  framework.ToolCaller
	// floors has the times at the first size, by operation.
	floors map[string]measure.Times
}

// playLarge measures calls among many sandboxes of one runtime, and what each program needs to hold them.
func playLarge(ctx context.Context, b *Bench) (_ []report.Section, err error) {
	f, err := b.openGatewayOnlyField(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.close(ctx)) }()
	run, stop, err := f.startGateway(ctx)
	if err != nil {
		return nil, err
	}
	defer stop()
	sizes := b.given
	if len(sizes) == 0 {
		sizes = []int{200, 20_000}
	}
	section := report.Section{ID: "large", Title: "Among many sandboxes", About: fmt.Sprintf(
		"Idle sandboxes of one runtime, with gatewayOnly. The floor of each time is the same with %d.", sizes[0])}
	standing := 0
	for _, size := range sizes {
		if standing, err = f.fill(ctx, standing, size); err != nil {
			break
		}
		var rows []report.Row
		rows, err = run.at(ctx, standing)
		section.Rows = append(section.Rows, rows...)
		if err != nil {
			break
		}
	}
	section.Rows = append(section.Rows, f.profiles.rows()...)
	return []report.Section{section}, err
}

func (f *field) startGateway(ctx context.Context) (_ largeRun, stop func(), _ error) {
	key := callertoken.Key{Namespace: f.namespace, Name: runtimeName, Runtime: f.runtime}.New()
	created := f.Client.Create(ctx, &v1alpha1.SandboxKey{
		ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: runtimeName},
		Spec: v1alpha1.SandboxKeySpec{
			AgentRuntimeRef: v1alpha1.AgentRuntimeReference{Name: f.runtime}, Hash: callertoken.HashKey(key),
		},
	})
	config, err := f.AsGateway(ctx)
	if err := errors.Join(created, err); err != nil {
		return largeRun{}, nil, err
	}
	config.Wrap(gateway.ForCallers)
	api, err := versioned.NewForConfig(config)
	if err != nil {
		return largeRun{}, nil, err
	}
	g := gateway.New(core.Config{API: api.SandboxV1alpha1(), Wait: gateway.DefaultWait, Clock: clock.RealClock{}})
	onlyKeys := func(context.Context, string) (string, error) { return "", errors.New("send a key") }
	front := httptest.NewServer(g.Handler(onlyKeys, gateway.DefaultMaxCalls))
	stop = func() {
		front.Close()
		g.Close()
	}
	caller := framework.ToolCaller{Client: front.Client(), Token: key}
	return largeRun{f, front.URL, caller, map[string]measure.Times{}}, stop, nil
}

// at measures with this many sandboxes. If it fails, it returns the rows that it has by then.
func (l largeRun) at(ctx context.Context, sandboxes int) (rows []report.Row, _ error) {
	what := fmt.Sprintf("%d sandboxes", sandboxes)
	if err := pause(ctx, largeSettle); err != nil {
		return nil, err
	}
	parts := []func(context.Context, string) ([]report.Row, error){l.holds, l.calls, l.newClaims, l.restart}
	for _, part := range parts {
		more, err := part(ctx, what)
		if err != nil {
			return rows, err
		}
		l.sayRows("large", more)
		rows = append(rows, more...)
	}
	return rows, nil
}

// holds reads what each program needs while the sandboxes are idle.
func (l largeRun) holds(ctx context.Context, what string) ([]report.Row, error) {
	if err := l.profiles.idle(ctx, "a second of idling with "+what); err != nil {
		return nil, err
	}
	heap, _, heapErr := l.heap(ctx)
	own, ownErr := l.storedMiB(ctx, l.Servers.EtcdPrefix())
	host, hostErr := l.storedMiB(ctx, "/registry/pods/", "/registry/networkpolicies/")
	sources, err := l.sources()
	if err := errors.Join(heapErr, ownErr, hostErr, err); err != nil {
		return nil, err
	}
	rows := []report.Row{
		{What: what, Measure: "heap of " + ourServer, Unit: report.MiB, Value: float64(heap) / (1 << 20)},
		{What: what, Measure: "stored by " + ourServer, Unit: report.MiB, Value: own},
		{What: what, Measure: "stored pods and NetworkPolicies", Unit: report.MiB, Value: host},
	}
	for _, source := range sources {
		reading, err := meter.Read(ctx, source)
		if err != nil {
			return nil, err
		}
		resident, _ := reading.Memory()
		rows = append(rows, report.Row{
			What: what, Measure: "resident in " + source.Name, Unit: report.MiB, Value: float64(resident) / (1 << 20),
		})
	}
	return rows, nil
}

// storedMiB returns the size of etcd's current keys and values under these prefixes.
func (b *Bench) storedMiB(ctx context.Context, prefixes ...string) (float64, error) {
	etcd, err := b.Etcd()
	if err != nil {
		return 0, err
	}
	defer func() { _ = etcd.Close() }()
	size := 0
	for _, prefix := range prefixes {
		within := clientv3.WithRange(clientv3.GetPrefixRangeEnd(prefix))
		for from, more := prefix, true; more; {
			page, err := etcd.Get(ctx, from, within, clientv3.WithLimit(etcdPage))
			if err != nil {
				return 0, err
			}
			for _, entry := range page.Kvs {
				size += len(entry.Key) + len(entry.Value)
				from = string(entry.Key) + "\x00"
			}
			more = page.More
		}
	}
	return float64(size) / (1 << 20), nil
}

// calls measures the calls that concern one existing sandbox.
func (l largeRun) calls(ctx context.Context, what string) ([]report.Row, error) {
	session := l.standingSession(0)
	claim, err := l.acquire(ctx, l.agent, session, l.place())
	if err != nil {
		return nil, err
	}
	id := callertoken.SandboxID(claim.ClaimUID)
	return l.compare(ctx, what, largeTurns,
		measure.Timed(theGet, func(ctx context.Context, _ int) error { return l.get(ctx, l.agent, claim.ClaimName) }),
		measure.Timed("acquire of a Bound claim", func(ctx context.Context, _ int) error {
			_, err := l.acquire(ctx, l.agent, session, l.place())
			return err
		}),
		measure.Timed("a call by an E2B sandbox's ID", func(ctx context.Context, _ int) error {
			said := l.caller.Send(ctx, http.MethodGet, l.gateway+"/sandboxes/"+id, "")
			if !strings.Contains(said, `"running"`) {
				return errors.New(said)
			}
			return nil
		}))
}

// newClaims measures the acquire of a new claim, and a plain pod until it is ready.
func (l largeRun) newClaims(ctx context.Context, what string) ([]report.Row, error) {
	prefix := strings.ReplaceAll(what, " ", "-")
	plain := func(ctx context.Context, turn int) (time.Duration, error) {
		name := numbered(prefix, turn)
		pod, began := l.newBare(name, l.place()).pod(), time.Now()
		if _, err := l.builder.CoreV1().Pods(l.bareNamespace).Create(ctx, pod, metav1.CreateOptions{}); err != nil {
			return 0, err
		}
		err := l.timelines.await(ctx, name, func(t *timeline) bool { return t.podReady })
		return time.Since(began), errors.Join(err, l.remove(ctx, name, pod))
	}
	fresh := func(ctx context.Context, turn int) (time.Duration, error) {
		session, began := numbered(prefix, turn), time.Now()
		_, err := l.acquire(ctx, l.agent, session, l.place())
		return time.Since(began), errors.Join(err, l.end(ctx, session))
	}
	return l.compare(ctx, what, largeFreshTurns,
		measure.Path{Name: "a plain pod", Take: plain}, measure.Path{Name: "acquire of a new claim", Take: fresh})
}

// compare measures paths in turns, and compares each with itself at the first size. The first path shows how much
// slower the cluster itself has become, and has no target.
func (l largeRun) compare(ctx context.Context, what string, turns int, paths ...measure.Path) ([]report.Row, error) {
	var times []measure.Times
	err := l.profiles.during("a turn with "+paths[len(paths)-1].Name+" among "+what, func() (_ int, err error) {
		times, err = measure.InTurns(ctx, largeWarmUp, turns, paths...)
		return largeWarmUp + turns, err
	})
	if err != nil {
		return nil, err
	}
	var rows []report.Row
	for i, path := range paths {
		var to targets
		floor, known := l.floors[path.Name]
		if !known {
			l.floors[path.Name] = times[i]
		} else if i > 0 {
			to.p50 = report.AtMost(1.3)
		}
		rows = append(rows, beside(path.Name+" among "+what, times[i], "itself at first", floor, to)...)
	}
	return rows, nil
}

// restart measures the start of the only server.
func (l largeRun) restart(ctx context.Context, what string) ([]report.Row, error) {
	server := l.Servers.List[0]
	var at atSize
	if err := errors.Join(server.Stop(), l.startAlone(ctx, server, &at)); err != nil {
		return nil, err
	}
	row := func(name string, took measure.Times) report.Row {
		return report.Row{What: what, Measure: name, Unit: report.Milliseconds, Value: measure.Milliseconds(took[0])}
	}
	return []report.Row{
		row("start to the first answer", at.started.answers), row("start to a new claim Bound", at.started.bound),
	}, nil
}
