package scenario

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

const codeTurns, codeWarmUp = 300, 20

// e2b measures E2B's unmodified SDKs.
func (n installed) e2b(ctx context.Context) (_ report.Section, err error) {
	section := report.Section{ID: "e2b", Title: "E2B's SDKs",
		About: "The pool is full before each turn. The floor of a create is a first command through MCP, sent by the same Node process. " +
			"Both include the start of bash, which for the SDK is a login shell."}
	node, err := n.InstallE2BClients(ctx)
	if err != nil {
		return section, err
	}
	create := exec.CommandContext(ctx, n.plugin, "key", "create", "--namespace="+n.namespace, "--gateway=http://"+n.gateway+":8080")
	create.Env = append(os.Environ(), "KUBECONFIG="+n.Info.Kubeconfig())
	exports, err := create.Output()
	if err != nil {
		return section, fmt.Errorf("creating a key: %w", err)
	}
	sdk, err := n.startProgram(ctx, strings.Fields(strings.ReplaceAll(string(exports), "export ", "")), node, "test/e2b/bench.js")
	if err != nil {
		return section, err
	}
	defer func() { err = errors.Join(err, sdk.close()) }()
	first, err := n.firstByE2B(ctx, sdk)
	if err != nil {
		return section, err
	}
	if err := sdk.do("interpreter"); err != nil {
		return section, err
	}
	const what, floor = `runCode("1+1")`, `commands.run("true")`
	times, err := measure.InTurns(ctx, codeWarmUp, n.turns(codeTurns), sdk.timed(what, "code"), sdk.timed(floor, "command"))
	if err != nil {
		return section, err
	}
	section.Rows = append(first, beside(what, times[0], floor, times[1], targets{p50: report.AtMost(1)})...)
	return section, nil
}

func (n installed) firstByE2B(ctx context.Context, sdk *program) ([]report.Row, error) {
	free := n.initPool()
	whenFull := func(name string, begin, end func(session string) error) measure.Path {
		return measure.Path{Name: name, Take: func(ctx context.Context, turn int) (time.Duration, error) {
			if err := errors.Join(free.settle(ctx, poolSize, 0), pause(ctx, time.Second)); err != nil {
				return 0, err
			}
			session, began := numbered("mcp", turn), time.Now()
			err := begin(session)
			return time.Since(began), errors.Join(err, end(session))
		}}
	}
	const what, floor = "create and a first command", "the same through MCP"
	times, err := measure.InTurns(ctx, poolWarmUp, n.turns(poolTurns),
		whenFull(what, func(string) error { return sdk.do("first") }, func(string) error { return sdk.do("kill") }),
		whenFull(floor, func(session string) error { return sdk.do("mcp", n.url(n.runtime, session, initSandbox)) },
			func(session string) error { return n.forget(ctx, session) }))
	if err != nil {
		return nil, err
	}
	return beside(what, times[0], floor, times[1], targets{p50: report.AtMost(2)}), nil
}
