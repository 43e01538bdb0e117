package capacity

import (
	"context"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/datavolumes"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/scheduling"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/lookup"
)

// gather reads all that the decision about a runtime needs, and writes nothing. It also returns the delay of the requeue that its pools need.
func (r *Reconciler) gather(ctx context.Context, key types.NamespacedName) (capacity *scheduling.Capacity, requeueAfter time.Duration, err error) {
	capacity = &scheduling.Capacity{
		Classes: scheduling.Classes{}, Now: r.Clock.Now(), StoreSince: r.StoreSince,
		ToolsImage: r.ToolsImage, Limits: r.Workspaces.Limits, Seal: r.Keys().Newest(),
	}
	if capacity.Runtime, err = r.runtime(ctx, key); err != nil {
		return nil, 0, err
	}
	if err := r.pairs.read(ctx, r.Own, key, capacity); err != nil {
		return nil, 0, err
	}
	if capacity.Pools, requeueAfter, err = r.pools(ctx, key, capacity); err != nil {
		return nil, 0, err
	}
	if capacity.Sandboxes, err = r.withJustBound(ctx, capacity.Claims, capacity.Sandboxes); err != nil {
		return nil, 0, err
	}
	capacity.NodeImages = r.imagesOn(ctx, capacity.NodesToCompare())
	return capacity, requeueAfter, r.gatherForNewSandboxes(ctx, key.Namespace, capacity)
}

// gatherForNewSandboxes adds the facts that only pools and unbound claims need. A runtime without either costs no further read.
func (r *Reconciler) gatherForNewSandboxes(ctx context.Context, namespace string, capacity *scheduling.Capacity) (err error) {
	var bindings []v1alpha1.ConnectionBinding
	for _, pool := range capacity.Pools {
		bindings = append(bindings, pool.Request.Connections...)
	}
	unbound := capacity.Unbound()
	for _, claim := range unbound {
		bindings = append(bindings, claim.Spec.Connections...)
		if err := r.readClass(ctx, namespace, claim.Spec.ClassRef, capacity.Classes); err != nil {
			return err
		}
	}
	needsProjects := func(claim *v1alpha1.SandboxClaim) bool { return sandboxspec.RequestOf(claim).NeedsProjects() }
	if slices.ContainsFunc(unbound, needsProjects) {
		if capacity.Projects, err = r.Projects(ctx, namespace); err != nil {
			return err
		}
	}
	if capacity.Connections, capacity.Sessions, err = r.readBound(ctx, namespace, bindings); err != nil {
		return err
	}
	if slices.ContainsFunc(unbound, lifecycle.MayBeNested) {
		var all v1alpha1.SandboxClaimList
		if err := r.Own.List(ctx, &all, client.InNamespace(namespace), client.UnsafeDisableDeepCopy); err != nil {
			return fmt.Errorf("listing the claims of namespace %s: %w", namespace, err)
		}
		capacity.OfNamespace = all.Items
	}
	if capacity.Classes.AnyHasFullRoot() {
		if capacity.FullRootRefusal, err = r.FullRootRefusal(ctx, namespace); err != nil {
			return err
		}
	}
	if capacity.VolumeClaims, err = lookup.VolumeClaims(ctx, r.Clusters, r.Host, namespace, claimNames(capacity)); err != nil {
		return err
	}
	if capacity.Classes.AnyHasWorkspace() {
		capacity.Storage, err = lookup.Volume(ctx, r.Clusters, namespace)
	}
	return err
}

// claimNames returns the PersistentVolumeClaims that a new Sandbox may get, or a free one has.
func claimNames(capacity *scheduling.Capacity) (names []string) {
	for _, class := range capacity.Classes {
		if class != nil {
			names = append(names, datavolumes.ClaimNames(class)...)
		}
	}
	for _, s := range capacity.Sandboxes {
		if scheduling.IsFree(s) {
			names = append(names, datavolumes.ClaimNames(&s.Spec.Class)...)
		}
	}
	return names
}

// nodeImagesTTL is how often a kubelet lists its images.
const nodeImagesTTL = 30 * time.Second

// imagesOn returns no images for a node that cannot be read.
func (r *Reconciler) imagesOn(ctx context.Context, nodes sets.Set[string]) scheduling.NodeImages {
	out := scheduling.NodeImages{}
	for name := range nodes {
		if kept, known := r.nodeImages.Get(name); known {
			out[name] = kept.(sets.Set[string])
			continue
		}
		out[name] = sets.New[string]()
		if node := r.ReadNode(ctx, name); node != nil {
			for _, image := range node.Status.Images {
				out[name].Insert(image.Names...)
			}
		}
		r.nodeImages.Set(name, out[name], nodeImagesTTL)
	}
	return out
}

// readClass adds a class to those that were read, unless it is among them.
func (r *Reconciler) readClass(ctx context.Context, namespace string, ref v1alpha1.ClassReference, into scheduling.Classes) (err error) {
	if _, known := into[ref]; !known {
		into[ref], err = lookup.Class(ctx, r.Clusters, namespace, ref)
	}
	return err
}

// readBound reads the Connections that the bindings name, and their browser sessions.
func (r *Reconciler) readBound(ctx context.Context, namespace string, bindings []v1alpha1.ConnectionBinding) (connections.Finder, connections.Sessions, error) {
	names := make([]string, len(bindings))
	for i, binding := range bindings {
		names[i] = binding.Connection
	}
	find, err := r.Connections(ctx, namespace, names...)
	if err != nil {
		return nil, connections.Sessions{}, err
	}
	sessions, err := r.BrowserSessions(ctx, namespace, connections.SessionNames(bindings, find)...)
	return find, sessions, err
}

// withJustBound returns the Sandboxes, of which those that an acquire has just bound are read live: the cache may have the claim already, but not yet
// the Sandbox as it is now. Otherwise the claim would be taken for one that has lost its Sandbox, and get another.
func (r *Reconciler) withJustBound(ctx context.Context, claims []*v1alpha1.SandboxClaim, cached []*v1alpha1.Sandbox) ([]*v1alpha1.Sandbox, error) {
	byName := make(map[string]int, len(cached))
	for i, s := range cached {
		byName[s.Name] = i
	}
	for _, claim := range claims {
		if !lifecycle.Admitted(claim) || !lifecycle.Live(claim.Status.Phase, claim.DeletionTimestamp != nil) {
			continue
		}
		i, known := byName[claim.Status.SandboxName]
		if known && cached[i].IsFor(claim) {
			continue
		}
		s := &v1alpha1.Sandbox{}
		err := r.Own.Live.Get(ctx, client.ObjectKey{Namespace: claim.Namespace, Name: claim.Status.SandboxName}, s)
		switch {
		case apierrors.IsNotFound(err), err == nil && !s.IsFor(claim):
		case err != nil:
			return nil, fmt.Errorf("reading the Sandbox of claim %s/%s: %w", claim.Namespace, claim.Name, err)
		case known:
			cached[i] = s
		default:
			cached = append(cached, s)
		}
	}
	return cached, nil
}

// runtime reads an AgentRuntime. If it is not in the cache or does not allow sandboxes, it is read live: the cache may lag behind, and a claim
// that is refused for such a reason fails for good.
func (r *Reconciler) runtime(ctx context.Context, key types.NamespacedName) (*omniav1alpha1.AgentRuntime, error) {
	runtime, err := setup.AgentRuntime(ctx, r.Host, key)
	if err == nil && (runtime == nil || !runtime.SandboxesEnabled()) {
		runtime, err = setup.AgentRuntime(ctx, r.Host.Live, key)
	}
	return runtime, err
}
