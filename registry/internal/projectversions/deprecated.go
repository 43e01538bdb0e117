package projectversions

import (
	"k8s.io/apiserver/pkg/authorization/authorizer"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/altairalabs/omnia-sandboxes/pkg/keys"
)

// Deprecated: Use Relays, with Surroundings.Authorizer.
func (v *Versions) Diff(rights authorizer.Authorizer, pods corev1client.PodsGetter, ring func() keys.Ring) *DiffREST {
	with := *v
	with.Authorizer = rights
	diff, _ := with.Relays(pods, ring)
	return diff
}
