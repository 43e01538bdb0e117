package nameserver

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

const (
	// maxNamed is how many hosts a notice names.
	maxNamed = 5
	// maxRemembered is how many hosts are kept from being named again.
	maxRemembered = 1024
)

// These refusals do not come from the proxy.
const (
	noNetwork         rules.Reason = "NoNetwork"
	serviceNotAllowed rules.Reason = "ServiceNotAllowed"
)

// explanations have the text of a notice, with HOSTS in place of the names.
var explanations = map[rules.Reason]string{
	noNetwork: "This sandbox has no network access, so it cannot reach HOSTS. " +
		"Ask for a sandbox with network access.",
	rules.HostNotAllowed: "No Connection of this sandbox allows HOSTS. " +
		"Ask for one (kubectl sandbox allow HOST, or --tcp HOST:PORT for SSH and databases), then use a new sandbox.",
	rules.HostNotListed: "This sandbox's list of hosts does not include HOSTS. Ask for the list to be extended.",
	rules.AddressNotAllowed: "The egress proxy may not connect to the address of HOSTS. " +
		"Ask for a Connection that names the host, and for its address in the server's --egress-allowed-cidr " +
		"(--egress-allowed-tcp-cidr for plain TCP).",
	serviceNotAllowed: "This sandbox does not know the address of HOSTS. " +
		"Ask for the Service in the class's egress.allowedServices, and for egress.dns if it is headless or new. " +
		"Then use a new sandbox.",
	rules.TooManyRequests: "The egress proxy did not look up HOSTS, because this sandbox has too many connections. " +
		"Close some, and try again.",
}

// Refusals collects the hosts that a sandbox was refused. The zero value is empty.
type Refusals struct {
	mu      sync.Mutex
	pending map[rules.Reason][]string
	count   int
	// dropped is true if a host did not fit. It is named if it is refused again after the next notice.
	dropped bool
	named   map[string]bool
}

func (r *Refusals) note(host string, reason rules.Reason) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.named[host]:
		return
	case r.count == maxNamed:
		r.dropped = true
		return
	case r.count == 0:
		r.pending = map[rules.Reason][]string{}
	}
	if r.named == nil || len(r.named) == maxRemembered {
		r.named = map[string]bool{}
	}
	r.named[host] = true
	r.pending[reason] = append(r.pending[reason], host)
	r.count++
}

// forget lets a host that is allowed now be named again, if it is refused later.
func (r *Refusals) forget(host string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.named, host)
}

// AddTo adds the hosts that were refused since the last call to a notice, which may be empty. It names each host once,
// so that a background process that keeps trying does not add to every result.
func (r *Refusals) AddTo(notice string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.count == 0 {
		return notice
	}
	for _, reason := range slices.Sorted(maps.Keys(r.pending)) {
		notice += " " + strings.Replace(explanations[reason], "HOSTS", strings.Join(r.pending[reason], ", "), 1)
	}
	if r.dropped {
		notice += " Further hosts were refused too."
	}
	r.count = 0
	r.dropped = false
	return strings.TrimSpace(notice)
}
