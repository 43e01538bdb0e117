package doctor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apiregistrationv1 "k8s.io/kube-aggregator/pkg/apis/apiregistration/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

const (
	systemNamespace = "sandbox-system"
	serverName      = "sandbox-apiserver"
	gatewayName     = "sandbox-gateway"
	apiServiceName  = "v1alpha1." + v1alpha1.GroupName
	labelName       = "app.kubernetes.io/name"
)

func inSystem(name string) client.ObjectKey {
	return client.ObjectKey{Namespace: systemNamespace, Name: name}
}

// findInstallation counts half an installation as one, so that the missing half is reported.
func (d *doctor) findInstallation(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, d.Timeout)
	defer cancel()
	embedded, replicated := &appsv1.StatefulSet{}, &appsv1.Deployment{}
	for workload, template := range map[client.Object]*corev1.PodTemplateSpec{embedded: &embedded.Spec.Template, replicated: &replicated.Spec.Template} {
		switch err := d.Objects.Get(ctx, inSystem(serverName), workload); {
		case err == nil:
			d.server = template
		case !apierrors.IsNotFound(err):
			return err
		}
	}
	err := d.Objects.Get(ctx, client.ObjectKey{Name: apiServiceName}, &apiregistrationv1.APIService{})
	d.report.Installed = d.server != nil || err == nil
	return client.IgnoreNotFound(err)
}

// serverFlag returns the values that the installed server has for a flag.
func (d *doctor) serverFlag(name string) []string {
	if d.server == nil {
		return nil
	}
	return flagValues(&d.server.Spec, name)
}

// flagValues reads --flag=value and --flag value. A flag without a value has an empty one.
func flagValues(pod *corev1.PodSpec, name string) []string {
	var values []string
	args := pod.Containers[0].Args
	for i, arg := range args {
		flag, value, joined := strings.Cut(arg, "=")
		if flag != name {
			continue
		}
		if !joined && i+1 < len(args) && !strings.HasPrefix(args[i+1], "-") {
			value = args[i+1]
		}
		values = append(values, value)
	}
	return values
}

func (d *doctor) serverPods(ctx context.Context) (Check, error) {
	if d.server == nil {
		return failed("the APIService exists, but there is no server in "+systemNamespace,
			"Install the release again, or delete APIService "+apiServiceName+"."), nil
	}
	_, check, err := d.awaitPods(ctx, serverName)
	return check, err
}

// awaitPods waits until all pods of the server, the gateway or the snapshot store are ready, and returns one of them.
func (d *doctor) awaitPods(ctx context.Context, app string) (ready *corev1.Pod, _ Check, _ error) {
	check, err := d.await(ctx, func() (Check, bool, error) {
		var list corev1.PodList
		var events corev1.EventList
		err := cmp.Or(d.Objects.List(ctx, &list, client.InNamespace(systemNamespace), client.MatchingLabels{labelName: app}),
			d.Objects.List(ctx, &events, client.InNamespace(systemNamespace)))
		pods := slices.DeleteFunc(list.Items, func(pod corev1.Pod) bool { return pod.DeletionTimestamp != nil || podstate.Ended(&pod) })
		if failure := pullFailure(pods); failure.Result == Failed {
			return d.blame(checkImages, failure), true, err
		}
		if len(pods) > 0 {
			ready = &pods[0]
		}
		return judgePods(app, pods, events.Items), false, err
	})
	return ready, check, err
}

