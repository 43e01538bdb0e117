package claims

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"sigs.k8s.io/yaml"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/explain"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/facts"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

type whyOptions struct {
	genericiooptions.IOStreams
	cluster *cluster.Client

	format string
}

// NewWhyCommand returns the why command.
func NewWhyCommand(f *cli.Factory) *cobra.Command {
	o := &whyOptions{IOStreams: f.Streams}
	cmd := &cobra.Command{
		Use:               "why CLAIM|SESSION",
		Short:             "Explain what a claim or an agent session waits for or why it failed, and what to do",
		Args:              cli.Arguments(1, 1),
		ValidArgsFunction: f.Complete(lookup.ClaimAndSessionNames),
		RunE:              f.Connected(&o.cluster, o.run),
	}
	cmd.Flags().StringVarP(&o.format, "output", "o", "", "Output format: json or yaml. The default is text")
	return cmd
}

func (o *whyOptions) run(cmd *cobra.Command, args []string) error {
	claim, session, err := lookup.ClaimOrSession(cmd.Context(), o.cluster, args[0])
	if err != nil {
		return err
	}
	explanation, err := o.explanation(cmd.Context(), claim, session)
	if err != nil {
		fmt.Fprintln(o.ErrOut, "Warning: some facts are left out:", err)
	}
	text, err := render(explanation, o.format)
	if err == nil {
		fmt.Fprintln(o.Out, strings.TrimSpace(terminal.Escape(string(text))))
	}
	return err
}

// explanation explains the session if there is one, and else the claim. The error says which facts could not be read.
func (o *whyOptions) explanation(ctx context.Context, claim *v1alpha1.SandboxClaim,
	session *v1alpha1.AgentSession) (explain.Explanation, error) {
	if session == nil {
		f, err := facts.OfClaim(ctx, o.cluster, claim)
		return explain.Claim(f), err
	}
	f, err := facts.OfSession(ctx, o.cluster, session)
	return explain.Session(f), err
}

func render(e explain.Explanation, format string) ([]byte, error) {
	switch format {
	case "json":
		return json.MarshalIndent(e, "", "    ")
	case "yaml":
		return yaml.Marshal(e)
	case "":
		text := []byte(e.Summary + "\n\n")
		for _, detail := range e.Details {
			text = fmt.Appendf(text, "  %-11s%s\n", detail.Topic+":", detail.Text)
		}
		return fmt.Append(text, "\n", e.Advice), nil
	}
	return nil, fmt.Errorf("there is no output format %q: choose json or yaml", format)
}
