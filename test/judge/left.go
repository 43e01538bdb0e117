package judge

import (
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// Left says what is left without its claim, each as its kind and name: the Sandbox of a claim that has ended, and in the host cluster the
// objects of a Sandbox that does not exist.
func (e *Events) Left(ctx context.Context, kube kubernetes.Interface) ([]string, error) {
	claims, _ := e.Now()
	live, present := sets.New[types.UID](), sets.New[types.UID]()
	for _, c := range claims {
		if c.Live() {
			live.Insert(c.UID)
		}
	}
	var left []string
	for name, s := range e.Sandboxes() {
		present.Insert(s.UID)
		if !live.Has(claimOf(s).UID) && !e.mayStayFree(s) {
			left = append(left, "Sandbox "+name)
		}
	}
	only := metav1.ListOptions{LabelSelector: v1alpha1.LabelSandboxUID}
	pods, err := kube.CoreV1().Pods(e.Namespace).List(ctx, only)
	if err != nil {
		return nil, fmt.Errorf("listing pods: %w", err)
	}
	services, err := kube.CoreV1().Services(e.Namespace).List(ctx, only)
	if err != nil {
		return nil, fmt.Errorf("listing Services: %w", err)
	}
	slices, err := kube.DiscoveryV1().EndpointSlices(e.Namespace).List(ctx, only)
	if err != nil {
		return nil, fmt.Errorf("listing EndpointSlices: %w", err)
	}
	policies, err := kube.NetworkingV1().NetworkPolicies(e.Namespace).List(ctx, only)
	if err != nil {
		return nil, fmt.Errorf("listing NetworkPolicies: %w", err)
	}
	left = append(left, orphans("Pod", pointers(pods.Items), present)...)
	left = append(left, orphans("Service", pointers(services.Items), present)...)
	left = append(left, orphans("EndpointSlice", pointers(slices.Items), present)...)
	return append(left, orphans("NetworkPolicy", pointers(policies.Items), present)...), nil
}

// orphans are those of the objects whose Sandbox is none of these.
func orphans[O metav1.Object](kind string, objects []O, sandboxes sets.Set[types.UID]) []string {
	var out []string
	for _, object := range objects {
		if !sandboxes.Has(types.UID(object.GetLabels()[v1alpha1.LabelSandboxUID])) {
			out = append(out, kind+" "+object.GetName())
		}
	}
	return out
}

func pointers[T any](items []T) []*T {
	out := make([]*T, len(items))
	for i := range items {
		out[i] = &items[i]
	}
	return out
}
