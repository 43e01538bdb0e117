package policies

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	k8slabels "k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/internal/fixture"
)

func TestWidens(t *testing.T) {
	s := fixture.Allows(v1alpha1.AllowedService{Name: "mirror", Namespace: "artifacts"})
	rules, _ := Egress(s, fixture.ServicesOf(fixture.Mirror()), nil)
	own := NetworkPolicy(s, "sandbox-system", rules).Spec
	ingress, egress := networkingv1.PolicyTypeIngress, networkingv1.PolicyTypeEgress
	agents := own.Ingress[0].From[0]
	narrower := *agents.DeepCopy()
	narrower.PodSelector.MatchLabels["track"] = "stable"
	inMirror := *own.Egress[0].To[0].DeepCopy()
	in := func(peers []networkingv1.NetworkPolicyPeer, ports ...networkingv1.NetworkPolicyPort) networkingv1.NetworkPolicySpec {
		return networkingv1.NetworkPolicySpec{Ingress: []networkingv1.NetworkPolicyIngressRule{{From: peers, Ports: ports}}}
	}
	out := func(peers []networkingv1.NetworkPolicyPeer, ports ...networkingv1.NetworkPolicyPort) networkingv1.NetworkPolicySpec {
		return networkingv1.NetworkPolicySpec{PolicyTypes: []networkingv1.PolicyType{egress}, Egress: []networkingv1.NetworkPolicyEgressRule{{To: peers, Ports: ports}}}
	}
	peers := func(p ...networkingv1.NetworkPolicyPeer) []networkingv1.NetworkPolicyPeer { return p }
	tcp := func(port int32) networkingv1.NetworkPolicyPort {
		return fixture.PortOf(corev1.ProtocolTCP, intstr.FromInt32(port))
	}
	unset := tcp(8080)
	unset.Protocol = nil
	ranged := tcp(8080)
	ranged.EndPort = ptr.To[int32](8081)
	everyPort := networkingv1.NetworkPolicyPort{Protocol: ptr.To(corev1.ProtocolTCP)}
	for name, tt := range map[string]struct {
		other           networkingv1.NetworkPolicySpec
		ingress, egress bool
	}{
		"denies both: nothing":                         {other: networkingv1.NetworkPolicySpec{PolicyTypes: []networkingv1.PolicyType{ingress, egress}}},
		"the same: nothing":                            {other: own},
		"allows all in":                                {other: in(nil), ingress: true},
		"allows all out":                               {other: out(nil), egress: true},
		"rules of a direction that it is not about":    {other: networkingv1.NetworkPolicySpec{PolicyTypes: []networkingv1.PolicyType{ingress}, Egress: []networkingv1.NetworkPolicyEgressRule{{}}}},
		"no types, with egress rules: about both":      {other: networkingv1.NetworkPolicySpec{Egress: []networkingv1.NetworkPolicyEgressRule{{}}}, egress: true},
		"our peer at our port":                         {other: in(peers(agents), tcp(8080))},
		"our peer at our port, protocol left out":      {other: in(peers(agents), unset)},
		"fewer of our peers":                           {other: in(peers(narrower), tcp(8080))},
		"our peer at another port":                     {other: in(peers(agents), tcp(22)), ingress: true},
		"our peer at our port by UDP":                  {other: in(peers(agents), fixture.PortOf(corev1.ProtocolUDP, intstr.FromInt32(8080))), ingress: true},
		"our peer at a port more":                      {other: in(peers(agents), tcp(8080), tcp(22)), ingress: true},
		"our peer at a range that begins with ours":    {other: in(peers(agents), ranged), ingress: true},
		"our peer at every port of TCP":                {other: in(peers(agents), everyPort), ingress: true},
		"our peer at every port":                       {other: in(peers(agents)), ingress: true},
		"another peer beside ours":                     {other: in(peers(agents, networkingv1.NetworkPolicyPeer{PodSelector: &metav1.LabelSelector{}}), tcp(8080)), ingress: true},
		"our peer's labels in every namespace":         {other: in(peers(networkingv1.NetworkPolicyPeer{PodSelector: agents.PodSelector, NamespaceSelector: &metav1.LabelSelector{}}), tcp(8080)), ingress: true},
		"addresses":                                    {other: out(peers(networkingv1.NetworkPolicyPeer{IPBlock: &networkingv1.IPBlock{CIDR: "10.0.0.0/8"}}), tcp(8080)), egress: true},
		"a Service's pods at its port by number":       {other: out(peers(inMirror), tcp(8080))},
		"a Service's pods at its port by name":         {other: out(peers(inMirror), fixture.PortOf(corev1.ProtocolTCP, intstr.FromString("tls")))},
		"a Service's pods at another name":             {other: out(peers(inMirror), fixture.PortOf(corev1.ProtocolTCP, intstr.FromString("ssh"))), egress: true},
		"what is not known to be behind a name":        {other: out(peers(inMirror), tcp(8443)), egress: true},
		"the whole namespace of a Service":             {other: out(peers(networkingv1.NetworkPolicyPeer{NamespaceSelector: inMirror.NamespaceSelector}), tcp(8080)), egress: true},
		"both directions":                              {other: networkingv1.NetworkPolicySpec{Ingress: []networkingv1.NetworkPolicyIngressRule{{}}, Egress: []networkingv1.NetworkPolicyEgressRule{{}}}, ingress: true, egress: true},
		"a workspace's isolation: the internet is out": {other: out(peers(networkingv1.NetworkPolicyPeer{IPBlock: &networkingv1.IPBlock{CIDR: "0.0.0.0/0", Except: []string{"10.0.0.0/8"}}})), egress: true},
	} {
		t.Run(name, func(t *testing.T) {
			gotIngress, gotEgress := Widens(&tt.other, &own)
			assert.Equal(t, tt.ingress, gotIngress, "ingress")
			assert.Equal(t, tt.egress, gotEgress, "egress")
		})
	}
}

