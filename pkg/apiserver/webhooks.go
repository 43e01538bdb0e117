package apiserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/client-go/informers"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver/internal/policyparams"
)

// ignoreWebhooks hides the webhooks with these names from the admission plugins. It must be called before the informers start.
func ignoreWebhooks(factory informers.SharedInformerFactory, names []string) error {
	if len(names) == 0 {
		return nil
	}
	drop := func(object any) (any, error) {
		switch config := object.(type) {
		case *admissionregistrationv1.ValidatingWebhookConfiguration:
			config.Webhooks = slices.DeleteFunc(config.Webhooks, func(hook admissionregistrationv1.ValidatingWebhook) bool { return slices.Contains(names, hook.Name) })
		case *admissionregistrationv1.MutatingWebhookConfiguration:
			config.Webhooks = slices.DeleteFunc(config.Webhooks, func(hook admissionregistrationv1.MutatingWebhook) bool { return slices.Contains(names, hook.Name) })
		}
		return object, nil
	}
	group := factory.Admissionregistration().V1()
	return errors.Join(group.ValidatingWebhookConfigurations().Informer().SetTransform(drop), group.MutatingWebhookConfigurations().Informer().SetTransform(drop))
}

// webhookAdvice adds the way out to the error for a webhook that cannot be called. People expect kube-apiserver to be the caller, and it may well reach it.
type webhookAdvice struct{ policyparams.Chain }

func (w webhookAdvice) Admit(ctx context.Context, a admission.Attributes, o admission.ObjectInterfaces) error {
	return withWebhookAdvice(w.Chain.Admit(ctx, a, o))
}

func (w webhookAdvice) Validate(ctx context.Context, a admission.Attributes, o admission.ObjectInterfaces) error {
	return withWebhookAdvice(w.Chain.Validate(ctx, a, o))
}

// failedWebhook finds the webhook's name. The plugins keep only the text of their error.
var failedWebhook = regexp.MustCompile(`^Internal error occurred: failed calling webhook "([^"]+)"`)

func withWebhookAdvice(err error) error {
	failure, ok := errors.AsType[*apierrors.StatusError](err)
	if !ok {
		return err
	}
	if name := failedWebhook.FindStringSubmatch(failure.ErrStatus.Message); name != nil {
		failure.ErrStatus.Message += fmt.Sprintf(". The sandbox server calls webhooks from its own pod: make this one reachable from there, "+
			"exclude the group sandbox.omnia from its rules, or start the server with --ignore-webhook=%s", name[1])
		details := cmp.Or(failure.ErrStatus.Details, &metav1.StatusDetails{})
		cause := metav1.StatusCause{Type: v1alpha1.StatusCauseWebhookFailed, Message: name[1]}
		details.Causes = append(details.Causes, cause)
		failure.ErrStatus.Details = details
	}
	return err
}
