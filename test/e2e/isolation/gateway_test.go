package isolation

import (
	"context"
	"crypto/tls"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// tenant is a world whose sandbox tools has the tool server, seen through the gateway.
type tenant struct {
	*world
	framework.ToolCaller
	url string
}

func newTenant(t *testing.T, gateway *framework.Gateway) *tenant {
	w := newWorld(t, map[string]change{"tools": framework.WithToolServer, gatewayOnly: asGatewayOnly})
	from, err := framework.NetworkOf(w.start(w.namespace, "unlabelled", nil), "attacker")
	require.NoError(t, err)
	w.until(true, source{"unlabelled", w.namespace, "unlabelled"}, []target{tcp("", gateway.Address)})
	client := &http.Client{Transport: &http.Transport{DialContext: from.Dial, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	return &tenant{w, framework.ToolCaller{Client: client, Token: w.gatewayToken(runtimeName + "-facade")}, "http://" + gateway.Address + "/mcp/" + w.namespace + "/agent/"}
}

func (w *world) gatewayToken(account string) string {
	token, err := w.GatewayToken(w.t.Context(), w.namespace, account)
	require.NoError(w.t, err)
	return token
}

func TestGateway_ToStrangersAndSandboxes_GivesAwayNothing(t *testing.T) {
	t.Parallel()
	require.NoError(t, shared.cluster.LoadToolImages(t.Context()))
	gateway, stop, err := shared.cluster.StartGateway(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, stop()) })
	victim, stranger := newTenant(t, gateway), newTenant(t, gateway)

	stranger.triesTokens(victim)
	stranger.triesItsSandboxToken(victim)
	victim.triesItsPreview(stranger)
	victim.reachesItsGatewayOnlySandbox()
	stranger.pointsItsServiceAt(victim.bound("tools", "s"), gateway)
	stranger.bound(plain, "inside").shut(t, []target{
		tcp("gateway: a sandbox does not reach it", gateway.Address),
		tcp("gateway: a sandbox does not reach its metrics", gateway.Replicas[0].Status.PodIP+":8081"),
	})
}

func (n *tenant) triesTokens(victim *tenant) {
	ctx, url := n.t.Context(), victim.url+"s/tools"
	own, err := victim.Run(ctx, url, "true")
	require.NoError(n.t, err)
	ordinary, err := n.AsServiceAccount(ctx, victim.namespace, runtimeName+"-facade")
	require.NoError(n.t, err)
	neighbour := *victim.world
	neighbour.populate("other", framework.MakeToolRegistry("other", victim.namespace))

	p, answers := prove(n.t, "gateway: only the runtime's own token calls or releases its sandbox"), map[string]string{}
	for whose, token := range map[string]string{
		"none": "", "forged": victim.Token[:len(victim.Token)-8], "another audience": ordinary.BearerToken,
		"another namespace's runtime": n.Token, "another runtime": victim.gatewayToken("other-facade"), "no runtime": victim.gatewayToken(account),
	} {
		with := framework.ToolCaller{Client: n.Client, Token: token}
		answers["call, "+whose], _ = with.Run(ctx, url, "true")
		answers["release, "+whose] = with.Send(ctx, http.MethodDelete, url, "")
	}
	p.refused("requests with no token or another", `^401 .*--audience=sandbox-gateway|^403 |"sandbox.omnia/reason":"Forbidden"`, answers)
	p.passed("its own token, from a pod without labels", own)

	p = prove(n.t, "gateway: a stranger does not learn which sessions exist")
	exists, _ := n.Run(ctx, url+"?mustExist=true", "true")
	missing, _ := n.Run(ctx, victim.url+"none/tools?mustExist=true", "true")
	p.attempted(exists == missing, "one that exists and one that does not get the same answer")
	missing, _ = victim.Run(ctx, victim.url+"none/tools?mustExist=true", "true")
	p.controlled(strings.Contains(missing, "SandboxEnded"), "the runtime itself is told SandboxEnded")

	p = prove(n.t, "gateway: a token for it is worth nothing at an API server")
	for name, server := range map[string]string{"kube-apiserver": n.Info.Server, "the sandbox server": shared.servers.List[0].URL()} {
		p.refused("request at "+name, "^401", map[string]string{name: victim.Send(ctx, http.MethodGet, server+"/apis", "")})
		p.passed("an ordinary token", framework.ToolCaller{Client: n.Client, Token: ordinary.BearerToken}.Send(ctx, http.MethodGet, server+"/apis", ""))
	}
}

// pointsItsServiceAt adds an EndpointSlice, so that the address of its own sandbox also leads to the victim's, which lets the gateway in.
func (n *tenant) pointsItsServiceAt(victim *sandbox, gateway *framework.Gateway) {
	ctx, own := n.t.Context(), n.bound("tools", "s")
	n.Create(n.t, &discoveryv1.EndpointSlice{
		ObjectMeta:  metav1.ObjectMeta{Namespace: n.namespace, Name: "forged", Labels: map[string]string{discoveryv1.LabelServiceName: own.claim.Status.SandboxName}},
		AddressType: discoveryv1.AddressTypeIPv4, Endpoints: []discoveryv1.Endpoint{{Addresses: []string{victim.pod.Status.PodIP}}},
		Ports: []discoveryv1.EndpointPort{{Name: ptr.To("mcp"), Port: ptr.To[int32](8080)}},
	})
	from, err := framework.NetworkOf(&gateway.Replicas[0], framework.GatewayName)
	require.NoError(n.t, err)
	byService := framework.ToolCaller{Client: &http.Client{Transport: &http.Transport{DialContext: from.Dial, DisableKeepAlives: true}}}
	p := prove(n.t, "gateway: a forged EndpointSlice does not lead it to another tenant's sandbox")
	framework.Eventually(n.t, enforced, "the Service leads to the victim", func(ctx context.Context) (string, error) {
		return byService.Run(ctx, "http://"+own.address()+"/mcp", framework.PrintPodUID)
	}, func(said string) bool { return strings.Contains(said, string(victim.pod.UID)) })
	p.controlled(true, "from the gateway's pod, the Service does lead there")

	var calls sync.WaitGroup
	var reached atomic.Int64
	for range asks { // They overlap, so each needs a connection of its own.
		calls.Go(func() {
			said, _ := n.Run(ctx, n.url+"s/tools", "sleep 1; "+framework.PrintPodUID)
			if strings.Contains(said, string(own.pod.UID)) {
				reached.Add(1)
			}
		})
	}
	calls.Wait()
	p.attempted(reached.Load() == asks, "of %d calls, %d reach the caller's own sandbox", asks, reached.Load())
}
