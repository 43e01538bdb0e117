// Package facts reads from the cluster what package explain needs to know about a claim or an agent session.
package facts

import (
	"context"
	"errors"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"sigs.k8s.io/controller-runtime/pkg/client"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/explain"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
)

// OfClaim gathers what can be read about a claim. The error says what could not: a person may have the right to see
// claims, and little else.
func OfClaim(ctx context.Context, c *cluster.Client, claim *v1alpha1.SandboxClaim) (explain.Facts, error) {
	f, podErr := OfPod(ctx, c, claim)
	var classErr error
	if f.Class == nil {
		f.Class, classErr = classFor(ctx, c, claim)
	} else if claim.Status.Phase == v1alpha1.PhasePending && claim.Spec.Enrolment == nil {
		current, _ := classFor(ctx, c, claim) // The explanation is complete without it.
		f.ClassChanged = current != nil && !equality.Semantic.DeepEqual(current, f.Class)
	}
	if claim.Spec.Enrolment != nil {
		return f, errors.Join(podErr, classErr)
	}
	if podErr == nil && f.Class != nil && f.Class.Reuse {
		f.Discards, podErr = discards(ctx, c, claim.RuntimeName())
	}
	runtime := &omniav1alpha1.AgentRuntime{}
	runtimeErr := c.Get(ctx, claim.RuntimeName(), runtime)
	if runtimeErr == nil && lifecycle.WaitsForCapacity(claim) {
		f.Siblings, runtimeErr = lookup.Claims(ctx, c, client.MatchingFields{"spec.agentRuntimeRef.name": runtime.Name})
	}
	if runtimeErr == nil {
		f.Runtime = runtime
	}
	return f, errors.Join(podErr, classErr, client.IgnoreNotFound(runtimeErr))
}

// OfPod gathers a claim's Sandbox, and the Events of its pod.
func OfPod(ctx context.Context, c *cluster.Client, claim *v1alpha1.SandboxClaim) (explain.Facts, error) {
	f := explain.Facts{Claim: claim, Now: c.Clock.Now()}
	s, err := lookup.SandboxOf(ctx, c, claim, claim.Status.SandboxName)
	if s == nil {
		return f, err
	}
	f.Sandbox, f.Class = s, &s.Spec.Class
	f.Events, err = podEvents(ctx, c, s)
	return f, err
}

// OfSession gathers an AgentSession's Sandbox, and the Events of its pod.
func OfSession(ctx context.Context, c *cluster.Client, session *v1alpha1.AgentSession) (explain.SessionFacts, error) {
	s, err := lookup.SandboxOf(ctx, c, session, session.Status.SandboxName)
	f := explain.SessionFacts{Session: session, Sandbox: s, Now: c.Clock.Now()}
	if s != nil {
		f.Events, err = podEvents(ctx, c, s)
	}
	return f, err
}

func podEvents(ctx context.Context, c *cluster.Client, s *v1alpha1.Sandbox) ([]corev1.Event, error) {
	var events corev1.EventList
	err := c.Objects.List(ctx, &events, client.InNamespace(c.Namespace),
		client.MatchingFields{"involvedObject.name": s.Status.PodName})
	return lifecycle.EventsOfUse(s, events.Items), err
}

// discards returns the Events about a runtime's pods that were not reused.
func discards(ctx context.Context, c *cluster.Client, runtime string) ([]corev1.Event, error) {
	var events corev1.EventList
	err := c.Objects.List(ctx, &events, client.InNamespace(c.Namespace),
		client.MatchingFields{"involvedObject.name": runtime, "reason": reuse.EventDiscarded})
	return events.Items, err
}

// classFor returns the copy of its class that a new Sandbox of the claim would get; nil if there is no such class.
func classFor(ctx context.Context, c *cluster.Client,
	claim *v1alpha1.SandboxClaim) (*v1alpha1.SandboxClassSpec, error) {
	ref := claim.Spec.ClassRef
	object, spec := lookup.EmptyClass(ref)
	if err := c.Get(ctx, ref.Name, object); err != nil {
		return nil, client.IgnoreNotFound(err)
	}
	return sandboxspec.WithSettings(spec, lifecycle.CurrentSettings(claim)), nil
}
