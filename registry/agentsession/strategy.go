// Package agentsession is the registry of AgentSessions. It has each judged in its create, and records activity and results. It refuses to give a
// session its turn in a queue, or to end one that runs: controller/agentsessions does.
package agentsession

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

type strategy struct {
	rest.DeclarativeValidation // checks the +k8s tags of v1alpha1, besides Validate and ValidateUpdate
	restutil.WithStatus
}

// PrepareForCreate sets the finalizer, and the annotations by which an export is recognized. The status is that of
// judge, which can fail as this cannot.
func (strategy) PrepareForCreate(_ context.Context, obj runtime.Object) {
	s := obj.(*sandbox.AgentSession)
	metav1.SetMetaDataAnnotation(&s.ObjectMeta, v1alpha1.AnnotationCreatedAs, s.Name)
	if v1alpha1.ReadyCondition(s.Status.Conditions).Reason != v1alpha1.ReasonRestored {
		metav1.SetMetaDataAnnotation(&s.ObjectMeta, v1alpha1.AnnotationOriginalUID, string(s.UID))
	}
	addFinalizer(s)
}

func addFinalizer(s *sandbox.AgentSession) {
	if !slices.Contains(s.Finalizers, v1alpha1.FinalizerSession) {
		s.Finalizers = append(s.Finalizers, v1alpha1.FinalizerSession)
	}
}

func (strategy) Validate(_ context.Context, obj runtime.Object) field.ErrorList {
	return validation.ValidateAgentSession(obj.(*sandbox.AgentSession))
}

// WarningsOnCreate has kubectl print why a session was refused, or runs otherwise than was asked.
func (strategy) WarningsOnCreate(_ context.Context, obj runtime.Object) []string {
	return warningsOf(obj.(*sandbox.AgentSession))
}

func warningsOf(s *sandbox.AgentSession) (warnings []string) {
	ready := v1alpha1.ReadyCondition(s.Status.Conditions)
	for _, c := range s.Status.Conditions {
		if c.Type == v1alpha1.ConditionStalled { // it repeats Ready
			continue
		}
		if c == ready && c.Reason != v1alpha1.ReasonAccepted && c.Reason != v1alpha1.ReasonCreating || c != ready && s.Status.Outcome == nil {
			warnings = append(warnings, c.Reason+": "+strings.Join(strings.Fields(c.Message), " ")) // a warning with a line break would be dropped
		}
	}
	return warnings
}

// PrepareForUpdate keeps what the server has set, which kubectl replace would drop.
func (strategy) PrepareForUpdate(ctx context.Context, obj, old runtime.Object) {
	s, before := obj.(*sandbox.AgentSession), old.(*sandbox.AgentSession)
	if s.Status, s.Spec.User = before.Status, cmp.Or(s.Spec.User, before.Spec.User); s.Spec.Suspend != before.Spec.Suspend {
		s.Generation++
	}
	if before.DeletionTimestamp == nil || owesUsage(before) && !access.IsByServer(ctx) {
		addFinalizer(s)
	}
	for _, key := range []string{v1alpha1.AnnotationCreatedAs, v1alpha1.AnnotationOriginalUID} {
		if value, marked := before.Annotations[key]; marked {
			metav1.SetMetaDataAnnotation(&s.ObjectMeta, key, value)
		}
	}
}

// owesUsage says whether a session may have run for a time that is not reported yet. Whoever could remove its finalizer then would run for free.
func owesUsage(s *sandbox.AgentSession) bool {
	outcome := versioned(s).Status.Outcome
	return s.Status.ReadyAt != nil && outcome == nil || outcome != nil && outcome.UsageReport == v1alpha1.UsagePending
}

// ValidateUpdate lets the server pass. Otherwise metadata at their limit would keep it from setting spec.suspend.
func (strategy) ValidateUpdate(ctx context.Context, obj, old runtime.Object) field.ErrorList {
	if access.IsByServer(ctx) {
		return nil
	}
	return validation.ValidateAgentSessionUpdate(obj.(*sandbox.AgentSession), old.(*sandbox.AgentSession))
}

// WarningsOnUpdate tells whoever suspends or resumes a session that has ended.
func (strategy) WarningsOnUpdate(_ context.Context, obj, old runtime.Object) []string {
	if s := versioned(obj); s.Ended() && s.Spec.Suspend != old.(*sandbox.AgentSession).Spec.Suspend {
		return []string{agentsession.EndedMessage(s)}
	}
	return nil
}

// beginStatusUpdate refuses all others, because tokens are minted from the status.
func beginStatusUpdate(ctx context.Context, obj, _ runtime.Object, _ *metav1.UpdateOptions) (genericregistry.FinishFunc, error) {
	if !access.IsByServer(ctx) {
		return nil, apierrors.NewForbidden(resource, obj.(*sandbox.AgentSession).Name, errors.New(
			"only the server can write a session's status: use the subresources activity and result"))
	}
	return func(context.Context, bool) {}, nil
}

// selectable returns the fields for selectors, besides the name and the namespace.
func selectable(s *sandbox.AgentSession) fields.Set {
	return fields.Set{
		"spec.agentRef.name":    s.Spec.AgentRef.Name,
		"status.principal.user": ptr.Deref(s.Status.Principal, sandbox.Principal{}).User,
		"status.phase":          string(s.Status.Phase),
	}
}

// versioned converts a session for internal/decision/agentsession. The two share their memory.
func versioned(obj runtime.Object) *v1alpha1.AgentSession {
	return restutil.Convert(obj.(*sandbox.AgentSession), v1alpha1.Convert_sandbox_AgentSession_To_v1alpha1_AgentSession)
}
