package scenario

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

const (
	transferTurns             = 3
	echoTurns, echoWarmUp     = 500, 20
	hugeBytes, maxGrowthMiB   = "2147483648", 32
	streamsSession, byKubectl = "streams", "kubectl exec"

	// makeFiles writes what is moved. The huge file is sparse, so that the disk has room for its copies.
	makeFiles = `head -c 256M /dev/urandom >large; truncate -s ` + hugeBytes + ` huge
		mkdir folder; cd folder; head -c 1000K /dev/urandom | split -b 1K -a 3`
)

// streamsFlags give a sandbox room for the huge file, and for the one that replaces it.
var streamsFlags = []string{"--disk=6Gi"}

var packages = []struct{ name, interpreter, program string }{
	{"Python", "python3", "test/bench/scenario/programs/package.py"}, {"TypeScript", "node", "test/bench/scenario/programs/package.mjs"},
}

// streamed is a sandbox, and a local folder with the files that are moved.
type streamed struct {
	installed
	pod     *corev1.Pod
	address string
	dir     string
}

// streams measures files, output and terminals through the gateway.
func (n installed) streams(ctx context.Context) (_ report.Section, err error) {
	section := report.Section{ID: "streams", Title: "Files, output and terminals",
		About: "The packages call the gateway's Service. The floor of a file is kubectl exec with cat, and that of a folder is kubectl exec with tar. " +
			"Growth is the peak of a process's resident memory, less what it had before."}
	claim, err := n.acquire(ctx, n.agent, streamsSession, initSandbox)
	if err != nil {
		return section, err
	}
	pods, ofPods := n.PodsOf(ctx, n.namespace, claim.ClaimUID)
	dir, ofDir := os.MkdirTemp("", "streams-")
	if err := errors.Join(ofPods, ofDir); err != nil {
		return section, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	s := streamed{n, &pods[0], claim.Addresses["mcp"], dir}
	if err := s.shell(ctx, makeFiles); err != nil {
		return section, err
	}
	if section.Rows, err = s.keyPress(ctx); err != nil {
		return section, err
	}
	for _, client := range packages {
		for _, play := range []func(context.Context, string, *program) ([]report.Row, error){s.transfers, s.fileGrowth, s.outputGrowth} {
			p, err := n.startProgram(ctx, nil, client.interpreter, client.program, n.runtime, streamsSession)
			if err != nil {
				return section, err
			}
			rows, err := play(ctx, client.name, p)
			if err := errors.Join(err, p.close()); err != nil {
				return section, err
			}
			section.Rows = append(section.Rows, rows...)
		}
	}
	return section, nil
}

// shell runs a script in the local folder. In it, $EXEC runs a command in the sandbox.
func (s streamed) shell(ctx context.Context, script string) error {
	cmd := exec.CommandContext(ctx, "bash", "-eo", "pipefail", "-c", script)
	cmd.Dir = s.dir
	cmd.Env = append(os.Environ(), "KUBECONFIG="+s.Info.Kubeconfig(),
		fmt.Sprintf("EXEC=%s exec -i -n %s %s -c %s --", s.Info.Bin("kubectl"), s.namespace, s.pod.Name, s.pod.Spec.Containers[0].Name))
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", script, err, output)
	}
	return nil
}

func (s streamed) local(name string) string { return filepath.Join(s.dir, name) }

func (s streamed) transfers(ctx context.Context, client string, p *program) (rows []report.Row, _ error) {
	for _, move := range []struct {
		what, floor string
		ours        []string
		atMost      float64
	}{
		{"256 MiB up", `$EXEC sh -c 'cat >/work/floor' <large`, []string{"upload", s.local("large"), "large"}, 1},
		{"256 MiB down", `$EXEC cat /work/large >floor </dev/null`, []string{"download", "large", s.local("ours")}, 1},
		{"1,000 files up", `tar -c folder | $EXEC tar -xC /work`, []string{"upload", s.local("folder"), "ours"}, 2},
		{"1,000 files down", `$EXEC tar -cC /work ours --transform=s/ours/floors/ </dev/null | tar -x`, []string{"download", "ours", s.local("copy")}, 2},
	} {
		floor := measure.Timed(byKubectl, func(ctx context.Context, _ int) error { return s.shell(ctx, move.floor) })
		if err := p.do(move.ours...); err != nil { // the floor may need its result
			return nil, err
		}
		times, err := measure.InTurns(ctx, 0, s.turns(transferTurns), p.timed(move.what, move.ours...), floor)
		if err != nil {
			return nil, err
		}
		rows = append(rows, beside(client+", "+move.what, times[0], byKubectl, times[1], targets{p50: report.AtMost(move.atMost)})[0])
	}
	return rows, nil
}

