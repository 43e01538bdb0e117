package leadership

import (
	"net/http"
	"path"

	"github.com/prometheus/client_golang/prometheus/promhttp"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/client-go/rest"

	"github.com/altairalabs/omnia-sandboxes/internal/server/metrics"
)

var (
	writes = metrics.Counter("controller_writes_total",
		"Write requests of the controllers, by cluster (host, or own: this server's own group), verb, and resource with its subresource. "+
			"The writes of acquire, touch and release are only in etcd_request_duration_seconds.", "cluster", "verb", "resource")
	fencedWrites = metrics.Counter("controller_fenced_writes_total",
		"Write requests of the controllers that were not sent because this server did not hold the Lease, by cluster (host, or own: this server's own group).", "cluster")

	readingMethods = sets.New(http.MethodGet, http.MethodHead, http.MethodOptions)
	infoResolver   = &request.RequestInfoFactory{APIPrefixes: sets.NewString("api", "apis"), GrouplessAPIPrefixes: sets.NewString("api")}
)

func init() {
	// Each series exists from the start: otherwise rate() misses its first increase.
	for _, cluster := range []string{"host", "own"} {
		fencedWrites.WithLabelValues(cluster)
	}
}

// Client returns the configuration of a client that writes only while the term holds the Lease, and does not even read when the term is over. cluster
// is the cluster's name in the metrics.
func (t *Term) Client(config *rest.Config, cluster string) *rest.Config {
	config = rest.CopyConfig(config)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return promhttp.RoundTripperFunc(func(r *http.Request) (*http.Response, error) {
			refused := t.Over()
			if !readingMethods.Has(r.Method) {
				if refused = t.mayWrite(); refused != nil {
					fencedWrites.WithLabelValues(cluster).Inc()
				} else if info, err := infoResolver.NewRequestInfo(r); err == nil && info.IsResourceRequest {
					writes.WithLabelValues(cluster, info.Verb, path.Join(info.Resource, info.Subresource)).Inc()
				}
			}
			if refused == nil {
				return next.RoundTrip(r)
			}
			if r.Body != nil {
				_ = r.Body.Close() // a RoundTripper must always close it
			}
			return nil, refused
		})
	})
	return config
}
