package servingcert

import (
	"k8s.io/client-go/util/cert"

	"github.com/altairalabs/omnia-sandboxes/internal/server/metrics"
)

// expiration is for an alert before the served certificate expires. It is a vector without labels, because a vector has no value until it is set. A
// gauge would be 0 on a server that does not issue its certificate, as if it had expired long ago.
var expiration = metrics.Gauge("serving_certificate_expiration_timestamp_seconds",
	"When the serving certificate that the server issued itself expires, in seconds since the epoch.")

func observe(served pair) {
	if chain, err := cert.ParseCertsPEM(served.cert); err == nil {
		expiration.WithLabelValues().Set(float64(chain[0].NotAfter.Unix()))
	}
}
