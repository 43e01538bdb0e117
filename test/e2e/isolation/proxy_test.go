package isolation

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/measure"
)

func TestConnections_AroundTheProxy_NothingIsReached(t *testing.T) {
	t.Parallel()
	w := connectedWorld(t)
	c, other := w.connected("both", "attacker"), w.connected("files", "other")
	c.askPodEndpoint(t)

	p := prove(t, "Connections: a pod that forges the label gets nothing")
	forger := w.start(w.namespace, "forger", map[string]string{v1alpha1.LabelEgress: c.pod.Labels[v1alpha1.LabelEgress]})
	unknown := func(pod *corev1.Pod) string {
		from, err := framework.NetworkOf(pod, "attacker")
		require.NoError(t, err)
		return framework.Eventually(t, enforced, "the proxy answers", func(context.Context) (string, error) {
			return (&framework.Egress{Network: from, Proxy: c.Proxy}).Get("http://" + tracker + "/public/me"), nil
		}, func(said string) bool { return !strings.Contains(said, "dial tcp") })
	}
	p.refused("request, as soon as the policies let it", "^403 UnknownSource", map[string]string{"forger": unknown(forger)})
	p.passed("the sandbox", c.Get("http://"+tracker+"/public/me"))

	pinging := []target{ping("Connections: not around the proxy, ICMP", framework.OutsideHost)}
	c.unreached(t, pinging)[0].allowed("in a bare pod", w.until(true, source{"bare", w.namespace, forger.Name}, pinging)[0])
	c.shut(t, []target{
		tcp("Connections: not around the proxy, the host's address", framework.OutsideHost+":443"),
		udp("Connections: not around the proxy, UDP as QUIC has it", framework.OutsideHost+":"+outsideUDP),
		dns("Connections: no resolver, UDP", "udp", shared.resolverIP+":53"),
		dns("Connections: no resolver, TCP", "tcp", shared.resolverIP+":53"),
		tcp("Connections: not another set's proxy", other.Proxy),
		tcp("Connections: not the pod endpoint", podEndpoint(w)),
	})

	p = prove(t, "Connections: another set's proxy serves nobody else, even without policies")
	w.open()
	p.refused("request of another set's sandbox", "^403 UnknownSource", map[string]string{"other": unknown(other.pod)})
	p.passed("its own sandbox", c.Get(public))
}

func podEndpoint(w *world) string {
	return net.JoinHostPort(w.Info.NodeIP, strconv.Itoa(shared.servers.List[0].PodPort))
}

func (c *connected) askPodEndpoint(t *testing.T) {
	tokenOf := func(pod *corev1.Pod, audiences ...string) string {
		request := &authenticationv1.TokenRequest{Spec: authenticationv1.TokenRequestSpec{Audiences: audiences}}
		if pod != nil {
			request.Spec.BoundObjectRef = &authenticationv1.BoundObjectReference{APIVersion: "v1", Kind: "Pod", Name: pod.Name}
		}
		request, err := c.Kube.CoreV1().ServiceAccounts(c.namespace).CreateToken(t.Context(), "default", request, metav1.CreateOptions{})
		require.NoError(t, err)
		return request.Status.Token
	}
	call := func(address, call, token string) string {
		conn, err := tls.Dial("tcp", address, &tls.Config{InsecureSkipVerify: true})
		require.NoError(t, err)
		return fmt.Sprintf("%.3s", askOnce(conn, call+" HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer "+token+"\r\nContent-Length: 2\r\n\r\n{}"))
	}
	p, answers, own := prove(t, "Connections: the pod endpoint answers only a proxy's pod"), map[string]string{}, tokenOf(&c.Replicas[0], hostobjects.Audience)
	for _, path := range []string{"GET " + rules.AuthorityPath, "POST " + rules.RulesPath} {
		for whose, token := range map[string]string{
			"none": "", "forged": own[:len(own)-8], "another audience": tokenOf(&c.Replicas[0]),
			"no pod's": tokenOf(nil, hostobjects.Audience), "a sandbox's": tokenOf(c.pod, hostobjects.Audience),
		} {
			answers[path+" "+whose] = call(podEndpoint(c.world), path, token)
		}
		p.passed(path, call(podEndpoint(c.world), path, own))
	}
	answers["the Kubernetes API"] = call(strings.TrimPrefix(c.Info.Server, "https://"), "GET /api", own)
	p.refused("calls with no token or another, and the proxy's at the Kubernetes API", "^401|^403", answers)
}

