package projectversion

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
	"k8s.io/apiserver/pkg/endpoints/request"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/workspacepod"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/handover"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/recordstore"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

// podInterval is how often a call looks whether the pod listens, because no watch reports a line in a log.
const podInterval = 100 * time.Millisecond

var errNoOfferYet = errors.New("its pod is still starting, or comparing files")

// podConn is a connection to a workspace pod.
type podConn interface {
	net.Conn
	CloseWrite() error
}

// relay connects the caller who requested a version to its workspace pod. The server stores nothing that passes.
type relay struct {
	restutil.Subresource[sandbox.ProjectVersion]
	versions *Versions
	// dial makes one attempt to connect.
	dial func(context.Context, *sandbox.ProjectVersion) (podConn, error)
}

// Relays returns the subresources diff and proxy.
func (v *Versions) Relays(pods corev1client.PodsGetter, ring func() keys.Ring) (*DiffREST, *TransferREST) {
	r := relay{versions: v, dial: func(ctx context.Context, version *sandbox.ProjectVersion) (podConn, error) {
		return dialPod(ctx, pods.Pods(version.Namespace), ring(), version)
	}}
	return &DiffREST{r}, &TransferREST{r}
}

func (relay) NewConnectOptions() (runtime.Object, bool, string) { return nil, false, "" }

// requested reads a version that the caller has requested.
func (r relay) requested(ctx context.Context, name string) (*sandbox.ProjectVersion, error) {
	version, err := r.versions.get(ctx, name)
	if err != nil {
		return nil, err
	}
	if caller, ok := request.UserFrom(ctx); !ok || caller.GetName() != version.Spec.Caller {
		return nil, apierrors.NewForbidden(r.versions.DefaultQualifiedResource, name,
			errors.New("a diff or a transfer is only for the user who requested it: request your own"))
	}
	return version, nil
}

// withPod calls use as soon as the version's pod accepts a connection.
func (r relay) withPod(ctx context.Context, version *sandbox.ProjectVersion, longest time.Duration,
	use func(podConn)) error {
	if !r.versions.waits.Waiting.Take(version.Namespace) {
		return apierrors.NewTooManyRequests("too many calls are waiting for promotions: try again", 1)
	}
	defer r.versions.waits.Waiting.Return(version.Namespace)
	pod, err := r.await(ctx, version, longest)
	if err != nil {
		return err
	}
	defer func() { _ = pod.Close() }()
	use(pod)
	return nil
}

func (r relay) await(ctx context.Context, version *sandbox.ProjectVersion, longest time.Duration) (podConn, error) {
	v, began := r.versions, r.versions.waits.Clock.Now()
	started := func(v *sandbox.ProjectVersion) bool { return v.Status.Phase != sandbox.PromotionWaiting }
	version = recordstore.WatchUntil(ctx, v.REST, v.waits, version, longest, started)
	obstacle := errors.New(version.Status.Message)
	for version.Status.Phase == sandbox.PromotionRunning && v.waits.Clock.Since(began) < longest {
		pod, err := r.dial(ctx, version)
		if err == nil {
			return pod, nil
		}
		obstacle = err
		select {
		case <-v.waits.Clock.After(podInterval):
		case <-v.waits.Closing:
			return nil, apierrors.NewTooManyRequests("the server is shutting down: try again", 1)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		if version, err = v.get(ctx, version.Name); err != nil {
			return nil, err
		}
	}
	if version.Status.EndedAt != nil {
		return nil, apierrors.NewResourceExpired(fmt.Sprintf("%s has ended, and its pod with it: request another",
			version.Name))
	}
	return nil, apierrors.NewTooManyRequests(fmt.Sprintf("%s is not ready (%v): try again", version.Name, obstacle), 1)
}

// dialPod connects to the pod that works on a version, once that has logged its key.
func dialPod(ctx context.Context, pods corev1client.PodInterface, ring keys.Ring,
	version *sandbox.ProjectVersion) (podConn, error) {
	pod, err := pods.Get(ctx, workspacepod.Name(task.CommandPromote), metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	if !slices.Contains(workspacepod.WorksFor(pod), version.UID) || pod.Status.Phase != corev1.PodRunning ||
		pod.Status.PodIP == "" {
		return nil, errNoOfferYet
	}
	log, err := pods.GetLogs(pod.Name, workspacepod.Log(pod)).Timeout(diffWait).MaxRetries(0).DoRaw(ctx)
	if err != nil {
		return nil, fmt.Errorf("reading the log of pod %s: %w", pod.Name, err)
	}
	details, err := task.DetailsIn(log)
	if err != nil || details.DiffKey == "" {
		return nil, errNoOfferYet
	}
	address := net.JoinHostPort(pod.Status.PodIP, strconv.Itoa(handover.Port))
	return handover.Dial(ctx, address, ring.Oldest().DiffCertificate(string(version.UID)), details.DiffKey)
}

// stream copies the pod's answer to the caller, who notices if it is cut off.
func stream(w http.ResponseWriter, contentType string, from io.Reader) {
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("X-Content-Type-Options", "nosniff")
	_, _ = io.Copy(w, from)
}
