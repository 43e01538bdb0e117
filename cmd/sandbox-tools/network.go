package main

import (
	"context"
	"crypto/x509"
	"errors"
	"flag"
	"fmt"

	"github.com/altairalabs/omnia-sandboxes/pkg/canary"
	"github.com/altairalabs/omnia-sandboxes/pkg/egress/trust"
	"github.com/altairalabs/omnia-sandboxes/pkg/files/task"
)

// network is what prepare waits for, and what probe tries.
type network struct {
	canary, control            string
	proxy, fingerprint, bundle string
	onlyReport                 bool
}

func (n *network) addFlags(flags *flag.FlagSet) {
	flags.StringVar(&n.canary, "canary", "", "host:port that the pod's NetworkPolicy does not allow")
	if flags.Name() == canary.CommandProbe {
		flags.StringVar(&n.control, "control", "", "host:port that it allows")
		return
	}
	flags.BoolVar(&n.onlyReport, "only-report", false, "succeed even if the canary stays within reach")
	flags.StringVar(&n.proxy, "proxy", "", "host:port of the egress proxy")
	flags.StringVar(&n.fingerprint, "ca-fingerprint", "", "fingerprint that the proxy's certificate authority must have")
	flags.StringVar(&n.bundle, "bundle", "", "folder to write the trusted certificates to")
}

func (n *network) probe() task.Answer {
	return task.Answer{Finding: string(canary.Probe(canary.At(n.canary), canary.At(n.control)))}
}

// prepare waits until the pod's NetworkPolicy is enforced and its proxy answers, and writes the certificates that it is to trust.
func (n *network) prepare() task.Answer {
	var trusted []*x509.Certificate
	err := canary.Await(canary.At(n.canary), func() (err error) {
		if n.proxy != "" {
			trusted, err = trust.Fetch(context.Background(), n.proxy, n.fingerprint)
		}
		return err
	})
	return n.finish(trusted, err)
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
	if err := trust.Write(n.bundle, trusted); err != nil {
		return task.Answer{Reason: task.ReasonFileError, Message: "writing the trusted certificates: " + err.Error()}
	}
	return answer
}
