package scenario

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/hack/image"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

const (
	uiClaims = 5000
	uiTurns  = 7
)

// playUI measures kubectl sandbox ui in a namespace with many claims. The browser's own time is left out.
func playUI(ctx context.Context, b *Bench) (_ []report.Section, err error) {
	plugin, err := image.Built(ctx, b.Root, "./cmd/kubectl-sandbox")
	if err != nil {
		return nil, err
	}
	f, err := b.openField(ctx, unlimited)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.close(ctx)) }()
	create := func(ctx context.Context, i int) error { return f.Client.Create(ctx, uiClaim(f.namespace, i)) }
	if err := spread(ctx, uiClaims, fillers, create); err != nil {
		return nil, err
	}
	first, err := measure.InTurns(ctx, 1, b.turns(uiTurns),
		measure.Timed("first view", func(ctx context.Context, _ int) error {
			return withPage(ctx, plugin, b.Info.Kubeconfig(), func(address string) error { return pageHas(ctx, address, "missing-49") })
		}),
		measure.Timed("kubectl", func(ctx context.Context, _ int) error {
			_, err := b.Kubectl(ctx, "get", "sbclaim", "-A")
			return err
		}))
	if err != nil {
		return nil, err
	}
	var changes measure.Times
	err = withPage(ctx, plugin, b.Info.Kubeconfig(), func(address string) (err error) {
		changes, err = timeChanges(ctx, address, 3*b.turns(uiTurns), func(turn int) (string, error) {
			claim := uiClaim(f.namespace, uiClaims+turn)
			claim.Spec.AgentRuntimeRef.Name = claim.Name
			return claim.Name, f.Client.Create(ctx, claim)
		})
		return err
	})
	what := fmt.Sprintf("%d claims: ", uiClaims)
	return []report.Section{{
		ID: "ui", Title: "kubectl sandbox ui",
		About: "The first view is timed from the plugin's start until the overview has been read. A change is timed from the request that creates a " +
			"claim until an overview that shows it has been read, with one read for each event, as the page's script does.",
		Rows: append(beside(what+"the first view", first[0], "kubectl get sbclaim -A", first[1], targets{p50: report.AtMost(2)}),
			beside(what+"a change shows", changes, "one second", measure.Times{time.Second}, targets{p99: report.AtMost(1)})...),
	}}, err
}

// uiClaim names one of 50 runtimes that do not exist, so it needs no pod and counts as stuck.
func uiClaim(namespace string, i int) *v1alpha1.SandboxClaim {
	return &v1alpha1.SandboxClaim{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: fmt.Sprint("claim-", i)},
		Spec: v1alpha1.SandboxClaimSpec{
			AgentRuntimeRef: &v1alpha1.AgentRuntimeReference{Name: fmt.Sprint("missing-", i%50)}, SessionID: fmt.Sprint("session-", i),
			ClassRef: v1alpha1.ClassReference{Kind: v1alpha1.SandboxClassKind, Name: onFake},
		},
	}
}

// withPage runs the plugin while use runs.
func withPage(ctx context.Context, plugin, kubeconfig string, use func(address string) error) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	cmd := exec.CommandContext(ctx, plugin, "ui", "-A", "--open=false", "--kubeconfig", kubeconfig)
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	defer func() {
		stop()
		_ = cmd.Wait() // It was killed.
	}()
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if address := strings.TrimSpace(lines.Text()); strings.HasPrefix(address, "http://") {
			return use(address)
		}
	}
	return errors.New("the plugin printed no address")
}

func openURL(ctx context.Context, address string) (io.ReadCloser, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	return answer.Body, nil
}

var errNotShown = errors.New("the page does not show it")

func pageHas(ctx context.Context, address, text string) error {
	body, err := openURL(ctx, address)
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }()
	page, err := io.ReadAll(body)
	if err == nil && !strings.Contains(string(page), text) {
		return fmt.Errorf("%q: %w", text, errNotShown)
	}
	return err
}

// timeChanges makes one change after another. Each returns the text by which the overview shows it.
func timeChanges(ctx context.Context, address string, turns int, change func(turn int) (string, error)) (times measure.Times, _ error) {
	ctx, cancel := context.WithTimeout(ctx, framework.PodTimeout)
	defer cancel()
	if err := pageHas(ctx, address, ""); err != nil { // The first view is not part of a change.
		return nil, err
	}
	stream, err := openURL(ctx, address+"events")
	if err != nil {
		return nil, err
	}
	defer func() { _ = stream.Close() }()
	events := bufio.NewScanner(stream)
	for turn := range turns {
		began := time.Now()
		text, err := change(turn)
		if err != nil {
			return nil, err
		}
		for err = errNotShown; errors.Is(err, errNotShown) && events.Scan(); {
			if strings.HasPrefix(events.Text(), "data:") {
				err = pageHas(ctx, address, text)
			}
		}
		if err != nil {
			return nil, err
		}
		times = append(times, time.Since(began))
	}
	return times, nil
}
