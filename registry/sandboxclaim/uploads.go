package sandboxclaim

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/registry/rest"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/apis/units"
	"github.com/altairalabs/omnia-sandboxes/pkg/callertoken"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/registry/access"
	"github.com/altairalabs/omnia-sandboxes/registry/refusal"
)

// Uploads is what UploadREST needs to reach the snapshot store.
type Uploads struct {
	Limits lifecycle.SnapshotLimits
	Store  func(context.Context) (snapshotapi.Client, error)
}

// UploadREST serves sandboxbuilds/-/proxy/RUNTIME/HASH, the files of COPY steps. The subresource has this name because
// kube-apiserver ends a request for any other after a minute.
type UploadREST struct {
	snapshotActions
	Uploads
	grants *grants
}

var _ rest.Connecter = &UploadREST{}

func (*UploadREST) New() runtime.Object { return &sandbox.SandboxProxyOptions{} }

func (r *UploadREST) NewConnectOptions() (runtime.Object, bool, string) { return r.New(), true, "path" }

func (*UploadREST) ConnectMethods() []string { return []string{http.MethodGet, http.MethodPut} }

// Connect checks the caller, and returns the handler.
func (r *UploadREST) Connect(ctx context.Context, _ string, options runtime.Object, responder rest.Responder) (http.Handler, error) {
	runtimeName, hash, _ := strings.Cut(strings.TrimPrefix(options.(*sandbox.SandboxProxyOptions).Path, "/"), "/")
	if runtimeName == "" || !validation.IsFilesHash(hash) {
		return nil, apierrors.NewBadRequest("write the path as sandboxbuilds/-/proxy/RUNTIME/HASH, with 64 hexadecimal digits as HASH")
	}
	if grant := access.CallerOf(ctx).Grant; grant != nil && grant.Files != hash {
		return nil, errBeyondGrant
	}
	owner, err := r.authorizeBuilds(ctx, runtimeName)
	if err != nil {
		return nil, err
	}
	return http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		answer := snapshotapi.Upload{Present: true}
		var err error
		if request.Method == http.MethodPut {
			err = r.receive(ctx, owner, hash, request)
		} else {
			answer, err = r.describe(ctx, owner, hash)
		}
		if err != nil {
			responder.Error(err)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(answer) // the caller has gone
	}), nil
}

func (r *UploadREST) describe(ctx context.Context, owner *omniav1alpha1.AgentRuntime, hash string) (snapshotapi.Upload, error) {
	present, err := r.isPresent(ctx, owner.UID, hash)
	answer := snapshotapi.Upload{Present: present}
	if credential := access.CallerOf(ctx).Credential; credential != "" {
		grant := callertoken.UploadGrant(owner.Namespace, owner.Name, hash, r.claims.clock.Now())
		answer.Token = grant.Token(r.grants.seal(), callertoken.Holder{Credential: credential})
	}
	return answer, err
}

// isPresent reports whether a runtime has an upload that lasts long enough for a new build.
func (r *UploadREST) isPresent(ctx context.Context, runtimeUID types.UID, hash string) (bool, error) {
	snapshots, err := r.snapshots.OfRuntime(ctx, runtimeUID)
	upload := lifecycle.FindUpload(snapshots, hash)
	return upload != nil && r.claims.clock.Since(upload.Spec.RequestedAt.Time) < lifecycle.BuildRetention, err
}

// receive creates the object before the store gets a byte, so that its finalizer removes whatever is stored.
func (r *UploadREST) receive(ctx context.Context, owner *omniav1alpha1.AgentRuntime, hash string, request *http.Request) error {
	limit, tooLarge, err := r.limit(ctx)
	if err != nil {
		return err
	}
	if request.ContentLength > limit || limit < 1 {
		return tooLarge
	}
	store, err := r.Store(ctx)
	if err != nil {
		return refusal.New(v1alpha1.StatusReasonSnapshotsUnavailable, "", "%v", err)
	}
	upload := lifecycle.NewUpload(owner.Namespace, v1alpha1.SnapshotIDPrefix+strings.ToLower(rand.Text()), v1alpha1.SandboxSnapshotSpec{
		AgentRuntimeRef: v1alpha1.AgentRuntimeReference{Name: owner.Name}, AgentRuntimeUID: owner.UID, Files: hash,
		RequestedAt: metav1.MicroTime{Time: r.claims.clock.Now().Truncate(time.Microsecond)}, // as it is stored
	}, r.Limits)
	upload.OwnerReferences = ownedBy(owner)
	if err := r.snapshots.Add(ctx, upload, &metav1.CreateOptions{}); err != nil {
		return err
	}
	archive, err := store.Upload(ctx, snapshotapi.Take{
		Key: snapshotapi.Key{Namespace: upload.Namespace, UID: string(upload.UID)}, MaxBytes: limit,
		TimeoutSeconds: int64(r.Limits.Timeout / time.Second),
	}, request.Body)
	if err == nil {
		err = r.commit(ctx, upload, archive)
	}
	if err != nil {
		_ = r.snapshots.Remove(context.WithoutCancel(ctx), upload, nil) // otherwise it expires
	}
	return explainUpload(err, tooLarge)
}

func (r *UploadREST) commit(ctx context.Context, upload *v1alpha1.SandboxSnapshot, archive snapshotapi.Archive) error {
	// Others may have finished meanwhile, also with the same files.
	present, err := r.isPresent(ctx, upload.Spec.AgentRuntimeUID, upload.Spec.Files)
	if err != nil {
		return err
	}
	if present {
		return r.snapshots.Remove(ctx, upload, nil)
	}
	limit, tooLarge, err := r.limit(ctx)
	if err != nil {
		return err
	}
	if archive.Bytes > limit {
		return tooLarge
	}
	upload.Status.Phase = v1alpha1.SnapshotReady
	upload.Status.Reason = v1alpha1.ReasonStored
	upload.Status.Bytes = archive.Bytes
	upload.Status.Hash = archive.SHA256
	return r.snapshots.Replace(ctx, upload)
}

// limit returns how large an upload may be now, and the refusal of a larger one.
func (r *UploadREST) limit(ctx context.Context) (_ int64, tooLarge, err error) {
	used, err := r.snapshots.Bytes(ctx)
	largest := min(snapshotapi.MaxUpload, r.Limits.MaxBytes)
	if left := r.Limits.NamespaceBytes - used; left < largest {
		return left, apierrors.NewRequestEntityTooLargeError(fmt.Sprintf("the snapshots and uploads of a namespace may "+
			"take %s (the server's --snapshot-namespace-size), and %s are left: delete snapshots, or copy fewer files",
			units.FormatSize(r.Limits.NamespaceBytes), units.FormatSize(max(left, 0)))), err
	}
	return largest, apierrors.NewRequestEntityTooLargeError(fmt.Sprintf("the files of a build may take %s: list those "+
		"that it does not need in .dockerignore, or download them with RUN", units.FormatSize(largest))), err
}

func explainUpload(err, tooLarge error) error {
	switch snapshotapi.CauseOf(err) {
	case "":
		return err
	case snapshotapi.TooLarge:
		return tooLarge
	case snapshotapi.RefusedByPod:
		return apierrors.NewBadRequest("the body is empty: send a tar archive")
	case snapshotapi.Busy:
		return apierrors.NewTooManyRequests(err.Error(), retryAfterSeconds)
	default:
		return refusal.New(v1alpha1.StatusReasonSnapshotsUnavailable, "", "the files were not stored: %v", err)
	}
}
