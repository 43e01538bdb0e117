package sandboxclaim

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/lru"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/poduse"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
)

// maxDeliveries is how many deliveries a replica remembers. Forgetting one only costs another.
const maxDeliveries = 10_000

// Variables delivers the variables of claims to their pods. Every call that leads a caller to a pod does so first. The
// tool server keeps them over a restart, and a pod that is created for such a claim runs no command until it has them.
type Variables struct {
	keys      func() keys.Ring
	pods      PodFinder
	send      func(ctx context.Context, address string, variables map[string]string) error
	delivered *lru.Cache // of delivery
}

func NewVariables(ring func() keys.Ring, pods PodFinder,
	send func(context.Context, string, map[string]string) error) *Variables {
	return &Variables{keys: ring, pods: pods, send: send, delivered: lru.New(maxDeliveries)}
}

// delivery identifies one run of a claim's tool server. The claim records a disruption before it is Bound to another.
type delivery struct {
	claim       types.UID
	disruptedAt int64
}

// Open unseals a claim's variables.
func (v *Variables) Open(claim *sandbox.SandboxClaim) (map[string]string, error) {
	return v.keys().OpenVariables((*keys.SealedVariables)(claim.Status.Variables), claim.Namespace, claim.Name)
}

// Deliver does nothing for a claim that has no variables or is not Bound. Its error is a refusal with the reason
// NotBound.
func (v *Variables) Deliver(ctx context.Context, claim *sandbox.SandboxClaim) error {
	if claim.Status.Variables == nil || claim.Status.Phase != sandbox.PhaseBound {
		return nil
	}
	key := delivery{claim: claim.UID}
	if last := claim.Status.LastDisruption; last != nil {
		key.disruptedAt = last.At.UnixMicro()
	}
	if _, done := v.delivered.Get(key); done {
		return nil
	}
	if err := v.sendToPod(ctx, claim); err != nil {
		return refusal.New(v1alpha1.StatusReasonNotBound, claim.Name, "sandbox %s has not received its variables: %v", claim.Name, err)
	}
	v.delivered.Add(key, nil)
	return nil
}

func (v *Variables) sendToPod(ctx context.Context, claim *sandbox.SandboxClaim) error {
	values, err := v.Open(claim)
	if err != nil {
		return err
	}
	s, addresses, err := PodAddresses(ctx, v.pods, claim)
	if err != nil {
		return err
	}
	port, found := s.Spec.Class.ToolPort()
	if !found {
		return fmt.Errorf("class %s has no toolServer", claim.Spec.ClassRef.Name)
	}
	return v.send(poduse.WithID(ctx, reuse.ID(s.Status.Use, v.keys)), addresses[port.Name], values)
}