// The pairs of peers and ports of such a policy would take gigabytes.
func TestWidens_PolicyWithMillionsOfPairs_IsCheap(t *testing.T) {
	s := fixture.BoxOf(fixture.Plain())
	own := NetworkPolicy(s, "sandbox-system", nil).Spec
	other := networkingv1.NetworkPolicySpec{Ingress: []networkingv1.NetworkPolicyIngressRule{{}}}
	rule := &other.Ingress[0]
	for range 4000 {
		rule.From, rule.Ports = append(rule.From, own.Ingress[0].From[0]), append(rule.Ports, own.Ingress[0].Ports[0])
	}
	result := testing.Benchmark(func(b *testing.B) {
		for b.Loop() {
			if ingress, _ := Widens(&other, &own); ingress {
				b.Fatal("all of it is allowed anyway")
			}
		}
	})
	assert.Less(t, result.AllocedBytesPerOp(), int64(10<<20))
}

func TestLimitPolicy(t *testing.T) {
	s := fixture.BoxOf(fixture.Plain())
	peers := func(n int) (out []networkingv1.NetworkPolicyPeer) {
		for i := range n {
			out = append(out, networkingv1.NetworkPolicyPeer{IPBlock: &networkingv1.IPBlock{CIDR: fmt.Sprintf("10.0.%d.%d/32", i/250, i%250)}})
		}
		return out
	}
	policy := func(n int) *networkingv1.NetworkPolicy {
		return &networkingv1.NetworkPolicy{Spec: networkingv1.NetworkPolicySpec{
			PodSelector: metav1.LabelSelector{MatchLabels: map[string]string{"app": "x"}}, Egress: []networkingv1.NetworkPolicyEgressRule{{To: peers(n)}}}}
	}
	small, large := policy(100), policy(4000)
	LimitPolicy(small)
	assert.Equal(t, policy(100), small)
	LimitPolicy(large)
	assert.Less(t, large.Spec.Size(), 100)
	assert.Equal(t, small.Spec.PodSelector, large.Spec.PodSelector)
	ingress, egress := Widens(&large.Spec, &NetworkPolicy(s, "sandbox-system", nil).Spec)
	assert.Equal(t, []bool{false, true}, []bool{ingress, egress}, "it counts as allowing more, where it has rules")

	selector := policy(1)
	for i := range 4000 {
		selector.Spec.PodSelector.MatchLabels[fmt.Sprint("l", i)] = "x"
	}
	LimitPolicy(selector)
	assert.True(t, Selects(selector, s, nil), "and as selecting every pod")

	own := NetworkPolicy(s, "sandbox-system", []networkingv1.NetworkPolicyEgressRule{{To: peers(1000)}})
	want := own.DeepCopy()
	LimitPolicy(own)
	assert.Equal(t, want, own, "a sandbox's own policy may have the rules of many Services")
}

func TestLimitService(t *testing.T) {
	service := fixture.Mirror()
	want := service.DeepCopy()
	LimitService(service)
	assert.Equal(t, want, service)
	for i := range int32(1000) {
		service.Spec.Ports = append(service.Spec.Ports, corev1.ServicePort{Name: fmt.Sprint("p", i), Port: i + 1})
	}
	LimitService(service)
	s := fixture.Allows(v1alpha1.AllowedService{Name: "mirror", Namespace: "artifacts"})
	rules, faults := Egress(s, fixture.ServicesOf(service), nil)
	assert.Empty(t, rules)
	assert.Contains(t, faults[0].Message, "take more than 8 KiB")
}

