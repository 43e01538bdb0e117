// Package renewals carries many of the gateway's renewals through kube-apiserver in one request. The server takes a
// batch apart before it does anything else, so each renewal is authenticated, authorized, admitted and audited as its
// own caller's acquire. A batch can therefore mix credentials, which matters because each sandbox has its own token.
package renewals

const (
	// mediaType marks a request to sandboxclaims/-/acquire as a batch, and its response. The body of the request is a
	// JSON array of request, and that of the response an array of as many response.
	mediaType = "application/vnd.sandbox.omnia.renewals+json"
	// maxBatch is how many renewals a batch may have.
	maxBatch = 128
	// maxBytes limits the body of a batch and of its response. It has room for maxBatch tokens of the largest size.
	maxBytes = 4 << 20
)

type request struct {
	Token string `json:"token"`
	Body  string `json:"body"`
}

type response struct {
	Code int    `json:"code"`
	Body string `json:"body"`
}
