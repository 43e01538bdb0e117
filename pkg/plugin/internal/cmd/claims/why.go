package claims

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"sigs.k8s.io/yaml"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/explain"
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
		Use:   "why CLAIM|SESSION",
		Short: "Explain what a claim or an agent session waits for, or why it failed or ended, and what to do",
		Long: `Explain what a claim or an agent session waits for, or why it failed or ended, and what to do.

Give the name of a claim or of an agent session, or the ID of a claim's session. A claim that has ended can also be
named by its UID. It is explained from its Event, which Kubernetes usually keeps for an hour.`,
		Args:              cli.Arguments(1, 1),
		ValidArgsFunction: f.Complete(lookup.ClaimAndSessionNames),
		RunE:              f.Connected(&o.cluster, o.run),
	}
	cmd.Flags().StringVarP(&o.format, "output", "o", "", "Output format: json or yaml. The default is text")
	return cmd
}

func (o *whyOptions) run(cmd *cobra.Command, args []string) error {
	explanation, err := o.find(cmd.Context(), args[0])
	if err != nil {
		return err
	}
	text, err := render(explanation, o.format)
	if err == nil {
		fmt.Fprintln(o.Out, strings.TrimSpace(terminal.Escape(string(text))))
	}
	return err
}

// find explains what has this name. It turns to Events only if it is certain that no such object exists, because a new
// claim can have the name and the session of one that has ended.
func (o *whyOptions) find(ctx context.Context, name string) (explain.Explanation, error) {
	claim, session, notFound := lookup.ClaimOrSession(ctx, o.cluster, name)
	if notFound == nil {
		return o.explain(ctx, claim, session), nil
	}
	if session == nil { // or the name can only be that of an agent session
		claim, err := lookup.ClaimOrOnlyOfSession(ctx, o.cluster, name)
		if err == nil {
			return o.explain(ctx, claim, nil), nil
		}
		if !errors.Is(err, lookup.ErrNoClaim) {
			return explain.Explanation{}, err
		}
	} else if !apierrors.IsNotFound(notFound) {
		return explain.Explanation{}, notFound
	}
	explanation, found, err := facts.OfEnded(ctx, o.cluster, name)
	if !found {
		return explanation, errors.Join(notFound, err)
	}
	return explanation, nil
}

// explain is explanation, and warns about what it leaves out.
func (o *whyOptions) explain(ctx context.Context, claim *v1alpha1.SandboxClaim,
	session *v1alpha1.AgentSession) explain.Explanation {
	explanation, err := o.explanation(ctx, claim, session)
	if err != nil {
		fmt.Fprintln(o.ErrOut, "Warning: some facts are left out:", err)
	}
	return explanation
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
