package sandboxpod

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/net/publicsuffix"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/patterns"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/policies"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/trust"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/podroutes"
)

// Network is what a new pod needs to know of the cluster as it is now.
type Network struct {
	// ProxyIP is the address of the Sandbox's egress proxy, and ServiceIPs are those of the Services that its class allows. They are for one with Connections.
	ProxyIP    string
	ServiceIPs []string
	// ServerIP is the address of the server's Service, if a Sandbox without Connections must wait until its NetworkPolicy is enforced.
	ServerIP string
	// ToolsImage is for that wait. The Sandbox may name none, or that of an earlier release, which cannot wait.
	ToolsImage string
	// ControlSecret lets the server shorten the wait of a tool server.
	ControlSecret string
	// OnlyReport lets the sandbox start even if its policy is not enforced.
	OnlyReport bool
}

// bundleFlag precedes the folder that gets the trusted certificates.
const bundleFlag = "--bundle="

// Connect has a Sandbox's pod wait until its NetworkPolicy is enforced, and leads its programs to its egress proxy.
func Connect(pod *corev1.Pod, s *v1alpha1.Sandbox, network Network) {
	image := s.Spec.ToolsImage
	switch egress := s.Spec.Egress; {
	case egress != nil:
		hostobjects.AlsoPrepare(&pod.Spec, image, &hostobjects.ToolsMount, "--canary="+hostobjects.HostPort(network.ProxyIP, rules.CanaryPort),
			"--proxy="+hostobjects.HostPort(network.ProxyIP, rules.ProxyPort), "--ca-fingerprint="+egress.CAFingerprint,
			bundleFlag+v1alpha1.ToolsPath)
		pod.Spec.InitContainers[0].Image = cmp.Or(network.ToolsImage, image)
		leadToProxy(pod, s, network)
	case network.ServerIP != "" && ProbesToolServer(&s.Spec.Class) && !network.OnlyReport: // only an init container could report
		main := &pod.Spec.Containers[0]
		main.Command = append(main.Command, "--canary="+hostobjects.HostPort(network.ServerIP, hostobjects.ServerCanaryPort), "--control-hash="+canary.Hash(network.ControlSecret))
		markGated(pod)
		runFromPrivatePath(pod, s)
	case network.ServerIP != "":
		hostobjects.AlsoPrepare(&pod.Spec, image, nil, "--canary="+hostobjects.HostPort(network.ServerIP, hostobjects.ServerCanaryPort))
		if s.CallsServer() {
			hostobjects.AlsoPrepare(&pod.Spec, image, nil, "--control="+hostobjects.HostPort(network.ServerIP, hostobjects.PodEndpointPort))
		}
		pod.Spec.InitContainers[0].Image = network.ToolsImage
	default:
		return
	}
	if network.OnlyReport {
		hostobjects.AlsoPrepare(&pod.Spec, image, nil, "--only-report")
	}
	// Whichever of these waits for the policy also checks the pod's routes.
	pod.Spec.InitContainers[0].Env = hostobjects.WithPodAddresses(pod.Spec.InitContainers[0].Env)
	pod.Spec.Containers[0].Env = hostobjects.WithPodAddresses(pod.Spec.Containers[0].Env)
	hideGPUs(&pod.Spec, &s.Spec.Class)
}

// leadToProxy adds the variables of its Connections to a pod. Without a transparent network, the variables and
// /etc/hosts name the proxy.
func leadToProxy(pod *corev1.Pod, s *v1alpha1.Sandbox, network Network) {
	class := &s.Spec.Class
	hostname := cmp.Or(pod.Spec.Hostname, pod.Name)
	variables := slices.Concat(variablesOf(class), s.Spec.Egress.Env, proxyVariables(s, hostname, network))
	env := keepEarlier(environment(variables), pod.Spec.Containers[0].Env)
	if !s.Spec.Class.HasTransparentNetwork() {
		for i := range env {
			if strings.EqualFold(env[i].Name, "NO_PROXY") {
				env[i].Value += ",$(" + podroutes.Variable + ")"
			}
		}
		hosts := slices.DeleteFunc(patterns.Exact(connections.Hosts(s.Spec.Egress)), memberHosts(s).Has)
		if len(hosts) > 0 { // for programs that know no proxy
			pod.Spec.HostAliases = append(pod.Spec.HostAliases, corev1.HostAlias{IP: network.ProxyIP, Hostnames: hosts})
		}
	}
	pod.Spec.Containers[0].Env = env
}

