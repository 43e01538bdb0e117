package main

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/trust"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/nameserver"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/podroutes"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

// network is what prepare or serve waits for, and what probe tries.
type network struct {
	canary, control, resolve   string
	proxy, fingerprint, bundle string
	onlyReport                 bool
}

func (n *network) addFlags(flags *flag.FlagSet) {
	flags.StringVar(&n.canary, "canary", "", "host:port that the pod's NetworkPolicy does not allow")
	flags.StringVar(&n.control, "control", "", "host:port that the pod's NetworkPolicy allows")
	if flags.Name() == canary.CommandProbe {
		flags.StringVar(&n.resolve, "resolve", "", "name to look up once the canary is unreachable")
		return
	}
	flags.BoolVar(&n.onlyReport, "only-report", false, "succeed even if the canary stays reachable")
	n.addProxyFlags(flags)
}

func (n *network) addProxyFlags(flags *flag.FlagSet) {
	flags.StringVar(&n.proxy, "proxy", "", "host:port of the egress proxy")
	flags.StringVar(&n.fingerprint, "ca-fingerprint", "", "fingerprint that the proxy's certificate authority must have")
	flags.StringVar(&n.bundle, "bundle", "", "folder to write the trusted certificates to")
}

func (n *network) probe() task.Answer {
	if n.resolve != "" {
		_ = canary.Await(canary.At(n.canary).Reached, func() error { return nil }) // a policy that is never enforced does not block DNS either
		if err := canary.Resolve(net.DefaultResolver, n.resolve); err != nil {
			return task.Answer{Message: err.Error()}
		}
		return task.Answer{Finding: canary.Resolved}
	}
	found := canary.Probe(canary.At(n.canary), canary.At(n.control)) // first, because a gap may be short
	if errors.Is(checkRoutes(), podroutes.ErrUnfiltered) {
		found = canary.Bypassed
	}
	return task.Answer{Finding: string(found)}
}

// checkRoutes finds the ways out that no canary can show, because a canary has an address of the cluster's own family.
func checkRoutes() error { return podroutes.Check(os.Getenv(podroutes.Variable)) }

// prepare waits until the pod's NetworkPolicy is enforced and its proxy answers, and writes the certificates that it is to trust.
func (n *network) prepare() task.Answer {
	err := checkRoutes()
	if err != nil && !n.onlyReport {
		return task.Answer{Reason: task.ReasonEgressNotIsolated, Finding: string(canary.Bypassed), Message: err.Error()}
	}
	answer := n.finish(n.await())
	if err != nil {
		answer.Finding = string(canary.NotEnforced)
	}
	return answer
}

func (n *network) await() (trusted []*x509.Certificate, err error) {
	err = canary.Await(n.reached, func() (err error) {
		if n.proxy != "" {
			canary.At(n.proxy).AwaitOpen() // if it stays closed, Fetch says why
			trusted, err = trust.Fetch(context.Background(), n.proxy, n.fingerprint)
		}
		return err
	})
	return trusted, err
}

// errNoProxy means that the egress proxy has not answered, or not with the right certificate authority.
var errNoProxy = errors.New("asking the egress proxy")

// connect is prepare for a tool server whose pod has no init container.
func (n *network) connect() error {
	trusted, err := n.await()
	switch {
	case errors.Is(err, canary.ErrReached):
		return err
	case err != nil:
		return fmt.Errorf("%w: %w", errNoProxy, err)
	}
	return trust.Write(n.bundle, trusted)
}

// reached tries the canary, against the proxy or the control if there is one.
func (n *network) reached() bool {
	if control := cmp.Or(n.proxy, n.control); control != "" {
		return canary.At(n.canary).ReachedBeside(canary.At(control))
	}
	return canary.At(n.canary).Reached()
}

// finish ends prepare after a wait that has ended with this error.
func (n *network) finish(trusted []*x509.Certificate, err error) task.Answer {
	var answer task.Answer
	switch open := errors.Is(err, canary.ErrReached); {
	case open && n.onlyReport:
		answer.Finding = string(canary.NotEnforced)
	case open:
		return task.Answer{Reason: task.ReasonEgressNotIsolated, Message: fmt.Sprintf("after %s, %v", canary.Timeout, err)}
	case err != nil:
		return task.Answer{Reason: task.ReasonWaitingForEgressProxy, Message: "asking the egress proxy: " + err.Error()}
	}
	if n.proxy == "" {
		return answer
	}
	err = errors.Join(trust.Write(n.bundle, trusted), trust.ConfigureApt(n.bundle, n.bundle),
		trust.ConfigureWget(n.bundle, n.bundle))
	if err != nil {
		return task.Answer{Reason: task.ReasonFileError, Message: "writing the trusted certificates: " + err.Error()}
	}
	return answer
}

// addNameServerFlags declares the flags that configure serve's name server.
func addNameServerFlags(flags *flag.FlagSet) *nameserver.Config {
	config := &nameserver.Config{Known: map[string]netip.Addr{}}
	flags.TextVar(&config.Proxy, "name-proxy", netip.AddrPort{}, "IP:port of the egress proxy, for the name server")
	flags.Func("name", "NAME=IP that the name server knows; may be repeated", func(value string) (err error) {
		name, address, _ := strings.Cut(value, "=")
		config.Known[name], err = netip.ParseAddr(address)
		return err
	})
	flags.Func("name-forward", "IP:port of the cluster's name server; may be repeated", func(value string) error {
		address, err := netip.ParseAddrPort(value)
		config.Forward = append(config.Forward, address)
		return err
	})
	flags.StringVar(&config.ClusterDomain, "cluster-domain", "", "domain of the cluster's Services")
	return config
}

// reachCommand fails unless a port accepts a connection, or the name server answers.
func reachCommand(flags *flag.FlagSet) func() error {
	address := flags.String("dial", "", "host:port to connect to")
	name := flags.String("resolve", "", "name to look up")
	return func() error {
		switch {
		case (*address == "") == (*name == ""):
			exit(2, usage)
		case *name != "":
			return canary.Resolve(net.DefaultResolver, *name)
		case !canary.At(*address).Reached():
			return fmt.Errorf("%s does not accept connections", *address)
		}
		return nil
	}
}
