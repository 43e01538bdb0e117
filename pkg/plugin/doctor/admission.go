package doctor

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/version"
)

const (
	webhookFailure = "failed calling webhook"
	webhookRemedy  = "Repair the webhook, or exclude the group sandbox.omnia from its rules. " +
		"If only the control plane can reach it, add its name to the chart's ignoredWebhooks."
)

// quotesAdmission reports whether a message is about a write that admission has refused. A webhook or a policy chooses the status itself.
func quotesAdmission(message string) bool {
	marks := []string{webhookFailure, "admission webhook", "AdmissionPolicy", "is forbidden: "}
	return slices.ContainsFunc(marks, func(mark string) bool { return strings.Contains(message, mark) })
}

// refusalOf is refusal for one of doctor's own requests.
func refusalOf(err error) Check {
	if apierrors.HasStatusCause(err, v1alpha1.StatusCauseWebhookFailed) {
		return failed(err.Error(), webhookRemedy)
	}
	return refusal(err.Error())
}

func refusal(message string) Check {
	switch {
	case strings.Contains(message, "--ignore-webhook"): // a condition has no cause
		return failed(message, webhookRemedy)
	case strings.Contains(message, webhookFailure):
		return failed(message, "Repair the webhook, or delete its configuration if it is left over.")
	}
	return failed(message, "Satisfy this rule, or exempt the namespace "+systemNamespace+" and objects with the label "+v1alpha1.LabelSandboxUID+" from it. "+
		"The chart's allPods.labels and allPods.annotations apply to every pod. For doctor's own pods, use --image, --pod-labels and --namespace-labels.")
}

// admissionBeforehand sends a sandbox's pod as a dry run.
func (d *doctor) admissionBeforehand(ctx context.Context) (Check, error) {
	unreachable, err := d.unreachableWebhooks(ctx)
	if err != nil {
		return Check{}, err
	}
	image := cmp.Or(d.Image, "sandbox.omnia/sandbox-tools:"+version.ImageTag) // a policy on registries sees the init container too
	sandbox := &v1alpha1.Sandbox{
		ObjectMeta: metav1.ObjectMeta{Namespace: d.Namespace, Name: ownName, UID: ownName},
		Spec:       v1alpha1.SandboxSpec{AgentRuntimeRef: &v1alpha1.AgentRuntimeReference{Name: ownName}, Class: d.class(image), ToolsImage: image},
	}
	pod := sandboxpod.Pod(sandbox, sandboxpod.PodName(ownName, 0))
	hostobjects.Platform{Labels: d.PodLabels}.Adapt(&pod.ObjectMeta, &pod.Spec)
	if len(d.PodLabels) > 0 {
		d.report.Values["allPods"] = fields{"labels": d.PodLabels}
	}
	err = d.Objects.Create(ctx, pod, client.DryRunAll)
	check := passed("namespace %s admits a sandbox's pod in a dry run", d.Namespace)
	if len(unreachable) > 0 {
		check.Warning = unreachableText(unreachable) + ". The values below make the server skip them for its own kinds."
	}
	return check, err
}

// admissionAfterwards runs only if no earlier check has met a refusal. Doctor does not write every kind, so a webhook may still be in the way of some.
func (d *doctor) admissionAfterwards(ctx context.Context) (Check, error) {
	unreachable, err := d.unreachableWebhooks(ctx)
	check := passed("no policy or webhook has refused a sandbox")
	if len(unreachable) > 0 {
		check.Warning = unreachableText(unreachable) + ". If one of them fails a request, add it to the chart's ignoredWebhooks."
	}
	return check, err
}

func unreachableText(names []string) string {
	return fmt.Sprintf("The server's pod cannot reach these webhooks, which listen on the control plane's localhost: %s", strings.Join(names, ", "))
}

// unreachableWebhooks returns those that would fail requests for our kinds, and notes the chart value for them.
func (d *doctor) unreachableWebhooks(ctx context.Context) ([]string, error) {
	var validating admissionv1.ValidatingWebhookConfigurationList
	var mutating admissionv1.MutatingWebhookConfigurationList
	if err := cmp.Or(d.Objects.List(ctx, &validating), d.Objects.List(ctx, &mutating)); err != nil {
		return nil, err
	}
	var names []string
	ignored := d.serverFlag("--ignore-webhook")
	consider := func(name string, at admissionv1.WebhookClientConfig, policy *admissionv1.FailurePolicyType, rules []admissionv1.RuleWithOperations) {
		failsClosed := ptr.Deref(policy, admissionv1.Fail) == admissionv1.Fail
		if failsClosed && onLocalhost(at) && slices.ContainsFunc(rules, coversOurKinds) && !slices.Contains(ignored, name) {
			names = append(names, name)
		}
	}
	for _, config := range validating.Items {
		for _, hook := range config.Webhooks {
			consider(hook.Name, hook.ClientConfig, hook.FailurePolicy, hook.Rules)
		}
	}
	for _, config := range mutating.Items {
		for _, hook := range config.Webhooks {
			consider(hook.Name, hook.ClientConfig, hook.FailurePolicy, hook.Rules)
		}
	}
	if len(names) > 0 {
		d.report.Values["ignoredWebhooks"] = slices.Concat(ignored, names)
	}
	return names, nil
}

func onLocalhost(at admissionv1.WebhookClientConfig) bool {
	address, err := url.Parse(ptr.Deref(at.URL, ""))
	return err == nil && (address.Hostname() == "localhost" || net.ParseIP(address.Hostname()).IsLoopback())
}

func coversOurKinds(rule admissionv1.RuleWithOperations) bool {
	anyResource := slices.Contains(rule.Resources, "*") || slices.Contains(rule.Resources, "*/*")
	return slices.Contains(rule.APIGroups, v1alpha1.GroupName) || slices.Contains(rule.APIGroups, "*") && anyResource
}