func TestSelects(t *testing.T) {
	s := fixture.BoxOf(fixture.Plain())
	selects := func(selector metav1.LabelSelector, more map[string]string) bool {
		return Selects(&networkingv1.NetworkPolicy{Spec: networkingv1.NetworkPolicySpec{PodSelector: selector}}, s, more)
	}
	assert.True(t, selects(metav1.LabelSelector{}, nil), "one for every pod")
	assert.True(t, selects(metav1.LabelSelector{MatchLabels: map[string]string{v1alpha1.LabelAgentRuntime: "my-agent"}}, nil))
	assert.False(t, selects(metav1.LabelSelector{MatchLabels: map[string]string{"app": "other"}}, nil))
	mesh := metav1.LabelSelector{MatchLabels: map[string]string{"mesh": "on"}}
	assert.False(t, selects(mesh, nil))
	assert.True(t, selects(mesh, map[string]string{"mesh": "on"}), "a label that a webhook gave the pod")
	assert.True(t, selects(metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "a", Operator: "Like"}}}, nil), "what cannot be read")

	own := NetworkPolicy(s, "sandbox-system", nil)
	assert.True(t, Selects(own, s, nil))
	other := fixture.BoxOf(fixture.Plain())
	other.UID = "another"
	assert.False(t, Selects(own, other, nil), "a policy that selected another Sandbox's pod would open that")
	assert.Equal(t, s.UID, OneSandbox(own))
	assert.Empty(t, OneSandbox(&networkingv1.NetworkPolicy{}), "one for every pod")
}

// TestWidens_MissesNothing compares Widens with what random policies allow, for each peer and port.
func TestWidens_MissesNothing(t *testing.T) {
	for seed := range uint64(20000) {
		r := rand.New(rand.NewPCG(seed, 0))
		own, other := anyRules(r), anyRules(r)
		if _, egress := Widens(&other, &own); egress {
			continue
		}
		for _, namespace := range []string{"a", "b"} {
			for _, pod := range []map[string]string{{}, {"x": "1"}, {"x": "2"}, {"y": "1"}, {"x": "1", "y": "1"}, {"x": "2", "y": "1"}} {
				for port := int32(1); port <= 4; port++ {
					for _, protocol := range []corev1.Protocol{corev1.ProtocolTCP, corev1.ProtocolUDP} {
						if reaches(other, namespace, pod, protocol, port) && !reaches(own, namespace, pod, protocol, port) {
							t.Fatalf("%v of namespace %s at %s %d is reached by the other alone, with seed %d", pod, namespace, protocol, port, seed)
						}
					}
				}
			}
		}
	}
}

func anyRules(r *rand.Rand) networkingv1.NetworkPolicySpec {
	either := func() bool { return r.IntN(2) == 0 }
	spec := networkingv1.NetworkPolicySpec{PolicyTypes: []networkingv1.PolicyType{networkingv1.PolicyTypeEgress}}
	for range r.IntN(3) {
		rule := networkingv1.NetworkPolicyEgressRule{}
		for range r.IntN(3) {
			peer := networkingv1.NetworkPolicyPeer{}
			if either() {
				labels := map[string]string{}
				for range r.IntN(3) {
					labels[oneOf(r, "x", "y")] = oneOf(r, "1", "2")
				}
				peer.PodSelector = &metav1.LabelSelector{MatchLabels: labels}
			}
			if peer.PodSelector == nil || either() {
				peer.NamespaceSelector = &metav1.LabelSelector{MatchLabels: oneOf(r, nil, map[string]string{"name": "a"}, map[string]string{"name": "b"})}
			}
			rule.To = append(rule.To, peer)
		}
		for range r.IntN(3) {
			port := networkingv1.NetworkPolicyPort{Protocol: oneOf(r, nil, ptr.To(corev1.ProtocolTCP), ptr.To(corev1.ProtocolUDP))}
			if either() {
				port.Port = ptr.To(intstr.FromInt32(1 + r.Int32N(4)))
				if either() {
					port.EndPort = ptr.To(port.Port.IntVal + r.Int32N(5-port.Port.IntVal))
				}
			}
			rule.Ports = append(rule.Ports, port)
		}
		spec.Egress = append(spec.Egress, rule)
	}
	return spec
}

func oneOf[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }

// reaches says whether egress rules of a pod in namespace a allow connections to this pod and port.
func reaches(spec networkingv1.NetworkPolicySpec, namespace string, pod map[string]string, protocol corev1.Protocol, port int32) bool {
	selects := func(s *metav1.LabelSelector, labels map[string]string) bool {
		selector, err := metav1.LabelSelectorAsSelector(s)
		if err != nil {
			panic(fmt.Sprintf("a selector that was drawn: %v", err))
		}
		return selector.Matches(k8slabels.Set(labels))
	}
	for _, rule := range spec.Egress {
		toPeer, toPort := len(rule.To) == 0, len(rule.Ports) == 0
		for _, p := range rule.To {
			inNamespace := p.NamespaceSelector == nil && namespace == "a" || p.NamespaceSelector != nil && selects(p.NamespaceSelector, map[string]string{"name": namespace})
			toPeer = toPeer || inNamespace && (p.PodSelector == nil || selects(p.PodSelector, pod))
		}
		for _, p := range rule.Ports {
			inRange := p.Port == nil || port >= p.Port.IntVal && port <= ptr.Deref(p.EndPort, p.Port.IntVal)
			toPort = toPort || inRange && ptr.Deref(p.Protocol, corev1.ProtocolTCP) == protocol
		}
		if toPeer && toPort {
			return true
		}
	}
	return false
}