func judgePods(app string, pods []corev1.Pod, events []corev1.Event) Check {
	warning := func(wanted func(corev1.Event) bool) string {
		return lifecycle.LastWarning(slices.DeleteFunc(slices.Clone(events), func(e corev1.Event) bool {
			return !strings.Contains(e.InvolvedObject.Name, app) || !wanted(e)
		}))
	}
	if len(pods) == 0 {
		if why := warning(func(e corev1.Event) bool { return e.Reason == "FailedCreate" }); why != "" {
			return refusal(why)
		}
		return failed(app+" has no pod", "Scale it up: kubectl get statefulsets,deployments -n "+systemNamespace)
	}
	for _, pod := range pods {
		if hostobjects.PodReady(&pod) {
			continue
		}
		ofVolume := warning(func(e corev1.Event) bool { return e.InvolvedObject.Kind == "PersistentVolumeClaim" })
		seen := podstate.Observe(&pod)
		if pod.Spec.NodeName == "" && (ofVolume != "" || strings.Contains(seen.Unschedulable, "unbound")) {
			return failed(fmt.Sprintf("pod %s waits for its volume: %s", pod.Name, cmp.Or(ofVolume, seen.Unschedulable)),
				"Give the cluster a default StorageClass that works, or install again with the chart's storage.className.")
		}
		ofPod := warning(func(e corev1.Event) bool { return e.InvolvedObject.UID == pod.UID })
		return failed(fmt.Sprintf("pod %s is not ready: %s", pod.Name, cmp.Or(seen.Unschedulable, lastWords(&pod), seen.WaitingMessage, ofPod, "it is starting")),
			fmt.Sprintf("Fix this cause. For more: kubectl describe pod -n %s %s, and kubectl logs", systemNamespace, pod.Name))
	}
	return passed("pods ready: %d", len(pods))
}

// lastWords returns the last line that a container printed before it failed.
func lastWords(pod *corev1.Pod) string {
	for _, status := range pod.Status.ContainerStatuses {
		if exit := cmp.Or(status.State.Terminated, status.LastTerminationState.Terminated); exit != nil {
			text := strings.TrimSpace(exit.Message)
			return cmp.Or(text[strings.LastIndex(text, "\n")+1:], exit.Reason)
		}
	}
	return ""
}

// pullFailure returns a failed check if one of the pods cannot get an image, and otherwise the zero value.
func pullFailure(pods []corev1.Pod) Check {
	for _, pod := range pods {
		seen := podstate.Observe(&pod)
		if slices.Contains([]string{"ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName"}, seen.WaitingReason) {
			return failed(fmt.Sprintf("pod %s: %s", pod.Name, seen.WaitingMessage),
				"Check the image name in the chart's images value. "+
					"For a private registry, set imagePullSecrets and create that Secret in "+systemNamespace+". "+
					"A node may wait five minutes before it pulls again.")
		}
	}
	return Check{}
}

func (d *doctor) apiService(ctx context.Context) (Check, error) {
	return d.await(ctx, func() (Check, bool, error) {
		service := &apiregistrationv1.APIService{}
		err := d.Objects.Get(ctx, client.ObjectKey{Name: apiServiceName}, service)
		if apierrors.IsNotFound(err) {
			return failed("there is no APIService "+apiServiceName, "Install the release again."), true, nil
		}
		check := judgeAPIService(service)
		if check.Result == Passed { // discovery follows a moment later
			if err := d.Objects.List(ctx, &v1alpha1.ClusterSandboxClassList{}, client.Limit(1)); err != nil {
				return failed(err.Error(), "See kubectl describe apiservice "+apiServiceName), false, ctx.Err()
			}
		}
		return check, false, err
	})
}

func judgeAPIService(service *apiregistrationv1.APIService) Check {
	for _, condition := range service.Status.Conditions {
		switch message := condition.Reason + ": " + condition.Message; {
		case condition.Type != apiregistrationv1.Available:
		case condition.Status == apiregistrationv1.ConditionTrue:
			return passed("%s is available", apiServiceName)
		case condition.Reason == "FailedDiscoveryCheck":
			return failed(message, "Let the control plane reach the server's port. Behind a firewall, set the chart's securePort=10250. "+
				"If it cannot reach pods at all, set hostNetwork=true.")
		default:
			return failed(message, "The Service "+serverName+" does not route to the server: install the release again.")
		}
	}
	return failed("kube-apiserver has not checked the APIService yet", "Run doctor again.")
}
