// Package options has the flags of each feature of the server, with their defaults and validation.
package options

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/distribution/reference"
	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/patterns"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/egressproxy"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/version"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

const (
	isolationRequire, isolationReport = "Require", "Report"
)

// Egress say how sandboxes are isolated, and how they reach the hosts of their Connections.
type Egress struct {
	Image               string
	Ranges              rules.Ranges
	TestHosts           []corev1.HostAlias
	Isolation, Await    string
	PodPort, CanaryPort int
	PodEndpointCIDRs    []netip.Prefix
	EnrolmentClass      string
	AnyUser             bool
}

func DefaultEgress() Egress {
	return Egress{
		Image: "sandbox.omnia/sandbox-egress:" + version.ImageTag, Isolation: isolationRequire, Await: string(lifecycle.AwaitAuto),
		PodPort: hostobjects.PodEndpointPort, CanaryPort: hostobjects.ServerCanaryPort, EnrolmentClass: "browser-enrol",
	}
}

func (o *Egress) AddFlags(fs *pflag.FlagSet) {
	fs.StringVar(&o.Image, "egress-image", o.Image,
		"The sandbox-egress image, which runs the egress proxy for sandboxes with Connections. It must be pullable in every namespace.")
	fs.Func("egress-allowed-cidr",
		"Private address range, as a `CIDR`, that the hosts of Connections may resolve to. Repeat the flag for each range.", rules.AppendRange(&o.Ranges.Allowed))
	fs.Func("egress-allowed-tcp-cidr", "Private address range, as a `CIDR`, that Connections may reach with plain "+
		"TCP, to which --egress-allowed-cidr does not apply. Repeat the flag for each range.",
		rules.AppendRange(&o.Ranges.AllowedTCP))
	fs.Func("egress-denied-cidr", "Public addresses, as a `CIDR`, that no Connection may reach, besides those that Kubernetes reports for its nodes and its API server. Repeat the flag for each range.", rules.AppendRange(&o.Ranges.Denied))
	fs.StringVar(&o.Isolation, "egress-isolation", o.Isolation, "What happens to a sandbox whose NetworkPolicy is still not enforced after 30 seconds. "+
		"Require: it does not start. Report: it starts, and has the condition IsolationWeakened.")
	fs.StringVar(&o.Await, "await-network-policy", o.Await, "Whether sandboxes without Connections wait until their NetworkPolicy is enforced: "+
		"Always, Never or Auto. With Auto, they wait unless a daily probe finds that the cluster enforces it from a pod's start.")
	fs.Func("insecure-egress-test-hosts",
		"For tests only: `NAME=ADDRESS` makes egress proxies resolve the host to this address, and allows the address. Repeat the flag for each host.", o.addTestHost)
	fs.BoolVar(&o.AnyUser, "egress-any-user", o.AnyUser, "Let the cluster assign the user ID of egress proxies, as OpenShift requires.")
	fs.StringVar(&o.EnrolmentClass, "enrolment-class", o.EnrolmentClass, "ClusterSandboxClass of the browser in which a person signs in to a Connection, unless the enrolment names a class.")
	fs.IntVar(&o.PodPort, "pod-endpoint-port", o.PodPort,
		"Port from which egress proxies fetch their rules, and agents fetch their sessions. The server's Service must forward its port 8083 to this port.")
	fs.Func("pod-endpoint-cidr",
		"Address range, as a `CIDR`, in which agents may reach --pod-endpoint-port, in addition to the server's pods. "+
			"If the server uses hostNetwork, set this to its nodes' addresses. Repeat the flag for each range.", rules.AppendRange(&o.PodEndpointCIDRs))
	fs.IntVar(&o.CanaryPort, "canary-port", o.CanaryPort,
		"Port that sandboxes connect to in order to check whether their NetworkPolicy is enforced. The server's Service must forward its port 8084 to this port.")
}

func (o *Egress) addTestHost(text string) error {
	name, ip, _ := strings.Cut(text, "=")
	address, err := netip.ParseAddr(ip)
	if err != nil || !patterns.IsHost(name) {
		return errors.New("write a host and its address, such as api.example.com=203.0.113.10")
	}
	if i := slices.IndexFunc(o.TestHosts, func(alias corev1.HostAlias) bool { return alias.IP == ip }); i >= 0 {
		o.TestHosts[i].Hostnames = append(o.TestHosts[i].Hostnames, name)
		return nil
	}
	o.TestHosts = append(o.TestHosts, corev1.HostAlias{IP: ip, Hostnames: []string{name}})
	alone := netip.PrefixFrom(address, address.BitLen())
	o.Ranges.Allowed = append(o.Ranges.Allowed, alone)
	o.Ranges.AllowedTCP = append(o.Ranges.AllowedTCP, alone)
	return nil
}

func (o *Egress) Validate() []error {
	var errs []error
	if _, err := reference.ParseNormalizedNamed(o.Image); err != nil {
		errs = append(errs, fmt.Errorf("--egress-image is %q: %w: set it to this release's sandbox-egress image", o.Image, err))
	}
	if err := o.Ranges.Validate(); err != nil {
		errs = append(errs, fmt.Errorf("--egress-allowed-cidr: %w", err))
	}
	if err := o.Ranges.ForTCP().Validate(); err != nil {
		errs = append(errs, fmt.Errorf("--egress-allowed-tcp-cidr: %w", err))
	}
	if len(validation.IsDNS1123Subdomain(o.EnrolmentClass)) > 0 {
		errs = append(errs, fmt.Errorf("--enrolment-class is %q: give the name of a ClusterSandboxClass", o.EnrolmentClass))
	}
	if o.Isolation != isolationRequire && o.Isolation != isolationReport {
		errs = append(errs, fmt.Errorf("--egress-isolation is %q: write Require or Report", o.Isolation))
	}
	if !slices.Contains([]lifecycle.AwaitMode{lifecycle.AwaitAuto, lifecycle.AwaitAlways, lifecycle.AwaitNever}, lifecycle.AwaitMode(o.Await)) {
		errs = append(errs, fmt.Errorf("--await-network-policy is %q: write Auto, Always or Never", o.Await))
	}
	if min(o.PodPort, o.CanaryPort) < 1 || max(o.PodPort, o.CanaryPort) > 65535 || o.PodPort == o.CanaryPort {
		errs = append(errs, fmt.Errorf("--pod-endpoint-port is %d and --canary-port is %d: give two ports from 1 to 65535", o.PodPort, o.CanaryPort))
	}
	return errs
}

func (o *Egress) ForControllers(service string, resolver []hostobjects.DNSPeer) setup.Network {
	return setup.Network{
		ProxySettings: egressproxy.ProxySettings{Image: o.Image, Ranges: o.Ranges, TestHosts: o.TestHosts, Resolver: resolver, AnyUser: o.AnyUser},
		ServiceName:   service, PodPort: int32(o.PodPort), OnlyReport: o.Isolation == isolationReport, Await: lifecycle.AwaitMode(o.Await),
		PodEndpointCIDRs: o.PodEndpointCIDRs,
	}
}

// Control returns how this replica proves to a tool server that its canary, which listens at this address, is up.
func (o *Egress) Control(address net.IP) canary.Control {
	control := canary.Control{CanaryPort: strconv.Itoa(o.CanaryPort)}
	if len(address) > 0 && !address.IsUnspecified() {
		control.CanaryHost = address.String()
	}
	return control
}
