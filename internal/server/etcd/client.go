package etcd

import (
	"fmt"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"k8s.io/apiserver/pkg/storage/storagebackend"
)

// dialTimeout is how long a client waits for a connection, and for the answer to a keepalive ping.
const dialTimeout = 10 * time.Second

// ClientConfig configures a client of the etcd that the server's storage uses.
func ClientConfig(to storagebackend.TransportConfig) (clientv3.Config, error) {
	cfg := clientv3.Config{
		Endpoints: to.ServerList, DialTimeout: dialTimeout,
		// The storage's clients use the same times, so they notice a member that vanished at the same time.
		DialKeepAliveTime: 30 * time.Second, DialKeepAliveTimeout: dialTimeout,
		Logger: zap.NewNop(), // the callers log errors
	}
	if to.CertFile != "" || to.KeyFile != "" || to.TrustedCAFile != "" {
		files := transport.TLSInfo{CertFile: to.CertFile, KeyFile: to.KeyFile, TrustedCAFile: to.TrustedCAFile}
		var err error
		if cfg.TLS, err = files.ClientConfig(); err != nil {
			return cfg, fmt.Errorf("reading etcd's certificates: %w", err)
		}
	}
	return cfg, nil
}
