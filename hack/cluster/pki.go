package main

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"k8s.io/client-go/util/keyutil"

	"github.com/altairalabs/omnia-sandboxes/hack/certs"
)

// request asks a CA for a certificate.
type request struct {
	// name of the files, without suffix.
	name string
	// ca that signs, by the name of its files.
	ca string
	// user and groups are what Kubernetes reads from the subject.
	user   string
	groups []string
	// server names; a certificate with any may serve, one without may only be a client's.
	dns []string
	ips []string
}

// Names of the CAs. Three, as kubeadm has it: who may speak for others and who may read etcd is not left to the CA that
// signs every user.
const (
	clusterCA    = "ca"
	frontProxyCA = "front-proxy-ca"
	etcdCA       = "etcd-ca"
)

// requests are all certificates of a cluster whose node has the given address.
func requests(nodeIP string) []request {
	const masters = "system:masters"
	return []request{
		{name: "apiserver", ca: clusterCA, user: "kube-apiserver",
			dns: []string{"localhost", "kubernetes", "kubernetes.default", "kubernetes.default.svc",
				"kubernetes.default.svc.cluster.local"},
			ips: []string{nodeIP, "127.0.0.1", apiServiceIP}},
		{name: "apiserver-kubelet-client", ca: clusterCA, user: "kube-apiserver-kubelet-client", groups: []string{masters}},
		{name: "kubelet-server", ca: clusterCA, user: "system:node:" + nodeName, groups: []string{"system:nodes"},
			dns: []string{nodeName}, ips: []string{nodeIP}},
		{name: "kubelet-server" + secondSuffix, ca: clusterCA, user: "system:node:" + secondNodeName, groups: []string{"system:nodes"},
			dns: []string{secondNodeName}, ips: []string{secondNodeIP}},
		{name: registryProgram, ca: clusterCA, user: registryProgram, ips: []string{nodeIP}},
		{name: "front-proxy-client", ca: frontProxyCA, user: "front-proxy-client"},
		{name: "etcd-server", ca: etcdCA, user: "etcd", dns: []string{"localhost"}, ips: []string{"127.0.0.1", nodeIP}},
		{name: "etcd-client", ca: etcdCA, user: "etcd-client"},

		{name: "admin", ca: clusterCA, user: "admin", groups: []string{masters}},
		{name: "kube-controller-manager", ca: clusterCA, user: "system:kube-controller-manager"},
		{name: "kube-scheduler", ca: clusterCA, user: "system:kube-scheduler"},
		{name: "kubelet", ca: clusterCA, user: "system:node:" + nodeName, groups: []string{"system:nodes"}},
		{name: "kubelet" + secondSuffix, ca: clusterCA, user: "system:node:" + secondNodeName, groups: []string{"system:nodes"}},
		{name: "kube-proxy", ca: clusterCA, user: "system:kube-proxy"},
		{name: "kube-router", ca: clusterCA, user: "kube-router", groups: []string{masters}},
		{name: "kwok", ca: clusterCA, user: "kwok", groups: []string{masters}},
		{name: hostpathProvisioner, ca: clusterCA, user: hostpathProvisioner, groups: []string{masters}},
	}
}

// kubeconfigUsers are the certificates that become kubeconfigs.
var kubeconfigUsers = []string{"admin", "kube-controller-manager", "kube-scheduler", "kubelet", "kubelet" + secondSuffix, "kube-proxy",
	"kube-router", "kwok", hostpathProvisioner}

// writePKI makes all CAs, certificates and the key that signs service account tokens.
func writePKI(l layout, nodeIP string) error {
	cas := map[string]*certs.CA{}
	for _, name := range []string{clusterCA, frontProxyCA, etcdCA} {
		ca, err := certs.NewCA(name)
		if err != nil {
			return err
		}
		if err := ca.Write(l.pki(name)); err != nil {
			return err
		}
		cas[name] = ca
	}
	for _, r := range requests(nodeIP) {
		pair, err := cas[r.ca].Issue(r.template())
		if err != nil {
			return fmt.Errorf("making certificate %s: %w", r.name, err)
		}
		if err := pair.Write(l.pki(r.name)); err != nil {
			return err
		}
	}
	_, _, err := keyutil.LoadOrGenerateKeyFile(l.pki("sa.key"))
	return err
}

// template is the certificate to issue.
func (r request) template() x509.Certificate {
	t := x509.Certificate{
		Subject:     pkix.Name{CommonName: r.user, Organization: r.groups},
		DNSNames:    r.dns,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	for _, ip := range r.ips {
		t.IPAddresses = append(t.IPAddresses, net.ParseIP(ip))
	}
	if len(r.dns)+len(r.ips) > 0 { // etcd's server is its own client too, so serving does not replace the other use.
		t.ExtKeyUsage = append(t.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	}
	return t
}

// writeKubeconfigs writes one for each component and the admin's, certificates embedded so that each stands alone.
func writeKubeconfigs(l layout, server string) error {
	for _, user := range kubeconfigUsers {
		config, err := newKubeconfig(l, server, user)
		if err != nil {
			return fmt.Errorf("making kubeconfig of %s: %w", user, err)
		}
		file := l.kubeconfig(user)
		if user == "admin" {
			file = l.adminKubeconfig()
		}
		if err := clientcmd.WriteToFile(*config, file); err != nil {
			return err
		}
	}
	return nil
}

func newKubeconfig(l layout, server, user string) (*clientcmdapi.Config, error) {
	var contents [3][]byte
	for i, file := range []string{clusterCA + ".crt", user + ".crt", user + ".key"} {
		data, err := os.ReadFile(l.pki(file))
		if err != nil {
			return nil, err
		}
		contents[i] = data
	}
	const name = "omnia-cluster"
	config := clientcmdapi.NewConfig()
	config.Clusters[name] = &clientcmdapi.Cluster{Server: server, CertificateAuthorityData: contents[0]}
	config.AuthInfos[user] = &clientcmdapi.AuthInfo{ClientCertificateData: contents[1], ClientKeyData: contents[2]}
	config.Contexts[name] = &clientcmdapi.Context{Cluster: name, AuthInfo: user}
	config.CurrentContext = name
	return config, nil
}

// adminClient talks to kube-apiserver as cluster-admin.
func adminClient(l layout) (*kubernetes.Clientset, error) {
	config, err := clientcmd.BuildConfigFromFlags("", l.adminKubeconfig())
	if err != nil {
		return nil, fmt.Errorf("reading the admin's kubeconfig: %w", err)
	}
	config.Proxy = noProxy
	config.QPS, config.Burst = 500, 1000 // Thousands of fake nodes may be asked for.
	return kubernetes.NewForConfig(config)
}

// noProxy reaches the cluster directly, whatever proxy the shell names.
func noProxy(*http.Request) (*url.URL, error) { return nil, nil }
