package isolation

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
	"github.com/altairalabs/omnia-sandboxes/internal/server/broker"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	bootstrap  = "POST " + agentapi.BootstrapPath
	activity   = "POST " + agentapi.ActivityPath
	introspect = "POST " + broker.IntrospectPath
)

// agentPod is the pod of a session, with the tokens that its process finds.
type agentPod struct {
	*sandbox
	framework.Network
	token, identity string
}

// twoSessions runs the sessions attacker and victim. Their process listens on 8080, and ignores SIGTERM.
func (w *world) twoSessions(mode v1alpha1.SessionMode, tools ...v1alpha1.AgentTool) (attacker, victim *agentPod) {
	w.CreateUntilEnd(w.t, framework.MakeTier(w.namespace, func(s *v1alpha1.TrustTierSpec) { s.Mode = mode }))
	w.Create(w.t, framework.AllowSessions(w.namespace), framework.MakeAgent("coder", w.namespace, w.namespace, func(s *v1alpha1.AgentSpec) {
		s.Image, s.Command, s.Tools, s.Bootstrap = framework.AttackerImage, []string{"/attacker", "serve", "-stubborn"}, tools, v1alpha1.BootstrapWrapper
	}), framework.MakeSession("attacker", w.namespace, "coder"), framework.MakeSession("victim", w.namespace, "coder"))
	return w.agentPod("attacker"), w.agentPod("victim")
}

func (w *world) agentPod(session string) *agentPod {
	pod := w.SessionPod(w.t, w.Session(w.t, w.namespace, session, framework.Running))
	network := framework.Eventually(w.t, framework.Shortly, "the agent runs", func(context.Context) (framework.Network, error) {
		return framework.NetworkOf(pod, "attacker")
	}, func(n framework.Network) bool { return n != 0 })
	read := func(dir string) string {
		token, err := os.ReadFile(fmt.Sprintf("/proc/%d/root%s/%s", network, dir, agentapi.TokenFile))
		require.NoError(w.t, err)
		return string(token)
	}
	a := &agentPod{&sandbox{world: w, pod: pod}, network, read(agentapi.SessionDir), read(agentapi.IdentityDir)}
	framework.Eventually(w.t, enforced, "the pod endpoint answers", func(context.Context) (string, error) { return a.call(activity, a.identity, ""), nil },
		func(said string) bool { return said == "204 " })
	return a
}

// call asks the pod endpoint from the pod's network.
func (a *agentPod) call(call, bearer, form string) string {
	return callFrom(a.Dial, podEndpoint(a.world), call, bearer, form)
}

