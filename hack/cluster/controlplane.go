package main

import (
	"context"
	"fmt"
)

// etcdURL is where kube-apiserver (under /registry) and the sandbox server (under a prefix of its own) keep objects.
var etcdURL = fmt.Sprintf("https://127.0.0.1:%d", etcdPort)

// etcdPodURL is where pods reach the same etcd, for a sandbox server that runs as pods.
func (c *cluster) etcdPodURL() string { return fmt.Sprintf("https://%s:%d", c.nodeIP, etcdPort) }

// etcd is a single member. Writes are synced as in a real cluster, so that what a test measures means something.
func (c *cluster) etcd() component {
	peer := fmt.Sprintf("http://127.0.0.1:%d", etcdPeerPort)
	return component{
		name: "etcd",
		args: []string{
			"--name=omnia",
			"--data-dir=" + c.state("etcd"),
			"--listen-client-urls=" + etcdURL + "," + c.etcdPodURL(),
			"--advertise-client-urls=" + etcdURL,
			"--listen-peer-urls=" + peer,
			"--initial-advertise-peer-urls=" + peer,
			"--initial-cluster=omnia=" + peer,
			"--cert-file=" + c.pki("etcd-server.crt"),
			"--key-file=" + c.pki("etcd-server.key"),
			"--client-cert-auth",
			"--trusted-ca-file=" + c.pki(etcdCA+".crt"),
			"--quota-backend-bytes=4294967296",
			"--log-level=warn",
		},
		ready: c.healthy(etcdURL+"/health", etcdCA, "etcd-client"),
	}
}

const auditPolicy = "audit.yaml"

// apiServer is kube-apiserver, with aggregation set up the way kubeadm does. It routes to the endpoints of an
// APIService's Service itself, so an aggregated server may run outside the cluster behind a hand-made EndpointSlice.
func (c *cluster) apiServer() component {
	return component{
		name: "kube-apiserver",
		args: []string{
			"--advertise-address=" + c.nodeIP,
			"--bind-address=" + c.nodeIP,
			fmt.Sprintf("--secure-port=%d", apiServerPort),
			"--tls-cert-file=" + c.pki("apiserver.crt"),
			"--tls-private-key-file=" + c.pki("apiserver.key"),
			"--client-ca-file=" + c.pki(clusterCA+".crt"),
			"--service-cluster-ip-range=" + serviceCIDR,
			"--authorization-mode=Node,RBAC",
			// The second is what a stricter cluster has: whoever sets an owner reference that blocks must be allowed to.
			"--enable-admission-plugins=NodeRestriction,OwnerReferencesPermissionEnforcement",
			"--allow-privileged=true",
			"--audit-policy-file=" + c.config(auditPolicy),
			"--audit-log-path=" + c.dir("log", "audit.log"),

			"--etcd-servers=" + etcdURL,
			"--etcd-prefix=/registry",
			"--etcd-cafile=" + c.pki(etcdCA+".crt"),
			"--etcd-certfile=" + c.pki("etcd-client.crt"),
			"--etcd-keyfile=" + c.pki("etcd-client.key"),

			"--service-account-issuer=https://kubernetes.default.svc",
			"--service-account-key-file=" + c.pki("sa.key"),
			"--service-account-signing-key-file=" + c.pki("sa.key"),

			// The node's name does not resolve, so exec and logs go to its address.
			"--kubelet-preferred-address-types=InternalIP",
			"--kubelet-certificate-authority=" + c.pki(clusterCA+".crt"),
			"--kubelet-client-certificate=" + c.pki("apiserver-kubelet-client.crt"),
			"--kubelet-client-key=" + c.pki("apiserver-kubelet-client.key"),

			"--requestheader-client-ca-file=" + c.pki(frontProxyCA+".crt"),
			"--requestheader-allowed-names=front-proxy-client",
			"--requestheader-username-headers=X-Remote-User",
			"--requestheader-uid-headers=X-Remote-Uid",
			"--requestheader-group-headers=X-Remote-Group",
			"--requestheader-extra-headers-prefix=X-Remote-Extra-",
			"--proxy-client-cert-file=" + c.pki("front-proxy-client.crt"),
			"--proxy-client-key-file=" + c.pki("front-proxy-client.key"),
			"--enable-aggregator-routing=true",
		},
		ready: c.healthy(c.server()+"/readyz", clusterCA, "admin"),
	}
}

// controllerManager is kube-controller-manager with all its default controllers.
func (c *cluster) controllerManager() component {
	kubeconfig := c.kubeconfig("kube-controller-manager")
	args := []string{
		"--kubeconfig=" + kubeconfig,
		"--authentication-kubeconfig=" + kubeconfig,
		"--authorization-kubeconfig=" + kubeconfig,
		"--bind-address=127.0.0.1",
		fmt.Sprintf("--secure-port=%d", controllerManagerPort),
		"--leader-elect=false",
		"--flex-volume-plugin-dir=" + c.state("volume-plugins"), // Its default is a folder in /usr, which it makes.
		"--use-service-account-credentials=true",
		"--horizontal-pod-autoscaler-sync-period=2s", // the default of 15 seconds is long for a test
		"--root-ca-file=" + c.pki(clusterCA+".crt"),
		"--service-account-private-key-file=" + c.pki("sa.key"),
		"--cluster-signing-cert-file=" + c.pki(clusterCA+".crt"),
		"--cluster-signing-key-file=" + c.pki(clusterCA+".key"),
	}
	if c.controllerQPS > 0 { // The default of 20 caps a cluster near four Deployments a second.
		args = append(args,
			fmt.Sprintf("--kube-api-qps=%d", c.controllerQPS),
			fmt.Sprintf("--kube-api-burst=%d", 2*c.controllerQPS))
	}
	return component{
		name:  "kube-controller-manager",
		args:  args,
		ready: c.healthy(fmt.Sprintf("https://127.0.0.1:%d/healthz", controllerManagerPort), "", ""),
	}
}

// restartControllerManager puts a changed --controller-qps into effect in a cluster that is up.
func (c *cluster) restartControllerManager(ctx context.Context) error {
	part := c.controllerManager()
	if p, ok := recorded(c.layout, part.name); ok {
		if err := stopAll([]process{p}); err != nil {
			return err
		}
	}
	return c.startAndAwait(ctx, part)
}

// scheduler is kube-scheduler with its default configuration.
func (c *cluster) scheduler() component {
	kubeconfig := c.kubeconfig("kube-scheduler")
	return component{
		name: "kube-scheduler",
		args: []string{
			"--kubeconfig=" + kubeconfig,
			"--authentication-kubeconfig=" + kubeconfig,
			"--authorization-kubeconfig=" + kubeconfig,
			"--bind-address=127.0.0.1",
			fmt.Sprintf("--secure-port=%d", schedulerPort),
			"--leader-elect=false",
		},
		ready: c.healthy(fmt.Sprintf("https://127.0.0.1:%d/healthz", schedulerPort), "", ""),
	}
}
