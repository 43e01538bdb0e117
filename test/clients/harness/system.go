package harness

import (
	"context"
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"k8s.io/klog/v2"
	"k8s.io/klog/v2/textlogger"

	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver"
	gatewayserver "github.com/altairalabs/omnia-sandboxes/pkg/gateway/server"
	"github.com/altairalabs/omnia-sandboxes/test/clients/harness/kubeapi"
	"github.com/altairalabs/omnia-sandboxes/test/clients/harness/kubelet"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// The addresses are fixed, because the tests have a network of their own.
const (
	// GatewayURL is where clients reach the gateway.
	GatewayURL     = "http://" + gatewayAddress
	gatewayAddress = "127.0.0.1:8080"
	// ServerURL is the server's own port.
	ServerURL     = "https://" + serverAddress
	serverAddress = "127.0.0.1:8443"
)

const (
	// Image is the default image of sandboxes. It has the programs of the machine's /usr.
	Image = "sandbox.omnia/machine:dev"
	// DataImage also has a Python with IPython, pandas and matplotlib. A test that uses it calls RequireConda.
	DataImage  = framework.DataImage
	toolsImage = "sandbox.omnia/sandbox-tools:dev"

	// AppImage is Image with the working folder /app and the variable APP_MODE=test. It is for classes with full root.
	AppImage = "sandbox.omnia/app:dev"

	// NewestPythonImage has the newest Python, without libraries. A test that uses it calls RequireConda.
	NewestPythonImage = "sandbox.omnia/python:dev"

	// Patience bounds every wait, so that a test fails instead of hanging.
	Patience = 5 * time.Minute
)

// installRBAC creates the roles and bindings that decide what callers may ask of the server. It also creates the
// namespace default, in which the gateway looks public previews up.
const installRBAC = `cd manifests
echo '{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "default"}}' | kubectl create --validate=false -f -
kubectl create --validate=false -f base/prerequisites/namespace.yaml -f base/prerequisites/rbac-people.yaml \
	-f components/gateway/rbac.yaml -f components/acquire-for-serviceaccounts/rbac.yaml`

// running is shared by all tests. It is nil if the process may not create namespaces.
var running *system

// system is one installation of the product.
type system struct {
	programs
	api        *kubeapi.Server
	kubeconfig string
}

// startSystem returns once the server, the gateway and the snapshot store are ready.
func startSystem(ctx context.Context, installed programs) (*system, error) {
	output, err := os.OpenFile(installed.logFile(), os.O_WRONLY|os.O_CREATE|os.O_TRUNC|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	klog.SetLogger(textlogger.NewLogger(textlogger.NewConfig(textlogger.Output(output))))
	log.SetOutput(output)
	os.Stderr = output // for etcd; a panic still goes to the real stderr
	// The server and the gateway take the file for their JSON logs when they start.
	defer func(stdout *os.File) { os.Stdout = stdout }(os.Stdout)
	os.Stdout = output

	s := &system{programs: installed, api: kubeapi.New(serverAddress), kubeconfig: filepath.Join(tempDir, "admin")}
	host := httptest.NewUnstartedServer(s.api)
	host.EnableHTTP2 = true
	host.StartTLS()
	gatewayKubeconfig := filepath.Join(tempDir, "gateway")
	err = errors.Join(
		writeKubeconfig(s.kubeconfig, host.URL, s.api.AdminToken()),
		writeKubeconfig(gatewayKubeconfig, host.URL, s.api.ServiceAccountToken("sandbox-system", "sandbox-gateway")))
	if err != nil {
		return nil, err
	}
	client, err := kubernetes.NewForConfig(&rest.Config{
		Host: host.URL, TLSClientConfig: rest.TLSClientConfig{Insecure: true}, QPS: -1,
	})
	if err != nil {
		return nil, err
	}
	node := &kubelet.Kubelet{Client: client, Dir: filepath.Join(tempDir, "kubelet"), Images: s.images(), Log: output}
	go node.Run(ctx)
	if err := s.startSnapshotStore(ctx, client, host.URL); err != nil {
		return nil, fmt.Errorf("starting the snapshot store: %w", err)
	}
	go mustRun("sandbox-apiserver", func() error { return runServer(ctx, s.kubeconfig) })
	go mustRun("sandbox-gateway", func() error { return runGateway(ctx, gatewayKubeconfig) })

	for _, url := range []string{ServerURL + "/readyz", GatewayURL + "/v2/sandboxes", storeReadyURL} {
		if err := awaitServing(ctx, url); err != nil {
			return nil, err
		}
	}
	if said, err := s.command(ctx, installRBAC).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("installing the RBAC manifests: %w\n%s", err, said)
	}
	return s, nil
}

func (s *system) images() map[string]kubelet.Image {
	const path = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
	machine := kubelet.Image{Path: path + ":/opt/node/bin"}
	if s.Node != "" { // the machine's own Node may be outside /usr
		machine.Files = map[string]string{"/opt/node": filepath.Dir(filepath.Dir(s.Node))}
	}
	app := machine
	app.WorkingDir = "/app"
	app.Env = []string{"APP_MODE=test"}
	withPython := func(prefix string) kubelet.Image {
		return kubelet.Image{Path: "/opt/python/bin:" + path, Files: map[string]string{"/opt/python": prefix}}
	}
	return withExtraImages(machine, map[string]kubelet.Image{
		Image:             machine,
		AppImage:          app,
		DataImage:         withPython(s.DataPython),
		NewestPythonImage: withPython(s.NewestPython),
		toolsImage: {
			Entrypoint: []string{"/sandbox-tools"}, Files: map[string]string{"/sandbox-tools": s.bin("sandbox-tools")},
		},
	})
}

func writeKubeconfig(file, server, token string) error {
	return clientcmd.WriteToFile(clientcmdapi.Config{
		Clusters:       map[string]*clientcmdapi.Cluster{"test": {Server: server, InsecureSkipTLSVerify: true}},
		AuthInfos:      map[string]*clientcmdapi.AuthInfo{"test": {Token: token}},
		Contexts:       map[string]*clientcmdapi.Context{"test": {Cluster: "test", AuthInfo: "test"}},
		CurrentContext: "test",
	}, file)
}

// mustRun ends the tests if a program returns, because none of them could pass.
func mustRun(name string, run func() error) {
	panic(fmt.Sprintf("%s has ended: %v", name, run()))
}

func runServer(ctx context.Context, kubeconfig string) error {
	options := apiserver.NewOptions()
	flags := pflag.NewFlagSet("sandbox-apiserver", pflag.ContinueOnError)
	options.AddFlags(flags)
	err := flags.Parse([]string{
		"--kubeconfig=" + kubeconfig, "--namespace=sandbox-system", "--bind-address=127.0.0.1", "--secure-port=8443",
		"--cert-dir=" + filepath.Join(tempDir, "certs"), "--embedded-etcd-dir=" + filepath.Join(tempDir, "etcd"),
		"--tools-image=" + toolsImage, previewsFlag(), "--snapshot-store-token-file=" + storeTokenFile,
		// The stand-ins for Kubernetes lack these features.
		"--authentication-skip-lookup", "--enable-priority-and-fairness=false",
		"--await-network-policy=Never", "--image-volumes=false",
		// A busy machine must not cost the only replica its Lease.
		"--leader-elect-lease-duration=10m", "--leader-elect-renew-deadline=5m",
	})
	if err := errors.Join(err, options.Complete(), options.Validate()); err != nil {
		return err
	}
	return options.Run(ctx)
}

func runGateway(ctx context.Context, kubeconfig string) error {
	var options gatewayserver.Options
	flags := flag.NewFlagSet("sandbox-gateway", flag.ContinueOnError)
	options.AddFlags(flags)
	err := flags.Parse([]string{
		"--kubeconfig=" + kubeconfig, "--addr=" + gatewayAddress, "--status-addr=127.0.0.1:8081", previewsFlag(),
		"--wait=" + Patience.String(), "--log-calls",
	})
	if err != nil {
		return err
	}
	return options.Run(ctx)
}

// awaitServing waits until a URL responds with a status below 500.
func awaitServing(ctx context.Context, url string) error {
	client := &http.Client{
		Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}, Timeout: Patience,
	}
	defer client.CloseIdleConnections()
	err := wait.PollUntilContextTimeout(ctx, 50*time.Millisecond, Patience, true, func(context.Context) (bool, error) {
		response, err := client.Get(url)
		return err == nil && response.Body.Close() == nil && response.StatusCode < http.StatusInternalServerError, nil
	})
	if err != nil {
		return fmt.Errorf("waiting for %s: %w", url, err)
	}
	return nil
}