// keepEarlier adds to env the variables that earlier builders have set. They take precedence, except for the empty ones
// that only hide the API server.
func keepEarlier(env, earlier []corev1.EnvVar) []corev1.EnvVar {
	for _, variable := range earlier {
		i := slices.IndexFunc(env, func(other corev1.EnvVar) bool { return other.Name == variable.Name })
		switch {
		case i < 0:
			env = append(env, variable)
		case !slices.Contains(apiServerVariables, variable.Name):
			env[i] = variable
		}
	}
	return env
}

func inTools(file string) string { return v1alpha1.ToolsPath + "/" + file }

// moreBundleVariables are for cargo, Deno and gRPC, which do not read SSL_CERT_FILE. A Connection may set these itself.
var moreBundleVariables = []string{"CARGO_HTTP_CAINFO", "DENO_CERT", "GRPC_DEFAULT_SSL_ROOTS_FILE_PATH"}

// ReservedVariables returns the names of the variables that a Sandbox's class and its Connections set.
func ReservedVariables(spec *v1alpha1.SandboxSpec) []string {
	set := spec.Class.Env
	if spec.Egress != nil {
		set = slices.Concat(set, spec.Egress.Env, proxyVariables(&v1alpha1.Sandbox{Spec: *spec}, "", Network{}))
	}
	names := make([]string, len(set))
	for i := range set {
		names[i] = set[i].Name
	}
	return names
}

func proxyVariables(s *v1alpha1.Sandbox, hostname string, network Network) []v1alpha1.EnvVar {
	var out []v1alpha1.EnvVar
	set := func(value string, names ...string) {
		for _, name := range names {
			out = append(out, v1alpha1.EnvVar{Name: name, Value: value})
		}
	}
	java := "-Djavax.net.ssl.trustStore=" + inTools(trust.JavaFile)
	if !s.Spec.Class.HasTransparentNetwork() {
		direct := slices.Concat(directHosts(s, hostname), network.ServiceIPs, sets.List(memberHosts(s)))
		set("http://"+hostobjects.HostPort(network.ProxyIP, rules.ProxyPort), "HTTP_PROXY", "http_proxy", "HTTPS_PROXY", "https_proxy")
		set(strings.Join(direct, ","), "NO_PROXY", "no_proxy")
		set("1", "NODE_USE_ENV_PROXY")
		java += fmt.Sprintf(" -Dhttps.proxyHost=%s -Dhttps.proxyPort=%d -Dhttp.nonProxyHosts=%s",
			network.ProxyIP, rules.ProxyPort, strings.Join(direct, "|"))
	}
	set(inTools(trust.BundleFile), slices.Concat(v1alpha1.BundleVariables, moreBundleVariables)...)
	if !s.Spec.Class.HasTransparentNetwork() || !s.Spec.Class.FullRoot { // otherwise apt uses the system's store
		set(inTools(trust.AptFile), "APT_CONFIG")
	}
	set(java, v1alpha1.JavaVariable)
	return out
}

// directHosts are the sandbox's own names, and those of the Services that the class allows.
func directHosts(s *v1alpha1.Sandbox, hostname string) []string {
	out, proxied := []string{"localhost", "127.0.0.1", "::1", "0.0.0.0", hostname}, connections.Hosts(s.Spec.Egress)
	if s.Spec.Enrolment != nil {
		out = append(out, keys.PodEndpointHost)
	}
	for _, key := range policies.AllowedServices(s) {
		out = append(out, serviceNames(s.Namespace, key, defaultClusterDomain)...)
	}
	// An entry of NO_PROXY also matches the names below it, so a Service "app" would keep example.app from the proxy.
	return slices.DeleteFunc(out, func(name string) bool {
		if suffix, public := publicsuffix.PublicSuffix(name); public && suffix == name && connections.AllowsAllHosts(s.Spec.Egress) {
			return true
		}
		return slices.ContainsFunc(proxied, func(host string) bool { return strings.HasSuffix("."+host, "."+name) })
	})
}
