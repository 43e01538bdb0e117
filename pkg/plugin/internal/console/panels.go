package console

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
)

const (
	// panelTimeout bounds the wait for a kubelet or a sandbox.
	panelTimeout = 10 * time.Second
	// maxPanelBytes bounds what a sandbox can make the page read.
	maxPanelBytes = 1 << 20
	// maxLogBytes is more than a kubelet keeps in one file. A lower limit would cut off the newest lines.
	maxLogBytes = 16 << 20
	logLines    = 200
)

// remark is a panel that only says why it has nothing to show.
func remark(text string) view { return view{Template: "remark", Data: text} }

// claimAndSandbox reads the claim that a request names, and its Sandbox if it has one.
func (c *Console) claimAndSandbox(r *http.Request) (*v1alpha1.SandboxClaim, *v1alpha1.Sandbox, error) {
	claim := &v1alpha1.SandboxClaim{}
	if err := c.get(r, claim); err != nil {
		return nil, nil, err
	}
	s, err := c.Commands.SandboxOf(r.Context(), claim, claim.Status.SandboxName)
	return claim, s, err
}

func (c *Console) claimLog(r *http.Request) (view, error) {
	claim, s, err := c.claimAndSandbox(r)
	if err != nil {
		return view{}, err
	}
	panel, err := c.log(r.Context(), s, v1alpha1.SandboxContainer)
	if s != nil && s.Reusable() { // another claim may have got the pod meanwhile
		if s, err := c.Commands.SandboxOf(r.Context(), claim, s.Name); s == nil {
			return remark("There is no log, because the sandbox has ended."), err
		}
	}
	return panel, err
}

func (c *Console) sessionLog(r *http.Request) (view, error) {
	session := &v1alpha1.AgentSession{}
	if err := c.get(r, session); err != nil {
		return view{}, err
	}
	s, err := c.Commands.SandboxOf(r.Context(), session, session.Status.SandboxName)
	if err != nil {
		return view{}, err
	}
	return c.log(r.Context(), s, v1alpha1.AgentContainer)
}

func (c *Console) log(ctx context.Context, s *v1alpha1.Sandbox, container string) (view, error) {
	if s == nil || s.Suspends() || s.Unclean() || s.Status.NodeName == "" {
		return remark("There is no log, because no pod is running."), nil
	}
	text, err := c.tail(ctx, s.Namespace, s.Status.PodName, container, logLines)
	if err == nil && len(text) == 0 {
		return remark("It has printed nothing."), nil
	}
	if cut := len(text) - maxPanelBytes; cut > 0 {
		text = append([]byte("…"), text[cut:]...)
	}
	return view{Template: "log", Data: strings.TrimSuffix(string(text), "\n")}, err
}

// tail returns the last lines of a container's log.
func (c *Console) tail(ctx context.Context, namespace, pod, container string, lines int64) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, panelTimeout)
	defer cancel()
	options := &corev1.PodLogOptions{Container: container, TailLines: &lines, LimitBytes: new(int64(maxLogBytes))}
	stream, err := c.Pods.Pods(namespace).GetLogs(pod, options).Stream(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = stream.Close() }()
	return io.ReadAll(stream)
}

// process is an entry of the tool server's list.
type process struct {
	PID    int
	Config struct {
		Cmd  string
		Args []string
	}
}

// Command returns the beginning of the command line. Without a program, it is a script for the class's shell.
func (p process) Command() string {
	line := strings.Join(append([]string{p.Config.Cmd}, p.Config.Args...), " ")
	return lifecycle.Clip(strings.TrimPrefix(line, " -c "), 500)
}

func (c *Console) processes(r *http.Request) (view, error) {
	claim, s, err := c.claimAndSandbox(r)
	if err != nil {
		return view{}, err
	}
	if s == nil || claim.Status.Phase != v1alpha1.PhaseBound {
		return remark("There are no processes, because the sandbox is not running."), nil
	}
	port, served := s.Spec.Class.ToolPort()
	if !served {
		return remark("Processes are listed only for a class with toolServer."), nil
	}
	list, err := listProcesses(r.Context(), c.Reach(&sandboxclient.Sandbox{Namespace: claim.Namespace, Name: claim.Name}, port.Name))
	if err == nil && len(list) == 0 {
		return remark("No background process is running."), nil
	}
	return view{Template: "processes", Data: list}, err
}

func listProcesses(ctx context.Context, sandbox http.RoundTripper) ([]process, error) {
	ctx, cancel := context.WithTimeout(ctx, panelTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://sandbox/process.Process/List", strings.NewReader("{}"))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	answer, err := sandbox.RoundTrip(request) // A Client would follow the sandbox's redirects.
	if err != nil {
		return nil, err
	}
	defer func() { _ = answer.Body.Close() }()
	if answer.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the sandbox does not list its processes (status %d)", answer.StatusCode)
	}
	var list struct{ Processes []process }
	if err := json.NewDecoder(io.LimitReader(answer.Body, maxPanelBytes)).Decode(&list); err != nil {
		return nil, fmt.Errorf("reading the sandbox's list of processes: %w", err)
	}
	return list.Processes[:min(len(list.Processes), pageSize)], nil
}
