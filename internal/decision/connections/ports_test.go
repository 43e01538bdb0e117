package connections

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

// tcpWorld has a transparent network, and b allows plain TCP to these ports of a's host.
func tcpWorld(ports ...int32) *world {
	w := newWorld()
	w.class.TransparentNetwork = new(true)
	w.b.Spec.Hosts = nil
	for _, port := range ports {
		w.b.Spec.TCP = append(w.b.Spec.TCP, v1alpha1.TCPEndpoint{Host: "a.example.com", Port: port})
	}
	return w
}

func TestBind_PlainTCP(t *testing.T) {
	const bypass = "ConnectionsConflict .*b allows plain TCP to a.example.com:.* would bypass Connection a"
	onlyGET := func(w *world) { w.a.Spec.Requests = []v1alpha1.RequestRule{{Methods: []string{"GET"}}} }
	for name, tt := range map[string]struct {
		port   int32
		change func(*world)
		want   string
	}{
		"another port of an inspected host": {22, func(*world) {}, "<nil>"},
		"its inspected port":                {443, func(*world) {}, bypass},
		"its port for http://":              {80, func(*world) {}, bypass},
		"by a wildcard":                     {443, func(w *world) { w.a.Spec.Hosts = []string{"*.example.com"} }, bypass},
		"443, and TLS is on another port":   {443, func(w *world) { w.a.Spec.Port = 8443 }, "<nil>"},
		"80, and TLS is passed through":     {80, func(w *world) { w.a.Spec.TLS = v1alpha1.TLSPassthrough }, "<nil>"},
		"443 beside all hosts":              {443, func(w *world) { allHosts(w.a) }, bypass},
		"80 beside all hosts":               {80, func(w *world) { allHosts(w.a) }, "<nil>"},
		"80 beside all hosts with rules":    {80, func(w *world) { allHosts(w.a); onlyGET(w) }, bypass},
		"a class with variables": {22, func(w *world) { w.class.TransparentNetwork = new(false) },
			"ConnectionKindNotAccepted .*--transparent-network"},
		"a class without a name server": {22, func(w *world) { w.class.RuntimeClassName = new("gvisor") },
			"ConnectionKindNotAccepted .*fullRoot"},
		"TLS on the proxy's own port": {22, func(w *world) { w.a.Spec.Port = rules.CanaryPort },
			"ConnectionKindNotAccepted .*port 3129.*plain TCP instead"},
	} {
		w := tcpWorld(tt.port)
		tt.change(w)
		_, refusal := w.bind()
		assert.Regexp(t, tt.want, fmt.Sprint(refusal), name)
	}
}

func TestBind_PlainTCP_IsLimitedForAllConnectionsTogether(t *testing.T) {
	w := tcpWorld(1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16)
	_, refusal := w.bind()
	assert.Nil(t, refusal)
	w.a.Spec.TCP = []v1alpha1.TCPEndpoint{{Host: "db.example.com", Port: 1}}
	_, refusal = w.bind()
	assert.Regexp(t, "17 entries in spec.tcp.*at most 16", fmt.Sprint(refusal))
}

func TestRules_PlainTCP_OnlyNarrows_AndLeavesTheOtherPorts(t *testing.T) {
	w := tcpWorld(22, 80, 5432)
	allHosts(w.a)
	egress, refusal := w.bind()
	require.Nil(t, refusal)
	assert.Equal(t, []string{"a.example.com"}, HostsWithTCP(egress))
	allowed := func() (ports []int) {
		set := rules.Set{Connections: Rules(egress, w.find)}
		_, err := set.Connection(rules.Target{Host: "a.example.com", Port: 443})
		assert.NoError(t, err, "all public hosts still include it")
		for _, port := range []int{22, 23, 80, 443, 5432} {
			if _, err := set.TCPConnection(rules.Target{Host: "a.example.com", Port: port}); err == nil {
				ports = append(ports, port)
			}
		}
		return ports
	}
	assert.Equal(t, []int{22, 80, 5432}, allowed())
	w.b.Spec.TCP = tcpWorld(23, 80, 5432).b.Spec.TCP
	assert.Equal(t, []int{80, 5432}, allowed())
	w.a.Spec.Requests = []v1alpha1.RequestRule{{Methods: []string{"GET"}}}
	assert.Equal(t, []int{5432}, allowed(), "port 80 would bypass the new rule")
	w.b = nil
	assert.Empty(t, allowed())
}
