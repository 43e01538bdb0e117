package console

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/explain"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

// auditLines is how far back each proxy's log is read. All sandboxes with the same Connections share it.
const auditLines = 2000

type reachedPanel struct {
	// Connections says what the sandbox may reach through its proxy.
	Connections []v1alpha1.BoundConnection
	// Hosts describes its own list, if it has one.
	Hosts    string
	Requests []request
	// Commands would allow the hosts that were refused.
	Commands []string
	Problem  string
}

// request is an audit line of the egress proxy.
type request struct {
	Time               time.Time
	Msg                string
	Sandbox, Claim     string
	Method, Host, Path string
	Port, Status       int
	Milliseconds       int64
	Reason, Detail     string
}

func (c *Console) reached(r *http.Request) (view, error) {
	claim, s, err := c.claimAndSandbox(r)
	switch {
	case err != nil:
		return view{}, err
	case s == nil:
		return remark("It has no sandbox, so it has reached nothing."), nil
	case lifecycle.SettingsOf(&claim.Spec).NoNetwork:
		return remark("It was created without network, so it can reach nothing, whatever its class allows."), nil
	case s.ProxyName() == "":
		return view{Template: "no-proxy", Data: allowCommand(claim, "HOST")}, nil
	}
	panel := &reachedPanel{Connections: s.Spec.Egress.Connections, Hosts: explain.Hosts(claim.Status.Hosts)}
	log, err := c.proxyLog(r.Context(), s)
	panel.Problem, panel.Requests = describe(err), requestsOf(claim, s, log)
	for _, refused := range panel.Requests {
		if command := refused.remedy(claim); command != "" && !slices.Contains(panel.Commands, command) {
			panel.Commands = append(panel.Commands, command)
		}
	}
	return view{Template: "reached", Data: panel}, nil
}

// proxyLog returns the ends of the logs of all replicas of a Sandbox's proxy.
func (c *Console) proxyLog(ctx context.Context, s *v1alpha1.Sandbox) ([]byte, error) {
	pods, err := c.Pods.Pods(s.Namespace).List(ctx, metav1.ListOptions{LabelSelector: v1alpha1.LabelEgressProxy + "=" + s.ProxyName()})
	if err != nil {
		return nil, err
	}
	var logs [][]byte
	for i := range pods.Items {
		log, failed := c.tail(ctx, s.Namespace, pods.Items[i].Name, pods.Items[i].Spec.Containers[0].Name, auditLines)
		logs, err = append(logs, log), errors.Join(err, failed)
	}
	return bytes.Join(logs, []byte("\n")), err
}

// requestsOf picks a claim's latest requests from a proxy's log, the newest first.
func requestsOf(claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox, log []byte) (requests []request) {
	for line := range bytes.Lines(log) {
		var entry request
		if json.Unmarshal(line, &entry) != nil || entry.Sandbox != s.Name || entry.Claim != "" && entry.Claim != claim.Name {
			continue
		}
		if entry.Milliseconds >= time.Second.Milliseconds() { // It was announced while it was open.
			if i := slices.IndexFunc(requests, entry.ends); i >= 0 {
				requests = slices.Delete(requests, i, i+1)
			}
		}
		requests = append(requests, entry)
	}
	slices.SortStableFunc(requests, func(a, b request) int { return b.Time.Compare(a.Time) })
	return requests[:min(len(requests), pageSize)]
}

// IsOpen reports whether this is the line that announces a request that has not ended.
func (r request) IsOpen() bool { return r.Msg == "open" }

// IsTCP reports whether this is the line of a connection with plain TCP.
func (r request) IsTCP() bool { return r.Method == rules.TCPMethod && r.Path == "" }

func (r request) ends(other request) bool { return other.IsOpen() && other.subject() == r.subject() }

// subject returns what was asked for, without the time and the result.
func (r request) subject() request {
	return request{Method: r.Method, Host: r.Host, Port: r.Port, Path: r.Path}
}

// remedy returns the command that allows a refused host. The sandbox chose the host, and a person will paste the command into a shell, so
// anything but a plain DNS name gets none.
func (r request) remedy(claim *v1alpha1.SandboxClaim) string {
	host := strings.ToLower(r.Host)
	if r.Reason != string(rules.HostNotAllowed) || len(validation.IsDNS1123Subdomain(host)) > 0 || net.ParseIP(host) != nil {
		return ""
	}
	if r.IsTCP() {
		return allowCommand(claim, fmt.Sprintf("--tcp %s:%d", host, r.Port))
	}
	if r.Port != 0 {
		host += fmt.Sprintf(" --port %d", r.Port)
	}
	return allowCommand(claim, host)
}

func allowCommand(claim *v1alpha1.SandboxClaim, what string) string {
	command := fmt.Sprintf("kubectl sandbox allow %s -n %s", what, claim.Namespace)
	if claim.RuntimeName() != "" {
		command += " --runtime " + claim.RuntimeName()
	}
	if sandbox := lifecycle.SandboxOf(claim.Spec.Handle); len(validation.IsDNS1123Subdomain(sandbox)) == 0 {
		command += " --sandbox " + sandbox
	}
	return command
}