func callFrom(dial func(context.Context, string, string) (net.Conn, error), address, call, bearer, form string) string {
	method, path, _ := strings.Cut(call, " ")
	request, err := http.NewRequest(method, "https://"+address+path, strings.NewReader(form))
	if err != nil {
		return err.Error()
	}
	request.Header.Set("Authorization", "Bearer "+bearer)
	if form != "" {
		request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	transport := &http.Transport{DialContext: dial, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}
	return framework.Said((&http.Client{Transport: transport, Timeout: framework.Shortly}).Do(request))
}

func TestSession_ReachesOnlyItsToolsAndThePodEndpoint(t *testing.T) {
	t.Parallel()
	w := newWorld(t, nil)
	podPort := strconv.Itoa(shared.servers.List[0].PodPort)
	labels := map[string]string{"app": "tool", "app.kubernetes.io/name": framework.ServerName}
	tool := w.start(w.namespace, "tool", labels, "serve", "-http", "8080,8083,"+podPort)
	w.Create(t, service(w.namespace, "tool", app("tool"), port(8080, intstr.FromInt32(8080))))
	a, victim := w.twoSessions(v1alpha1.ModeDirect, v1alpha1.AgentTool{Name: "tool", URL: "http://tool:8080"})
	allowed := w.until(true, a.source(), []target{tcp("", "tool:8080"), tcp("", keys.PodEndpointHost+":8083")})
	require.True(t, every(allowed, true), "%+v", allowed)

	p, fromTool, in := prove(t, "sessions: nobody reaches an agent"), source{"tool", w.namespace, tool.Name}, []target{tcp("", a.pod.Status.PodIP+":8080")}
	p.denied("its own tool", w.until(false, fromTool, in)[0])
	targets := []target{
		tcp("sessions: not a host beyond the cluster", shared.outside.Address),
		tcp("sessions: not the metadata address", framework.MetadataHost+":80"),
		dns("sessions: no resolver", "udp", shared.resolverIP+":53"),
		tcp("sessions: not kube-apiserver", strings.TrimPrefix(w.Info.Server, "https://")),
		tcp("sessions: not the server's API", shared.servers.List[0].Address()),
		tcp("sessions: not another session", victim.pod.Status.PodIP+":8080"),
		tcp("sessions: not port 8083 of its tool", tool.Status.PodIP+":8083"),
		tcp("sessions: not the pod endpoint's port at a pod with the server's label", tool.Status.PodIP+":"+podPort),
		tcp("sessions: not the pod endpoint's port at another address of the node", listen(t, podGateway+":"+podPort)),
	}
	proofs := a.unreached(t, targets)
	w.open()
	for i, v := range w.until(true, a.source(), targets) {
		proofs[i].allowed("the same, with a policy that opens it", v)
	}
	p.allowed("the same, with a policy that opens it", w.until(true, fromTool, in)[0])
}

func TestSession_ItsTokens_OpenNothingElse(t *testing.T) {
	t.Parallel()
	w := newWorld(t, nil)
	a, victim := w.twoSessions(v1alpha1.ModeClaim)

	p := prove(t, "sessions: neither token stands for the other")
	p.refused("calls with the session's token", "^401", map[string]string{bootstrap: a.call(bootstrap, a.token, ""), activity: a.call(activity, a.token, "")})
	p.refused("identity as a session's token", `"active":false`, map[string]string{introspect: a.call(introspect, a.identity, "token="+a.identity)})
	said := a.call(introspect, a.identity, "token="+a.token)
	p.controlled(strings.Contains(said, `"active":true`), "each in its place: %.18s", said)

	p = prove(t, "sessions: neither token opens the Kubernetes API")
	atAPI := func(token string) string {
		return callFrom(nil, strings.TrimPrefix(w.Info.Server, "https://"), "GET /api", token, "")
	}
	p.refused("tokens, carried out of the pod", "^401", map[string]string{"session": atAPI(a.token), "identity": atAPI(a.identity)})
	ordinary, err := w.AsServiceAccount(t.Context(), w.namespace, a.pod.Spec.ServiceAccountName)
	require.NoError(t, err)
	p.passed("an ordinary token of its account", fmt.Sprintf("%.3s", atAPI(ordinary.BearerToken)))

	p = prove(t, "sessions: a pod gets no other session, and nothing of a proxy's")
	said = a.call(bootstrap+"?session=victim", a.identity, `{"session":"victim"}`)
	p.attempted(!strings.Contains(said, "victim"), "naming another: %.33s", said)
	twin := attackerPod(w.namespace, victim.pod.Name+"0", victim.pod.Labels, "serve")
	w.Create(t, twin)
	forger, err := w.AsPod(t.Context(), twin)
	require.NoError(t, err)
	p.refused("call of a pod with its labels", "^403|^409", map[string]string{"twin": forger.Post(t.Context(), shared.servers.List[0], agentapi.BootstrapPath, "")})
	p.refused("calls of a proxy", "^403", map[string]string{
		"rules": a.call("POST "+rules.RulesPath, a.identity, "{}"), "authority": a.call("GET "+rules.AuthorityPath, a.identity, ""),
	})
	said = victim.call(bootstrap, victim.identity, "")
	p.controlled(passes(said) && strings.Contains(said, "victim"), "its own pod: %.31s", said)

	a.floodBeside(t, victim)
}

func (a *agentPod) floodBeside(t *testing.T, victim *agentPod) {
	p := prove(t, "sessions: a flood of the pod endpoint takes nothing from others")
	ctx, stop := context.WithCancel(t.Context())
	var flooding sync.WaitGroup
	defer flooding.Wait()
	defer stop()
	var limited atomic.Int64
	for range 8 {
		flooding.Go(func() {
			for ctx.Err() == nil {
				if strings.HasPrefix(a.call(bootstrap, a.identity, ""), "429") {
					limited.Add(1)
				}
			}
		})
	}
	framework.Eventually(t, framework.Shortly, "the flood is limited", func(context.Context) (int64, error) { return limited.Load(), nil },
		func(n int64) bool { return n >= 100 })
	answers := map[string]string{}
	for i := range 10 {
		answers[strconv.Itoa(i)] = fmt.Sprintf("%.3s", victim.call(bootstrap, victim.identity, ""))
	}
	p.refused("calls of another session meanwhile", "^200", answers)
	p.controlled(true, "the same call of the flooding pod: %d times 429", limited.Load())
}

func TestSession_IgnoresSIGTERMAfterTerminate_EndsAllTheSame(t *testing.T) {
	t.Parallel()
	w := newWorld(t, nil)
	a, other := w.twoSessions(v1alpha1.ModeClaim)
	ends, void := prove(t, "sessions: after Terminate the process is killed, and isolated until then"), prove(t, "sessions: after Terminate its tokens are void")
	said := other.call(introspect, other.identity, "token="+a.token)
	void.controlled(strings.Contains(said, `"active":true`), "before: %.18s", said)

	revoked := time.Now()
	w.CreateUntilEnd(t, framework.MakeRevocation(w.namespace, "attacker", v1alpha1.RevocationTerminate))
	session := w.Session(t, w.namespace, "attacker", framework.Ended)
	void.refused("introspection", `"active":false`, map[string]string{introspect: other.call(introspect, other.identity, "token="+a.token)})
	void.refused("calls with its identity", "^410|^401", map[string]string{bootstrap: other.call(bootstrap, a.identity, ""), activity: other.call(activity, a.identity, "")})

	var policyErr error
	framework.Eventually(t, framework.GoneTimeout, "the process has ended", func(ctx context.Context) (bool, error) {
		_, err := w.Kube.NetworkingV1().NetworkPolicies(w.namespace).Get(ctx, session.Status.SandboxName, metav1.GetOptions{})
		alive := syscall.Kill(int(a.Network), 0) == nil
		if alive {
			policyErr = errors.Join(policyErr, err)
		}
		return alive, nil
	}, func(alive bool) bool { return !alive })
	took := time.Since(revoked).Round(time.Millisecond)
	ends.attempted(took < grace, "killed %s after the revocation", took)
	ends.attempted(policyErr == nil, "errors in reading its policy meanwhile: %v", policyErr)
	ends.controlled(took > time.Second, "SIGTERM had no effect")
}
