package canary

import (
	"context"
	"errors"
	"net"
	"time"
)

const (
	// ClusterName is a name that every cluster's DNS answers itself, so a probe's query does not leave the cluster.
	ClusterName = "kubernetes.default"
	// Resolved is the finding of a probe whose name server has answered.
	Resolved = "Resolved"

	lookups       = 3
	lookupTimeout = 3 * time.Second
)

// Resolve returns an error unless the name server answers a query for a name. NXDOMAIN counts as an answer.
func Resolve(resolver *net.Resolver, name string) (err error) {
	for range lookups {
		ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
		_, err = resolver.LookupHost(ctx, name)
		cancel()
		if failure, ok := errors.AsType[*net.DNSError](err); err == nil || ok && failure.IsNotFound {
			return nil
		}
	}
	return err
}
