// Package poduse is the protocol that keeps the claims of a reused pod apart, and the members of a group out of each
// other's tool servers. It imports nothing from Kubernetes, because the tool server needs it.
//
// A tool server in such a pod serves nothing until the server sends it an Order, which gives it a secret ID. It then
// serves only connections whose first request presents that ID. No connection outlives a container, so a caller of an
// earlier claim is refused before it has sent anything.
package poduse

import "errors"

const (
	path            = "/use"
	idHeader        = "Omnia-Use"
	nonceHeader     = "Omnia-Use-Nonce"
	signatureHeader = "Omnia-Use-Signature"

	// MaxOriginal is the size limit of Report.Original.
	MaxOriginal = 64 << 10
	maxMessage  = 4 * MaxOriginal

	// MaxLayer is how many bytes a container may leave in its writable layer if its pod is to be reused. The kubelet
	// keeps a pod's last dead container, and counts its layer against no limit.
	MaxLayer = 100 << 20
	// ExitLargeLayer is the exit code of a tool server that has stopped with ErrLargeLayer.
	ExitLargeLayer = 80
)

// ErrLargeLayer means that a container leaves more than MaxLayer.
var ErrLargeLayer = errors.New("the container leaves too much outside its volumes for its pod to be reused")

// Order lets one container serve. The server signs it, because an earlier container knows all that it was sent.
type Order struct {
	// Nonce was chosen by the container, so that no other accepts the order.
	Nonce string `json:"nonce"`
	// Number is how many claims have used the Sandbox before.
	Number int32  `json:"number"`
	ID     string `json:"id"`
	// Record asks the container of a new pod for its Report.
	Record bool `json:"record,omitempty"`
	// Restore is the Original of that report, if the container must clean up after an earlier claim.
	Restore string `json:"restore,omitempty"`
	// OtherImage means that the previous container had another image.
	OtherImage bool `json:"otherImage,omitempty"`
	// Proxies are the replicas of the pod's egress proxy, which must confirm that the earlier claim has ended.
	Proxies []string `json:"proxies,omitempty"`
}

// Report is the response to an Order.
type Report struct {
	// Original describes the parts of a new pod that outlive its containers.
	Original string `json:"original,omitempty"`
	// Uncleanable is why there is no Original. The pod still serves its first claim.
	Uncleanable string `json:"uncleanable,omitempty"`
	// Failure is why the container will never serve this use.
	Failure string `json:"failure,omitempty"`
}
