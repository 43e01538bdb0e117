package servingcert

import (
	"k8s.io/client-go/util/cert"
	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"
)

// expiration is for an alert before the served certificate expires. It is a vector without labels, because a vector has no value until it is set. A
// gauge would be 0 on a server that does not issue its certificate, as if it had expired long ago.
var expiration = metrics.NewGaugeVec(&metrics.GaugeOpts{
	Namespace: "sandbox_omnia", Subsystem: "serving_certificate", Name: "expiration_timestamp_seconds",
	Help:           "When the serving certificate that the server issued itself expires, in seconds since the epoch.",
	StabilityLevel: metrics.ALPHA,
}, nil)

func init() { legacyregistry.MustRegister(expiration) }

func observe(served pair) {
	if chain, err := cert.ParseCertsPEM(served.cert); err == nil {
		expiration.WithLabelValues().Set(float64(chain[0].NotAfter.Unix()))
	}
}