func (s streamed) fileGrowth(ctx context.Context, client string, p *program) ([]report.Row, error) {
	rows, err := s.growth(ctx, client+", a file of 2 GiB up and down", p, func() error {
		return errors.Join(p.do("upload", s.local("huge"), "huge"), p.do("download", "huge", s.local("huge-copy")))
	})
	return rows, errors.Join(err, s.shell(ctx, "rm huge-copy; $EXEC rm /work/huge </dev/null"))
}

func (s streamed) outputGrowth(ctx context.Context, client string, p *program) ([]report.Row, error) {
	return s.growth(ctx, client+", 2 GiB of output", p, func() error { return p.do("print", hugeBytes) })
}

// growth reports by how much each program on the way has grown during some work. Of the gateway's replicas, the one that grew more counts.
func (s streamed) growth(ctx context.Context, what string, p *program, work func() error) (rows []report.Row, _ error) {
	replicas, ofReplicas := s.GatewayReplicas(ctx)
	tools, ofTools := framework.ProcessOf(s.pod.UID, "sandbox-tools")
	if err := errors.Join(ofReplicas, ofTools); err != nil {
		return nil, err
	}
	programs := map[int]string{p.cmd.Process.Pid: "package", tools.Pid: "tool server"}
	for i := range replicas {
		process, err := framework.ProcessOf(replicas[i].UID, framework.GatewayName)
		if err != nil {
			return nil, err
		}
		programs[process.Pid] = "gateway"
	}
	grown := growthMiB{}
	if err := grown.during(programs, work); err != nil {
		return nil, err
	}
	for _, name := range []string{"gateway", "tool server", "package"} {
		rows = append(rows, report.Row{What: what, Measure: name + " grows by", Unit: report.MiB, Value: grown[name], Target: report.AtMost(maxGrowthMiB)})
	}
	return rows, nil
}

func (s streamed) keyPress(ctx context.Context) ([]report.Row, error) {
	const what = "a key press until its echo"
	ctx, closeTerminals := context.WithCancel(ctx)
	defer closeTerminals()
	through, ofToken := s.caller.Streams(ctx, s.url(s.runtime, streamsSession, initSandbox))
	replicas, ofReplicas := s.GatewayReplicas(ctx)
	if err := errors.Join(ofToken, ofReplicas, pause(ctx, quietAfterPods/4)); err != nil {
		return nil, err
	}
	from, err := framework.NetworkOf(&replicas[0], framework.GatewayName)
	if err != nil {
		return nil, err
	}
	ours, ofOurs := typing(ctx, what, through)
	floor, ofFloor := typing(ctx, theDirectCall,
		framework.Streams{Client: &http.Client{Transport: &http.Transport{DialContext: from.Dial}}, Base: "http://" + s.address})
	if err := errors.Join(ofOurs, ofFloor); err != nil {
		return nil, err
	}
	times, err := measure.InTurns(ctx, echoWarmUp, s.turns(echoTurns), ours, floor)
	if err != nil {
		return nil, err
	}
	added := measure.Milliseconds(times[0].At(0.5) - times[1].At(0.5))
	return append(beside(what, times[0], theDirectCall, times[1], targets{}),
		report.Row{What: what, Measure: "added at p50", Unit: report.Milliseconds, Value: added, Target: report.AtMost(2)}), nil
}

// typing opens a terminal, and returns the measurement of one key in it.
func typing(ctx context.Context, name string, to framework.Streams) (measure.Path, error) {
	events, err := to.Follow(ctx, "Start", fmt.Sprintf(`{"process": {"cmd": "cat"}, "pty": {}, "tag": %q}`, name))
	key := fmt.Sprintf(`{"process": {"tag": %q}, "input": {"pty": "YQ=="}}`, name)
	return measure.Timed(name, func(ctx context.Context, _ int) error {
		if said := to.Send(ctx, http.MethodPost, "/process.Process/SendInput", key); !strings.HasPrefix(said, "200") {
			return errors.New(said)
		}
		return awaitEcho(events)
	}), err
}

func awaitEcho(events io.Reader) error {
	for {
		if event, err := framework.NextEvent(events); err != nil || strings.Contains(event, `"pty"`) {
			return err
		}
	}
}
