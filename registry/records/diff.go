package records

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/diff"
	"github.com/altairalabs/omnia-sandboxes/pkg/diff/handover"
	"github.com/altairalabs/omnia-sandboxes/pkg/files/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/pkg/keys"
	"github.com/altairalabs/omnia-sandboxes/registry/access"
)

const (
	// diffWait is how long one call waits for a diff. Beyond a minute kube-apiserver would end it.
	diffWait = v1alpha1.MaxWaitSeconds * time.Second
	// podInterval is how often it looks for the pod's offer, because no watch reports a line in a log.
	podInterval = 250 * time.Millisecond
)

var errNoOfferYet = errors.New("its pod is still starting, or comparing files")

// DiffREST serves projectversions/{name}/diff, which streams a preview's diff from its workspace pod. The server stores none of it.
type DiffREST struct {
	versions   *Versions
	authorizer authorizer.Authorizer
	// fetch makes one attempt to get a version's diff.
	fetch func(context.Context, *sandbox.ProjectVersion) (io.ReadCloser, error)
}

// Diff returns the subresource diff.
func (v *Versions) Diff(authorizer authorizer.Authorizer, pods corev1client.PodsGetter, ring func() keys.Ring) *DiffREST {
	return &DiffREST{v, authorizer, func(ctx context.Context, version *sandbox.ProjectVersion) (io.ReadCloser, error) {
		return fetchDiff(ctx, pods.Pods(version.Namespace), ring(), version)
	}}
}

var _ rest.Connecter = &DiffREST{}

func (*DiffREST) New() runtime.Object { return &sandbox.ProjectVersion{} }

func (*DiffREST) Destroy() {} // the main resource destroys the store

func (*DiffREST) NewConnectOptions() (runtime.Object, bool, string) { return nil, false, "" }

func (*DiffREST) ConnectMethods() []string { return []string{http.MethodGet} }

// Connect checks the caller, and returns the handler that waits for the diff and streams it.
func (r *DiffREST) Connect(ctx context.Context, name string, _ runtime.Object, responder rest.Responder) (http.Handler, error) {
	version, err := r.versions.get(ctx, name)
	if err != nil {
		return nil, err
	}
	if err := r.authorize(ctx, version); err != nil {
		return nil, err
	}
	if !version.Spec.Diff {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("ProjectVersion %s has no diff: request a preview with spec.diff", name))
	}
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if err := r.serve(ctx, w, version); err != nil {
			responder.Error(err)
		}
	}), nil
}

// authorize admits the user who requested the preview, as long as that user may still request it.
func (r *DiffREST) authorize(ctx context.Context, version *sandbox.ProjectVersion) error {
	caller, ok := request.UserFrom(ctx)
	if !ok || caller.GetName() != version.Spec.Caller {
		return apierrors.NewForbidden(r.versions.DefaultQualifiedResource, version.Name,
			errors.New("a diff is only for the user who requested the preview: request your own"))
	}
	needed, source := "sandboxclaims/sync", claimOf(version).Name
	if of := version.Spec.Of; of != nil {
		needed, source = "projectversions/retry", of.Name
		if string(version.Spec.Cause) == string(v1alpha1.CauseUndo) {
			needed = "projectversions/undo"
		}
	}
	review := access.Review{Authorizer: r.authorizer, Resource: r.versions.DefaultQualifiedResource, Name: version.Name}
	return review.Require(ctx, "create", sandbox.Resource(needed), source,
		fmt.Sprintf("this diff needs the verb create on %s: ask for the ClusterRole omnia-sandboxes:operator", needed))
}

func (r *DiffREST) serve(ctx context.Context, w http.ResponseWriter, version *sandbox.ProjectVersion) error {
	if !r.versions.waiting.Take(version.Namespace) {
		return apierrors.NewTooManyRequests("too many calls are waiting for promotions: try again", 1)
	}
	defer r.versions.waiting.Return(version.Namespace)
	stream, err := r.await(ctx, version)
	if err != nil {
		return err
	}
	defer func() { _ = stream.Close() }()
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	_, _ = io.Copy(w, io.LimitReader(stream, diff.MaxEncoded)) // The caller notices JSON that is cut off.
	return nil
}

// await returns the diff as soon as the version's pod offers it.
func (r *DiffREST) await(ctx context.Context, version *sandbox.ProjectVersion) (io.ReadCloser, error) {
	v, began := r.versions, r.versions.clock.Now()
	started := func(v *sandbox.ProjectVersion) bool { return v.Status.Phase != sandbox.PromotionWaiting }
	version = watchUntil(ctx, v.REST, v.waits, version, diffWait, started)
	obstacle := errors.New(version.Status.Message)
	for version.Status.Phase == sandbox.PromotionRunning && v.clock.Since(began) < diffWait {
		stream, err := r.fetch(ctx, version)
		if err == nil {
			return stream, nil
		}
		obstacle = err
		select {
		case <-v.clock.After(podInterval):
		case <-v.closing:
			return nil, apierrors.NewTooManyRequests("the server is shutting down: try again", 1)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		if version, err = v.get(ctx, version.Name); err != nil {
			return nil, err
		}
	}
	if version.Status.EndedAt != nil {
		return nil, apierrors.NewResourceExpired(fmt.Sprintf("preview %s has ended, and its diff with it: request another", version.Name))
	}
	return nil, apierrors.NewTooManyRequests(fmt.Sprintf("the diff is not ready (%v): try again", obstacle), 1)
}

// fetchDiff connects to the pod that works on a version, once that has logged its key.
func fetchDiff(ctx context.Context, pods corev1client.PodInterface, ring keys.Ring, version *sandbox.ProjectVersion) (io.ReadCloser, error) {
	pod, err := pods.Get(ctx, hostobjects.WorkspacePodName(task.CommandPromote), metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	if !slices.Contains(hostobjects.WorksFor(pod), version.UID) || pod.Status.Phase != corev1.PodRunning || pod.Status.PodIP == "" {
		return nil, errNoOfferYet
	}
	log, err := pods.GetLogs(pod.Name, hostobjects.WorkspaceLog(pod)).Timeout(diffWait).MaxRetries(0).DoRaw(ctx)
	if err != nil {
		return nil, fmt.Errorf("reading the log of pod %s: %w", pod.Name, err)
	}
	details, err := task.DetailsIn(log)
	if err != nil || details.DiffKey == "" {
		return nil, errNoOfferYet
	}
	address := net.JoinHostPort(pod.Status.PodIP, strconv.Itoa(handover.Port))
	return handover.Fetch(ctx, address, ring.Oldest().DiffCertificate(string(version.UID)), details.DiffKey)
}
