package scenario

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

const createRepository = `git init -q; for d in $(seq 100); do mkdir $d
	for f in $(seq 20); do head -c 6k /dev/urandom | base64 >$d/$f.txt; done; done; git add .`

// work measures how long kubectl sandbox work takes to start a program.
func (n installed) work(ctx context.Context) (report.Section, error) {
	section := report.Section{ID: "work", Title: "kubectl sandbox work",
		About: "From the plugin's start until the program's first output. The repository has 2,000 files of 8 KiB, and " +
			"was pushed before. The class has a Connection to a model's API. A cold start is a first command through " +
			"the gateway, in a class without a workspace or Connections."}
	home, err := os.MkdirTemp("", "work")
	if err != nil {
		return section, err
	}
	defer func() { _ = os.RemoveAll(home) }()
	repository := filepath.Join(home, "repository")
	setUp := n.pluginCommand(ctx, "init", "--work", "--apply", "--api=openai", "--api-url=https://"+framework.TrackerHost,
		"--image="+framework.DebianImage)
	setUp.Stdin = bytes.NewReader([]byte("unused"))
	create := exec.CommandContext(ctx, "sh", "-ec", `mkdir "$0"; cd "$0"; `+createRepository, repository)
	if err := errors.Join(setUp.Run(), create.Run()); err != nil {
		return section, err
	}
	edited := func(ctx context.Context, turn int) (time.Duration, error) {
		if err := os.WriteFile(filepath.Join(repository, "1/1.txt"), fmt.Append(nil, turn), 0o644); err != nil {
			return 0, err
		}
		return n.startsWork(ctx, repository)
	}
	unchanged := func(ctx context.Context, _ int) (time.Duration, error) { return n.startsWork(ctx, repository) }
	paths := []measure.Path{
		{Name: "a cold start", Take: n.firstCommand(n.runtime, initSandbox)},
		{Name: "a start after an edit", Take: edited},
		{Name: "a start without an edit", Take: unchanged},
	}
	times, err := measure.InTurns(ctx, coldWarmUp, n.turns(coldTurns), desynchronized(paths)...)
	if err != nil {
		return section, err
	}
	target := targets{p50: report.AtMost(4)}
	section.Rows = slices.Concat(beside(paths[1].Name, times[1], paths[0].Name, times[0], target),
		beside(paths[2].Name, times[2], paths[0].Name, times[0], target))
	return section, nil
}

// startsWork returns once the run's sandbox has gone, so that it does not slow down the next measurement.
func (n installed) startsWork(ctx context.Context, repository string) (time.Duration, error) {
	cmd := n.pluginCommand(ctx, "work", "--", "git", "log", "--format=%s")
	cmd.Dir = repository
	cmd.Env = append(cmd.Env, "XDG_CONFIG_HOME="+filepath.Dir(repository))
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return 0, err
	}
	began := time.Now()
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	_, err = bufio.NewReader(stdout).ReadString('\n')
	took := time.Since(began)
	if err := errors.Join(err, cmd.Wait()); err != nil {
		return 0, fmt.Errorf("kubectl sandbox work: %w\n%s", err, &stderr)
	}
	return took, wait.PollUntilContextCancel(ctx, 100*time.Millisecond, true, func(ctx context.Context) (bool, error) {
		left, err := n.Sandbox.SandboxV1alpha1().Sandboxes(n.namespace).List(ctx, metav1.ListOptions{})
		return err == nil && len(left.Items) == 0, err
	})
}
