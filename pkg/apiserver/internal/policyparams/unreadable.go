package policyparams

import (
	"context"
	"errors"
	"fmt"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/admission"
)

// The plugins read a policy's parameter before they evaluate its matchConditions. So an error from that read would also deny the requests that
// the conditions exclude. Instead, the policy gets a placeholder, and one more condition that fails with the placeholder's message. Kubernetes
// then does the rest: a policy is skipped if any other condition is false, and otherwise its failurePolicy and validationActions decide.

const (
	messageField  = "sandboxOmniaUnreadable"
	isPlaceholder = "(params != null && has(params." + messageField + "))"
	// failOnPlaceholder looks the message up in an empty map, since CEL has no function that raises an error.
	failOnPlaceholder = "!" + isPlaceholder + " || {}[params." + messageField + "]"
	// celPrefix is what the plugins put before the message.
	celPrefix = "expression '" + failOnPlaceholder + "' resulted in error: no such key: "
)

// placeholder stands for a parameter that the server may not read. namespace is empty for a cluster-scoped one.
func placeholder(resource schema.GroupResource, namespace, account string) runtime.Object {
	role, kind, where := "omnia-sandboxes:read-"+resource.String(), "clusterrole", ""
	if namespace != "" {
		kind, where = "role", " -n "+namespace
	}
	message := fmt.Sprintf("the sandbox server may not read %[1]s, which this policy has as its parameter. "+
		"Exclude the group sandbox.omnia from the policy, or bind the role %[2]s: "+
		"kubectl create %[3]s %[2]s%[4]s --verb=get,list,watch --resource=%[1]s && "+
		"kubectl create %[3]sbinding %[2]s%[4]s --%[3]s=%[2]s --serviceaccount=%[5]s", resource, role, kind, where, account)
	return &unstructured.Unstructured{Object: map[string]any{"apiVersion": "v1", "kind": "Placeholder", messageField: message}}
}

// guardPolicy is the transform of the informers of policies.
func guardPolicy(object any) (any, error) {
	switch policy := object.(type) {
	case *admissionregistrationv1.ValidatingAdmissionPolicy:
		if policy.Spec.ParamKind != nil {
			policy.Spec.MatchConditions = guarded(policy.Spec.MatchConditions)
		}
	case *admissionregistrationv1.MutatingAdmissionPolicy:
		if policy.Spec.ParamKind != nil {
			policy.Spec.MatchConditions = guarded(policy.Spec.MatchConditions)
		}
	}
	return object, nil
}

// guarded adds the condition that fails on a placeholder. It keeps the other conditions from drawing conclusions from one.
func guarded(conditions []admissionregistrationv1.MatchCondition) []admissionregistrationv1.MatchCondition {
	guard := admissionregistrationv1.MatchCondition{Name: "sandbox.omnia/readable-params", Expression: failOnPlaceholder}
	if len(conditions) > 0 && conditions[0] == guard { // an informer may transform an object twice
		return conditions
	}
	out := []admissionregistrationv1.MatchCondition{guard}
	for _, condition := range conditions {
		if strings.Contains(condition.Expression, "params") || strings.Contains(condition.Expression, "variables") {
			condition.Expression = isPlaceholder + " || (" + condition.Expression + "\n)" // it may end in a comment
		}
		out = append(out, condition)
	}
	return out
}

// Chain is a chain of admission plugins.
type Chain interface {
	admission.MutationInterface
	admission.ValidationInterface
}

// WithPlainMessages removes the added condition's expression from the refusals of a chain.
func WithPlainMessages(chain Chain) Chain { return plainMessages{chain} }

type plainMessages struct{ Chain }

func (p plainMessages) Admit(ctx context.Context, a admission.Attributes, o admission.ObjectInterfaces) error {
	return plain(p.Chain.Admit(ctx, a, o))
}

func (p plainMessages) Validate(ctx context.Context, a admission.Attributes, o admission.ObjectInterfaces) error {
	return plain(p.Chain.Validate(ctx, a, o))
}

func plain(err error) error {
	refusal, ok := errors.AsType[*apierrors.StatusError](err)
	if !ok || !strings.Contains(refusal.ErrStatus.Message, celPrefix) {
		return err
	}
	status := &refusal.ErrStatus
	status.Message = strings.ReplaceAll(status.Message, celPrefix, "")
	if status.Details != nil {
		for i := range status.Details.Causes {
			status.Details.Causes[i].Message = strings.ReplaceAll(status.Details.Causes[i].Message, celPrefix, "")
		}
	}
	return err
}