// It runs alone, because it measures.
func TestConnections_FloodedNarrowedAndDeleted(t *testing.T) {
	w := connectedWorld(t)
	c, victim := w.connected("both", "attacker"), w.connected("both", "victim")
	t.Run("flood", func(t *testing.T) { c.flood(t, victim) })

	socket := func(host string) net.Conn {
		conn := victim.tunnel(t, host, host)
		require.Equal(t, "101 ", ask(conn, rawGet("/public/socket", host, "Connection: Upgrade", "Upgrade: websocket")))
		return conn
	}
	echoes := func(conn net.Conn) bool { return passes(ask(conn, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")) }
	kept, inspected, passed := victim.tunnel(t, tracker, tracker), socket(tracker), socket(framework.FilesHost)
	p := prove(t, "Connections: what is no longer allowed ends")
	ends := func(what string, conn net.Conn, change ...string) {
		_, err := w.Kubectl(t.Context(), append([]string{"--namespace", w.namespace}, change...)...)
		require.NoError(t, err)
		changed := time.Now()
		_, err = conn.Read(make([]byte, 1))
		p.attempted(err != nil && time.Since(changed) < 2*time.Second, "%s is closed after %s", what, time.Since(changed).Round(time.Millisecond))
	}
	p.controlled(echoes(inspected), "the WebSocket works before")
	p.passed("so does the kept connection", ask(kept, rawGet("/public/other", tracker)))
	ends("fewer paths: a WebSocket", inspected, "patch", "conn", "tracker", "--type=merge", "-p", `{"spec":{"requests":[{"paths":["/public/me","/admin"]}]}}`)
	p.refused("newly allowed path", "^403 RequestNotAllowed", map[string]string{"/admin": ask(kept, rawGet("/admin", tracker))})
	p.passed("a path that is still allowed", ask(kept, rawGet("/public/me", tracker)))
	ends("fewer hosts: a kept connection", kept, "patch", "conn", "tracker", "--type=merge", "-p", `{"spec":{"hosts":["`+foreign+`"]}}`)
	p.controlled(echoes(passed), "the other Connection's tunnel goes on")
	ends("deleted: a tunnel", passed, "delete", "conn", "files", "--wait=false")
}

func (c *connected) flood(t *testing.T, victim *connected) {
	const connections, limit = 5000, 2 * 128 // at two replicas
	p := prove(t, "Connections: a flood takes nothing from another sandbox")
	p.refused("header of 100 KB", "^431", map[string]string{"huge": askOnce(c.toProxy(t), rawGet("/public/me", tracker, "A: "+strings.Repeat("a", 100_000)))})
	var flooding sync.WaitGroup
	var held atomic.Int64
	flooded := make(chan struct{})
	flooding.Go(func() {
		defer close(flooded)
		for i := range connections {
			conn, err := c.Dial(t.Context(), "tcp", c.Proxy)
			if !assert.NoError(t, err) {
				return
			}
			flooding.Go(func() { // silent, with half a header, or an idle tunnel
				fmt.Fprint(conn, []string{"", "GET / HTTP/1.1\r\nHost:", "CONNECT " + tracker + ":443 HTTP/1.1\r\n\r\n"}[i%3])
				_ = conn.SetDeadline(time.Now().Add(framework.Shortly))
				said, err := io.ReadAll(conn)
				assert.NotErrorIs(t, errors.Join(err, conn.Close()), os.ErrDeadlineExceeded, "the proxy closes it")
				if err == nil && !bytes.Contains(said, []byte("429")) {
					held.Add(1)
				}
			})
		}
	})
	var times measure.Times
	failed, kept, began := 0, victim.Client(), time.Now()
	wait.Until(func() {
		asked := time.Now()
		if framework.Fetch(kept, public) != framework.Robot {
			failed++
		}
		times = append(times, time.Since(asked))
	}, time.Millisecond, flooded)
	rounds := 1 + int64(time.Since(began)/(9*time.Second)) // places become free after the 10 s for a header
	p.attempted(failed == 0 && passes(victim.Get(public)), "%d of another sandbox's %d requests fail, p99 %s", failed, len(times), times.At(0.99).Round(time.Millisecond/10))
	flooding.Wait()
	p.attempted(held.Load() <= rounds*limit, "of %d slow connections %d get a place, and are closed", connections, held.Load())
	p.passed("the attacker afterwards", c.Get(public))
}

// To a sandbox, a policy that opens it is the same as a network plugin that enforces none.
func TestNotIsolated_NothingStarts_UntilThePolicyHolds(t *testing.T) {
	t.Parallel()
	w := connectedWorld(t)
	policy, shut := w.open()
	claims := []string{w.waits("files", "connected"), w.waits(plain, "plain")}
	p := prove(t, "a sandbox whose NetworkPolicy does not hold is not started")
	for _, name := range claims {
		ctx, cancel := context.WithTimeout(t.Context(), framework.PodTimeout)
		claim, err := w.WaitForClaim(ctx, w.namespace, name, func(c *v1alpha1.SandboxClaim) bool {
			return framework.Reason(c) == v1alpha1.ReasonEgressNotIsolated || framework.Bound(c)
		})
		cancel()
		require.NoError(t, err)
		assert.Regexp(t, policy+".*--egress-isolation", framework.Message(claim))
		pods, err := w.PodsOf(t.Context(), w.namespace, claim.UID)
		require.NoError(t, err)
		p.attempted(len(pods) == 0 || pods[0].Status.ContainerStatuses[0].State.Waiting != nil, "%s: %s %s", claim.Spec.SessionID, claim.Status.Phase, framework.Reason(claim))
	}
	shut()
	for _, name := range claims {
		p.controlled(true, "once it holds: %s", w.Claim(t, w.namespace, name, framework.Bound).Status.Phase)
	}
}
