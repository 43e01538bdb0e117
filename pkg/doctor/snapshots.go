package doctor

import (
	"cmp"
	"context"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotapi"
)

// snapshots checks the store if a class needs it. It takes no snapshot.
func (d *doctor) snapshots(ctx context.Context) (Check, error) {
	class, err := d.classWithSnapshots(ctx)
	if err != nil || class == "" {
		return passed("no class asks for them"), err
	}
	store := inSystem(snapshotapi.StoreName)
	err = cmp.Or(d.Objects.Get(ctx, store, &appsv1.Deployment{}), d.Objects.Get(ctx, store, &corev1.Service{}))
	if apierrors.IsNotFound(err) {
		return failed(fmt.Sprintf("%s has snapshots, but the store is not installed: %v", class, err),
			"Apply the manifests of the server's own release. With the chart, set snapshots.enabled."), nil
	}
	if err != nil {
		return Check{}, err
	}
	_, check, err := d.awaitPods(ctx, snapshotapi.StoreName)
	if check.Result == Passed {
		check.Message = "the store's " + check.Message
	}
	return check, err
}

// classWithSnapshots describes one class that has snapshots; empty if there is none.
func (d *doctor) classWithSnapshots(ctx context.Context) (string, error) {
	var own v1alpha1.SandboxClassList
	var shared v1alpha1.ClusterSandboxClassList
	if err := cmp.Or(d.Objects.List(ctx, &own), d.Objects.List(ctx, &shared)); err != nil {
		return "", err
	}
	for _, class := range own.Items {
		if class.Spec.Snapshots {
			return fmt.Sprintf("SandboxClass %s in namespace %s", class.Name, class.Namespace), nil
		}
	}
	for _, class := range shared.Items {
		if class.Spec.Snapshots {
			return "ClusterSandboxClass " + class.Name, nil
		}
	}
	return "", nil
}
