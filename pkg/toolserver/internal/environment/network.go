package environment

import (
	"context"
	"fmt"
	"log"
	"net/netip"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/trust"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/nameserver"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/peers"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/systemtrust"
)

const (
	dnsPort = 53
	// imageWgetrc is the file that the variable wgetVariable replaces.
	imageWgetrc, wgetVariable = "/etc/wgetrc", "SYSTEM_WGETRC"
)

// Network is what the tool server does for a transparent network. Without one, it only removes the certificates that a
// snapshot has brought from such a sandbox.
type Network struct {
	// names is nil without a transparent network.
	names                             *nameserver.Server
	fullRoot, hasProxy, hasSearchList bool
	// Connected is closed once the pod has its proxy's certificates.
	Connected chan struct{}
}

func (o Config) NewNetwork() *Network {
	n := &Network{fullRoot: o.FullRoot, hasProxy: o.hasTransparentProxy(), Connected: make(chan struct{})}
	if o.NameServer != nil {
		n.names = nameserver.New(*o.NameServer)
		n.hasSearchList = len(o.NameServer.Forward) > 0
	}
	return n
}

func (o Config) hasTransparentProxy() bool {
	return o.NameServer != nil && o.NameServer.Proxy.IsValid()
}

// ServeNames must be called before any command runs, which could take the address.
func (n *Network) ServeNames(ctx context.Context) error {
	if n.names == nil {
		return nil
	}
	if err := n.names.Listen(ctx, netip.AddrPortFrom(netip.MustParseAddr(nameserver.IP), dnsPort)); err != nil {
		return fmt.Errorf("starting the name server: %w: without full root, the pod must keep its sysctl "+
			"net.ipv4.ip_unprivileged_port_start", err)
	}
	return nil
}

// AddRefusals adds the hosts that the name server has refused to a notice, which may be empty.
func (n *Network) AddRefusals(notice string) string {
	if n.names == nil {
		return notice
	}
	return n.names.AddTo(notice)
}

// InstallCertificates waits for the proxy's certificates, and makes the image's programs trust them.
func (n *Network) InstallCertificates() {
	<-n.Connected
	if !n.hasProxy {
		n.RemoveCertificates()
		return
	}
	root := OnlyInSandbox("/")
	if root == "" {
		return
	}
	added := filesystem.ReadSettings(besideProgram(trust.AddedFile))
	var err error
	if n.fullRoot {
		err = systemtrust.Find(root).Install(added, filesystem.ReadSettings(besideProgram(trust.BundleFile)))
	} else {
		err = systemtrust.InstallForChromium(root, added)
	}
	if err != nil {
		log.Printf("some programs will not trust the egress proxy: %v", err)
	}
}

// RemoveCertificates undoes InstallCertificates, also that of a snapshot's sandbox.
func (n *Network) RemoveCertificates() {
	root := OnlyInSandbox("/")
	if root == "" || !n.fullRoot {
		return
	}
	if err := systemtrust.Find(root).Install(nil, nil); err != nil {
		log.Printf("the system's store keeps the certificates of an egress proxy: %v", err)
	}
}

func besideProgram(name string) string { return filepath.Join(filepath.Dir(AptSettingsFile()), name) }

// configureWget is needed because wget reads no variable that names certificates.
func configureWget(env *process.Environment) {
	if env.Get("SSL_CERT_FILE") == besideProgram(trust.BundleFile) {
		env.SetDefault(wgetVariable, besideProgram(trust.WgetFile))
	}
}

// useSystemBundle points the variables that would replace the system's store at that store, so that programs also
// trust the certificates that a command adds to it.
func useSystemBundle(env *process.Environment, bundle string) {
	if env.Get(wgetVariable) == besideProgram(trust.WgetFile) {
		env.Unset(wgetVariable)
	}
	ours := besideProgram(trust.BundleFile)
	for i, variable := range *env {
		if name, value, _ := strings.Cut(variable, "="); value == ours && name != "NODE_EXTRA_CA_CERTS" {
			(*env)[i] = name + "=" + bundle
		}
	}
}

var (
	wgetSetting = regexp.MustCompile(`(?m)^\s*\w.*`)
	// debianWgetSetting is in Debian's file, and is wget's default too.
	debianWgetSetting = regexp.MustCompile(`^\s*passive_ftp\s*=\s*on\s*$`)
)

// keepWgetSettings returns the variable that gives wget the image's file back, if that has settings of its own.
func keepWgetSettings(env process.Environment, file string) process.Environment {
	if chosen := env.Get(wgetVariable); chosen == "" || chosen != besideProgram(trust.WgetFile) {
		return nil
	}
	for _, setting := range wgetSetting.FindAll(filesystem.ReadSettings(file), -1) {
		if !debianWgetSetting.Match(setting) {
			return process.Environment{wgetVariable + "=" + file}
		}
	}
	return nil
}

// PublishMembers leaves /etc/hosts to the task if the name server is enough, as in Docker. With the cluster's search
// list it is not, because a resolver would find a Service before a member of the same name.
func (n *Network) PublishMembers(roster peers.Roster) error {
	if n.names != nil {
		if err := n.names.SetMembers(roster); err != nil {
			return err
		}
	}
	if n.names == nil || n.hasSearchList {
		return peers.WriteHosts("/etc/hosts", roster)
	}
	return nil
}
