package plugin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/explain"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
)

func (p *plugin) whyCommand() *cobra.Command {
	var format string
	cmd := &cobra.Command{
		Use: "why CLAIM|SESSION", Short: "Explain what a claim or an agent session waits for or why it failed, and what to do",
		Args: arguments(1, 1), ValidArgsFunction: p.complete(p.claimAndSessionNames),
		RunE: p.connected(func(cmd *cobra.Command, args []string) error {
			claim, session, err := p.claimOrSession(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			explanation, err := p.explanation(cmd.Context(), claim, session)
			if err != nil {
				fmt.Fprintln(p.ErrOut, "Warning: some facts are left out:", err)
			}
			text, err := render(explanation, format)
			if err == nil {
				fmt.Fprintln(p.Out, strings.TrimSpace(escaped(string(text))))
			}
			return err
		}),
	}
	cmd.Flags().StringVarP(&format, "output", "o", "", "Output format: json or yaml. The default is text")
	return cmd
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

// facts gathers what can be read about a claim. The error says what could not: a person may have the right to see claims, and little else.
func (p *plugin) facts(ctx context.Context, claim *v1alpha1.SandboxClaim) (explain.Facts, error) {
	f, ofPod := p.podFacts(ctx, claim)
	var ofClass error
	if f.Class == nil {
		f.Class, ofClass = p.classFor(ctx, claim)
	} else if claim.Status.Phase == v1alpha1.PhasePending && claim.Spec.Enrolment == nil {
		current, _ := p.classFor(ctx, claim) // The explanation is complete without it.
		f.ClassChanged = current != nil && !equality.Semantic.DeepEqual(current, f.Class)
	}
	if claim.Spec.Enrolment != nil {
		return f, errors.Join(ofPod, ofClass)
	}
	runtime := &omniav1alpha1.AgentRuntime{}
	ofRuntime := p.get(ctx, claim.RuntimeName(), runtime)
	if ofRuntime == nil && lifecycle.WaitsForPlace(claim) {
		f.Siblings, ofRuntime = p.claims(ctx, client.MatchingFields{"spec.agentRuntimeRef.name": runtime.Name})
	}
	if ofRuntime == nil {
		f.Runtime = runtime
	}
	return f, errors.Join(ofPod, ofClass, client.IgnoreNotFound(ofRuntime))
}

// podFacts gathers a claim's Sandbox, and the Events of its pod.
func (p *plugin) podFacts(ctx context.Context, claim *v1alpha1.SandboxClaim) (explain.Facts, error) {
	f := explain.Facts{Claim: claim, Now: p.clock.Now()}
	s, err := p.sandboxOf(ctx, claim, claim.Status.SandboxName)
	if s == nil {
		return f, err
	}
	f.Sandbox, f.Class = s, &s.Spec.Class
	f.Events, err = p.podEvents(ctx, s)
	return f, err
}

func (p *plugin) podEvents(ctx context.Context, s *v1alpha1.Sandbox) ([]corev1.Event, error) {
	var events corev1.EventList
	err := p.objects.List(ctx, &events, client.InNamespace(p.namespace), client.MatchingFields{"involvedObject.name": s.Status.PodName})
	return events.Items, err
}

// classFor returns the copy of its class that a new Sandbox of the claim would get; nil if there is no such class.
func (p *plugin) classFor(ctx context.Context, claim *v1alpha1.SandboxClaim) (*v1alpha1.SandboxClassSpec, error) {
	ref := claim.Spec.ClassRef
	object, spec := emptyClass(ref)
	if err := p.get(ctx, ref.Name, object); err != nil {
		return nil, client.IgnoreNotFound(err)
	}
	return lifecycle.WithSettings(spec, lifecycle.SettingsOf(&claim.Spec)), nil
}
