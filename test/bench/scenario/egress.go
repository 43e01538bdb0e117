package scenario

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

const (
	egressTurns, egressWarmUp = 2000, 100
	theProxied, theDirect     = "GET through the proxy", "from the proxy's pod"
)

// playEgress measures what Connections cost.
func playEgress(ctx context.Context, b *Bench) (out []report.Section, err error) {
	tracker, closeTracker, err := b.OpenTracker(ctx)
	if err != nil {
		return nil, err
	}
	defer closeTracker()
	for _, play := range []func(*field) (report.Section, error){
		func(f *field) (report.Section, error) { return f.proxiedRequests(ctx, tracker) },
		func(f *field) (report.Section, error) { return f.hostChanges(ctx, tracker) },
		func(f *field) (report.Section, error) {
			return f.warmAcquiresOf(ctx, "egress-warm", connectedOnFake, "Connections")
		},
	} {
		f, err := b.openField(ctx, unlimited)
		if err != nil {
			return out, err
		}
		var section report.Section
		if err = f.create(ctx, []framework.Object{tracker.Connection(f.namespace), framework.TrackerSecret(f.namespace)}); err == nil {
			section, err = play(f)
		}
		if err := errors.Join(err, f.close(ctx)); err != nil {
			return out, err
		}
		out = append(out, section)
	}
	return out, nil
}

func (f *field) proxiedRequests(ctx context.Context, tracker *framework.Tracker) (report.Section, error) {
	section := report.Section{ID: "egress", Title: "The egress proxy, on the real node",
		About: "Both GETs are HTTP/2 on a kept connection, to a host on this machine. The proxy adds the credential and writes its audit line."}
	_, egress, err := f.connected(ctx, connectedOnReal, "sandbox")
	if err != nil {
		return section, err
	}
	proxy, err := framework.NetworkOf(&egress.Replicas[0], framework.ProxyProgram)
	if err != nil {
		return section, err
	}
	idle, _ := memoryMiB(int(proxy), "VmRSS")
	proxied := egress.Via(0).Client()
	times, err := measure.InTurns(ctx, egressWarmUp, f.turns(egressTurns), getMe(theProxied, proxied), getMe(theDirect, directClient(proxy, tracker)))
	if err != nil {
		return section, err
	}
	busy, _ := memoryMiB(int(proxy), "VmRSS")
	began := time.Now()
	err = f.allowOnly(ctx, tracker, "HEAD", proxied)
	section.Rows = append(beside(theProxied, times[0], theDirect, times[1], targets{}),
		report.Row{What: theProxied, Measure: "more at p50", Unit: report.Milliseconds, Value: measure.Milliseconds(times[0].At(0.5) - times[1].At(0.5)), Target: report.AtMost(0.5)},
		report.Row{What: "a narrowed Connection", Measure: "refuses after", Unit: report.Milliseconds, Value: measure.Milliseconds(time.Since(began)), Target: report.AtMost(2000)},
		report.Row{What: "an idle replica", Measure: "resident", Unit: report.MiB, Value: idle, Target: report.AtMost(15)},
		report.Row{What: "a replica after these GETs", Measure: "resident", Unit: report.MiB, Value: busy})
	section.Plots = []report.Plot{distribution("A GET", line{theProxied, times[0]}, line{theDirect, times[1]})}
	return section, err
}

// connected acquires a sandbox in which a program of this name runs, and returns its way out.
func (f *field) connected(ctx context.Context, class,
	program string) (*v1alpha1.SandboxAcquireStatus, *framework.Egress, error) {
	claim, err := f.acquire(ctx, f.agent, "requests", class)
	if err != nil {
		return nil, nil, err
	}
	pods, err := f.PodsOf(ctx, f.namespace, claim.ClaimUID)
	if err != nil {
		return nil, nil, err
	}
	egress, err := f.EgressOf(ctx, &pods[0], program)
	return claim, egress, err
}

// allowOnly limits the Connection to one method, and waits until a GET through the proxy shows that.
func (f *field) allowOnly(ctx context.Context, tracker *framework.Tracker, method string, proxied *http.Client) error {
	patch := client.RawPatch(types.MergePatchType, []byte(`{"spec":{"requests":[{"methods":["`+method+`"]}]}}`))
	err := f.Client.Patch(ctx, tracker.Connection(f.namespace), patch)
	for err == nil && reachesTracker(proxied) != (method == http.MethodGet) {
		err = pause(ctx, time.Millisecond)
	}
	return err
}

func reachesTracker(by *http.Client) bool { return framework.Fetch(by, me) == framework.Robot }

const me = "https://" + framework.TrackerHost + "/v1/me"

func getMe(name string, by *http.Client) measure.Path {
	return measure.Timed(name, func(ctx context.Context, _ int) error {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, me, nil)
		if err != nil {
			return err
		}
		request.Header.Set("Authorization", "Bearer "+framework.TrackerToken) // the proxy replaces it
		if said := framework.Said(by.Do(request)); said != framework.Robot {
			return errors.New(said)
		}
		return nil
	})
}

func directClient(from framework.Network, tracker *framework.Tracker) *http.Client {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(tracker.CABundle))
	return &http.Client{Timeout: framework.Shortly, Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true,
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return from.Dial(ctx, network, framework.OutsideHost+":443")
		},
	}}
}
