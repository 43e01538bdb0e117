package podendpoint

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"net/netip"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/util/resourceversion"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// A replica that lags behind must not undo what another has sent. So it answers from its cache of Sandboxes only if
// that has reached the revision of the proxy's rules. Otherwise it reads the store, as it does for a new proxy. That
// also lets a proxy follow a store that was restored to an earlier revision.

// cachedRules returns a proxy's rules, and a revision that the cache had reached before they were read from it.
func (e *Endpoint) cachedRules(ctx context.Context, pod caller) (set *rules.Set, reached string) {
	cache := e.state.sandboxes.GetStore()
	reached = cache.LastStoreSyncResourceVersion()
	boxes := e.state.sandboxesOf(pod)
	return e.rulesOf(ctx, boxes, cache.LastStoreSyncResourceVersion()), reached
}

// storedRules returns nil if the store cannot be read.
func (e *Endpoint) storedRules(ctx context.Context, pod caller) *rules.Set {
	reading, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	list, err := e.Own.SandboxV1alpha1().Sandboxes(pod.namespace).List(reading, metav1.ListOptions{
		FieldSelector: fields.OneTermEqualSelector("spec.egress.proxy", pod.proxy).String(),
	})
	if err != nil {
		return nil
	}
	return e.rulesOf(ctx, oldestFirst(setup.Pointers(list.Items)), list.ResourceVersion)
}

// isAtLeast returns false if either revision is empty.
func isAtLeast(revision, other string) bool {
	order, err := resourceversion.CompareResourceVersion(revision, other)
	return err == nil && order >= 0
}

// isLatest compares the Connections with the store.
func (e *Endpoint) isLatest(ctx context.Context, namespace string, set *rules.Set) bool {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	for _, c := range set.Connections {
		stored, err := e.Own.SandboxV1alpha1().Connections(namespace).Get(ctx, c.Name, metav1.GetOptions{})
		if err != nil || stored.Generation != c.Generation {
			return false
		}
	}
	return true
}

// rulesOf returns what the proxy of these Sandboxes allows. The version is a hash, so that every replica has the same.
func (e *Endpoint) rulesOf(ctx context.Context, boxes []*v1alpha1.Sandbox, revision string) *rules.Set {
	set := &rules.Set{
		Sources: map[netip.Addr]rules.Source{}, Idle: map[netip.Addr]rules.Source{},
		Listed: map[netip.Addr]rules.ListedSource{}, Cluster: e.cluster.ranges(),
	}
	if len(boxes) > 0 {
		set.Connections = connections.Rules(boxes[0].Spec.Egress, e.state.connectionsIn(boxes[0].Namespace))
	}
	for _, s := range boxes {
		if s.DeletionTimestamp != nil || s.Status.Phase == v1alpha1.SandboxFailed {
			continue
		}
		source := rules.Source{Sandbox: s.Name, Transparent: s.Spec.Class.HasTransparentNetwork()}
		if claim := s.Spec.ClaimRef; claim != nil && !reuse.Idle(s) && len(s.Status.PodIPs) > 0 {
			source.Claim = claim.Name
			source.Session = e.SessionOf(ctx, s.Namespace, claim.Name)
		}
		for _, ip := range s.Status.PodIPs {
			if address, err := netip.ParseAddr(ip); err == nil {
				addSource(set, address, source, s)
			}
		}
	}
	hash := sha256.New()
	_ = json.NewEncoder(hash).Encode(set) // it has only texts and numbers
	set.Version = hex.EncodeToString(hash.Sum(nil))
	set.Revision = revision
	return set
}

func addSource(set *rules.Set, address netip.Addr, source rules.Source, s *v1alpha1.Sandbox) {
	switch hosts := s.Status.Hosts; {
	case reuse.Idle(s):
		set.Idle[address] = source
	case hosts != nil:
		set.Listed[address] = rules.ListedSource{
			Source: source, ListID: connections.ListID(s), Hosts: hosts.Allow, AllHosts: !hosts.Restricts(),
		}
	case s.Spec.ClaimRef != nil && s.Spec.ClaimRef.HasHosts:
		set.Listed[address] = rules.ListedSource{Source: source}
	default:
		set.Sources[address] = source
	}
}
