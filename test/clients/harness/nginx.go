package harness

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	certutil "k8s.io/client-go/util/cert"
	"sigs.k8s.io/yaml"
)

const annotationPrefix = "nginx.ingress.kubernetes.io/"

// ingressNginxDefaults are the values that ingress-nginx uses for an Ingress without these annotations.
var ingressNginxDefaults = map[string]string{
	"proxy-body-size": "1m", "proxy-request-buffering": "on", "proxy-buffering": "off", "proxy-http-version": "1.1",
	"proxy-read-timeout": "60", "proxy-send-timeout": "60",
}

// nginxConfig has the directives that ingress-nginx makes of those annotations. The cache is off unless a test uses it.
const nginxConfig = `daemon off;
master_process off;
user root;
pid nginx.pid;
events {}
http {
	access_log off;
	client_body_temp_path temp;
	proxy_temp_path temp;
	fastcgi_temp_path temp;
	uwsgi_temp_path temp;
	scgi_temp_path temp;
	proxy_cache_path cache keys_zone=shared:1m;
	map $http_upgrade $connection_upgrade { default upgrade; "" ""; }
	upstream gateway { server {gateway}; keepalive 32; }
	server {
		listen {address} ssl;
		ssl_certificate tls.crt;
		ssl_certificate_key tls.key;
		client_max_body_size {proxy-body-size};
		proxy_request_buffering {proxy-request-buffering};
		proxy_buffering {proxy-buffering};
		proxy_http_version {proxy-http-version};
		proxy_read_timeout {proxy-read-timeout}s;
		proxy_send_timeout {proxy-send-timeout}s;
		proxy_set_header Host $http_host;
		proxy_set_header Upgrade $http_upgrade;
		proxy_set_header Connection $connection_upgrade;
		location / { proxy_pass http://gateway; }
		{directives}
	}
}`

var nginxCount atomic.Int64

// Nginx is Debian's nginx in front of the gateway, with TLS.
type Nginx struct {
	// Address is where it listens, and Certificate is the file that its clients must trust.
	Address, Certificate string
}

// ChartAnnotations returns the annotations that the chart gives an Ingress for ingress-nginx.
func ChartAnnotations(t *testing.T) map[string]string {
	t.Helper()
	requireSystem(t)
	content, err := os.ReadFile(filepath.Join(running.Root, "hack/release/chart/ingress-controllers.yaml"))
	require.NoError(t, err)
	var controllers map[string]map[string]map[string]string
	require.NoError(t, yaml.Unmarshal(content, &controllers))
	return controllers["nginx"]["ingress"]
}

// StartNginx runs nginx until the test ends, configured as ingress-nginx would for an Ingress with these annotations.
// The directives are added to its server block.
func StartNginx(t *testing.T, annotations map[string]string, directives string) *Nginx {
	t.Helper()
	requireSystem(t)
	dir := t.TempDir()
	n := &Nginx{Address: fmt.Sprintf("127.0.0.1:%d", 9000+nginxCount.Add(1)), Certificate: filepath.Join(dir, "tls.crt")}
	settings := maps.Clone(ingressNginxDefaults)
	for annotation, value := range annotations {
		name := strings.TrimPrefix(annotation, annotationPrefix)
		require.Contains(t, settings, name, "add the directive for this annotation to nginxConfig")
		settings[name] = value
	}
	marks := []string{"{gateway}", gatewayAddress, "{address}", n.Address, "{directives}", directives}
	for name, value := range settings {
		marks = append(marks, "{"+name+"}", value)
	}
	wildcards := []string{"*.previews.localhost", "*." + Domain}
	certificate, key, err := certutil.GenerateSelfSignedCertKey("127.0.0.1", nil, wildcards)
	require.NoError(t, errors.Join(err,
		os.WriteFile(n.Certificate, certificate, 0o600),
		os.WriteFile(filepath.Join(dir, "tls.key"), key, 0o600),
		os.WriteFile(filepath.Join(dir, "nginx.conf"), []byte(strings.NewReplacer(marks...).Replace(nginxConfig)), 0o600)))

	startServer(t, n.Address, running.Nginx, "-p", dir, "-c", "nginx.conf", "-e", "stderr")
	return n
}

// startServer runs a program until the test ends, and returns once it listens.
func startServer(t *testing.T, address, program string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Stderr = t.Output()
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test has killed it
	require.Eventually(t, func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	}, Patience, 20*time.Millisecond, "%s does not listen", program)
}

// Exports is the beginning of a script whose Python and TypeScript programs reach the gateway through nginx.
func (n *Nginx) Exports() string {
	return fmt.Sprintf("export OMNIA_SANDBOX_GATEWAY=https://%s SSL_CERT_FILE=%[2]q NODE_EXTRA_CA_CERTS=%[2]q; ",
		n.Address, n.Certificate)
}
