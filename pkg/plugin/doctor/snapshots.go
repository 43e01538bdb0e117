package doctor

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

const (
	storeStatusPort = "8081"
	bucketRemedy    = "Check the bucket's endpoint, permissions and free space. " +
		"The store checks again within a minute. " +
		"For the cause: kubectl logs -n " + systemNamespace + " -l " + labelName + "=" + snapshotapi.StoreName
)

// asksForSnapshots reports whether a class depends on snapshots, and does not just have them by default.
func asksForSnapshots(class v1alpha1.SandboxClassSpec) bool {
	return ptr.Deref(class.Snapshots, class.SuspendIdle && !lifecycle.HasWorkspace(&class))
}

// snapshots checks the store if it is installed, or a class needs it. It takes no snapshot.
func (d *doctor) snapshots(ctx context.Context) (Check, error) {
	class, err := d.classWith(ctx, asksForSnapshots)
	if err != nil {
		return Check{}, err
	}
	store := inSystem(snapshotapi.StoreName)
	err = cmp.Or(d.Objects.Get(ctx, store, &appsv1.Deployment{}), d.Objects.Get(ctx, store, &corev1.Service{}))
	if apierrors.IsNotFound(err) && class == "" {
		return passed("the store is not installed, and no class asks for them"), nil
	}
	if apierrors.IsNotFound(err) {
		return failed(fmt.Sprintf("%s has snapshots, but the store is not installed: %v", class, err),
			"Apply the manifests of the server's own release. With the chart, set snapshots.enabled."), nil
	}
	if err != nil {
		return Check{}, err
	}
	pod, check, err := d.awaitPods(ctx, snapshotapi.StoreName)
	if err != nil || check.Result != Passed {
		return check, err
	}
	check.Message = "the store's " + check.Message
	if len(flagValues(&pod.Spec, "--s3-bucket")) == 0 {
		return check, nil
	}
	// A store stays ready while its bucket refuses writes, so that it can restore and delete.
	switch problem, err := d.bucketProblem(ctx, pod); {
	case err != nil:
		check.Warning = fmt.Sprintf("Pod %s did not report whether its bucket accepts writes: %v", pod.Name, err)
	case problem != "":
		return failed("no snapshot can be taken: "+problem, bucketRemedy), nil
	default:
		check.Message += ", and its bucket accepts writes"
	}
	return check, nil
}

// bucketProblem returns why a store's pod cannot write to its bucket, or "" if it can. It forwards a port, because
// firewalls often block the API server's proxy.
func (d *doctor) bucketProblem(ctx context.Context, pod *corev1.Pod) (string, error) {
	status, err := openTunnel(ctx, d.REST, pod, storeStatusPort, "")
	if err != nil {
		return "", err
	}
	defer status.close()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, status.url+snapshotapi.BucketPath, nil)
	if err != nil {
		return "", err
	}
	response, err := status.client.Do(request)
	if err != nil {
		return "", err
	}
	defer func() { _ = response.Body.Close() }()
	switch response.StatusCode {
	case http.StatusOK:
		return "", nil
	case http.StatusServiceUnavailable:
		text, err := io.ReadAll(io.LimitReader(response.Body, 1024))
		return cmp.Or(strings.TrimSpace(string(text)), response.Status), err
	}
	return "", fmt.Errorf("it returned %s", response.Status)
}

// classWith describes one class that has a feature; empty if there is none.
func (d *doctor) classWith(ctx context.Context, feature func(v1alpha1.SandboxClassSpec) bool) (string, error) {
	var own v1alpha1.SandboxClassList
	var shared v1alpha1.ClusterSandboxClassList
	if err := cmp.Or(d.Objects.List(ctx, &own), d.Objects.List(ctx, &shared)); err != nil {
		return "", err
	}
	for _, class := range own.Items {
		if feature(class.Spec) {
			return fmt.Sprintf("SandboxClass %s in namespace %s", class.Name, class.Namespace), nil
		}
	}
	for _, class := range shared.Items {
		if feature(class.Spec.SandboxClassSpec) {
			return "ClusterSandboxClass " + class.Name, nil
		}
	}
	return "", nil
}
