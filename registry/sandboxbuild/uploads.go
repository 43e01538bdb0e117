package sandboxbuild

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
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
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/buildrules"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/snapshotrules"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/renewals"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxsnapshot"
)

const (
	// accessInterval is how often the caller of a running upload is checked. With renewals.MaxReviewAge, it stays
	// below ten seconds.
	accessInterval = 4 * time.Second
	// commitTime is how long an unfinished upload outlasts its order. Its expiry frees what a lost replica has reserved.
	commitTime = time.Minute
)

var errUploadRevoked = apierrors.NewForbidden(sandbox.Resource("sandboxbuilds"), "",
	errors.New("your access ended during the upload: ask for a new key or permission"))

// Uploads is what UploadREST needs from the rest of the server.
type Uploads struct {
	Limits snapshotrules.SnapshotLimits
	Store  func(context.Context) (snapshotapi.Client, error)
	// Revoked reports whether the credential of a request has been revoked since the request began. It may be nil.
	Revoked func(context.Context) (bool, error)
}

// UploadREST serves sandboxbuilds/-/proxy/RUNTIME/HASH, the files of COPY steps. The subresource has this name because
// kube-apiserver ends a request for any other after a minute.
type UploadREST struct {
	restutil.Subresource[sandbox.SandboxProxyOptions]
	actions
	Uploads
	grants    *sandboxclaim.Grants
	snapshots *sandboxsnapshot.Snapshots // an upload is stored as a snapshot
}

func NewUploadREST(shared sandboxclaim.Shared, store *Builds, files *sandboxsnapshot.Snapshots, cfg Uploads) *UploadREST {
	return &UploadREST{actions: newActions(shared, store), Uploads: cfg, grants: shared.Grants, snapshots: files}
}

var _ rest.Connecter = &UploadREST{}

func (r *UploadREST) NewConnectOptions() (runtime.Object, bool, string) { return r.New(), true, "path" }

func (*UploadREST) ConnectMethods() []string { return []string{http.MethodGet, http.MethodPut} }

// Connect checks the caller, and returns the handler.
func (r *UploadREST) Connect(ctx context.Context, _ string, options runtime.Object, responder rest.Responder) (http.Handler, error) {
	runtimeName, hash, _ := strings.Cut(strings.TrimPrefix(options.(*sandbox.SandboxProxyOptions).Path, "/"), "/")
	if runtimeName == "" || !validation.IsFilesHash(hash) {
		return nil, apierrors.NewBadRequest("write the path as sandboxbuilds/-/proxy/RUNTIME/HASH, with 64 hexadecimal digits as HASH")
	}
	if grant := access.CallerOf(ctx).Grant; grant != nil && grant.Files != hash {
		return nil, callers.ErrBeyondGrant
	}
	owner, err := r.authorizeBuilds(ctx, runtimeName)
	if err != nil {
		return nil, err
	}
	return http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		answer := sandboxclient.Upload{Present: true}
		var err error
		if request.Method == http.MethodPut {
			err = r.receiveWhileAllowed(w, request.WithContext(ctx), owner, hash)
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

func (r *UploadREST) describe(ctx context.Context, owner *omniav1alpha1.AgentRuntime, hash string) (sandboxclient.Upload, error) {
	present, err := r.isPresent(ctx, owner.UID, hash)
	answer := sandboxclient.Upload{Present: present}
	if credential := access.CallerOf(ctx).Credential; credential != "" {
		grant := callertoken.UploadGrant(owner.Namespace, owner.Name, hash, r.claims.Clock.Now())
		answer.Token = grant.Token(r.grants.Seal(), callertoken.Holder{Credential: credential})
	}
	return answer, err
}

// isPresent reports whether a runtime has an upload that lasts long enough for a new build.
func (r *UploadREST) isPresent(ctx context.Context, runtimeUID types.UID, hash string) (bool, error) {
	snapshots, err := r.snapshots.OfRuntime(ctx, runtimeUID)
	upload := buildrules.FindUpload(snapshots, hash)
	return upload != nil && r.claims.Clock.Since(upload.Spec.RequestedAt.Time) < buildrules.BuildRetention, err
}

// receiveWhileAllowed ends an upload whose caller loses access.
func (r *UploadREST) receiveWhileAllowed(w http.ResponseWriter, request *http.Request,
	owner *omniav1alpha1.AgentRuntime, hash string) error {
	ctx, cancel := context.WithCancel(request.Context())
	defer cancel()
	lost := make(chan error, 1)
	go func() {
		err := r.watchAccess(ctx, owner)
		if err != nil {
			cancel()
			_ = http.NewResponseController(w).SetReadDeadline(time.Now()) // no context interrupts a read of the body
		}
		lost <- err
	}()
	err := r.receive(ctx, owner, hash, request)
	cancel()
	return cmp.Or(<-lost, err)
}

// watchAccess returns why the caller may no longer upload, or nil once ctx has ended.
func (r *UploadREST) watchAccess(ctx context.Context, owner *omniav1alpha1.AgentRuntime) error {
	for verified := r.claims.Clock.Now(); r.claims.Clock.Since(verified) < renewals.OutageGrace; {
		if await.Timer(ctx, r.claims.Clock.After(accessInterval)) != nil {
			return nil //nolint:nilerr // The upload has ended.
		}
		switch err := r.checkAccess(ctx, owner); {
		case err == nil:
			verified = r.claims.Clock.Now()
		case apierrors.IsForbidden(err), apierrors.IsNotFound(err):
			return errUploadRevoked
		}
	}
	return apierrors.NewServiceUnavailable("your access could not be verified during the upload: try again")
}

func (r *UploadREST) checkAccess(ctx context.Context, owner *omniav1alpha1.AgentRuntime) error {
	if r.Revoked != nil {
		revoked, err := r.Revoked(ctx)
		if err != nil {
			return apierrors.NewInternalError(err) // a review that the server was refused says nothing about the caller
		}
		if revoked {
			return errUploadRevoked
		}
	}
	if _, err := r.claims.Callers.Authorize(ctx, owner.Namespace, owner.Name); err != nil {
		return err
	}
	review := access.Review{Authorizer: r.claims.Callers.Authorizer, Resource: sandbox.Resource("sandboxbuilds")}
	return review.Require(ctx, "update", sandbox.Resource("sandboxbuilds/proxy"), v1alpha1.AnyClaim, "you may not upload")
}

// receive creates the object before the store gets a byte, so that its finalizer removes whatever is stored.
func (r *UploadREST) receive(ctx context.Context, owner *omniav1alpha1.AgentRuntime, hash string, request *http.Request) error {
	upload := buildrules.NewUpload(owner.Namespace, v1alpha1.SnapshotIDPrefix+strings.ToLower(rand.Text()), v1alpha1.SandboxSnapshotSpec{
		AgentRuntimeRef: v1alpha1.AgentRuntimeReference{Name: owner.Name}, AgentRuntimeUID: owner.UID, Files: hash,
		RequestedAt: metav1.MicroTime{Time: r.claims.Clock.Now().Truncate(time.Microsecond)}, // as it is stored
	}, r.Limits)
	upload.OwnerReferences = callers.OwnedBy(owner)
	keptUntil := upload.Status.ExpiresAt
	upload.Status.ExpiresAt = &metav1.Time{Time: upload.Spec.RequestedAt.Add(r.Limits.Timeout + commitTime)}
	body := &reservation{
		ctx: ctx, body: request.Body, snapshots: r.snapshots, claims: r.claims, limits: r.Limits, upload: upload,
	}
	if err := body.check(max(request.ContentLength, 1)); err != nil {
		return err
	}
	store, err := r.Store(ctx)
	if err != nil {
		return refusal.New(v1alpha1.StatusReasonSnapshotsUnavailable, "", "%v", err)
	}
	if err := r.snapshots.Add(ctx, upload, &metav1.CreateOptions{}); err != nil {
		return err
	}
	archive, err := store.Upload(ctx, snapshotapi.Take{
		Key: snapshotapi.Key{Namespace: upload.Namespace, UID: string(upload.UID)}, MaxBytes: body.maxBytes(),
		TimeoutSeconds: int64(r.Limits.Timeout / time.Second),
	}, body)
	err = cmp.Or(body.stop(), err)
	present := false
	if err == nil { // Another upload of the same files may have finished meanwhile.
		present, err = r.isPresent(ctx, owner.UID, hash)
	}
	if err != nil || present {
		r.discard(context.WithoutCancel(ctx), upload, archive)
		return explainUpload(err)
	}
	upload.Status = v1alpha1.SandboxSnapshotStatus{
		Phase: v1alpha1.SnapshotReady, Reason: v1alpha1.ReasonStored, Bytes: archive.Bytes, Hash: archive.SHA256,
		ExpiresAt: keptUntil,
	}
	return r.snapshots.Replace(ctx, upload)
}

// discard deletes an upload. That takes a while, so it first frees what the store does not hold. If either write fails,
// the upload expires.
func (r *UploadREST) discard(ctx context.Context, upload *v1alpha1.SandboxSnapshot, stored snapshotapi.Archive) {
	upload.Status.Bytes = stored.Bytes
	_ = r.snapshots.Replace(ctx, upload)
	_ = r.snapshots.Remove(ctx, upload, nil)
}

func explainUpload(err error) error {
	switch snapshotapi.CauseOf(err) {
	case "":
		return err
	case snapshotapi.TimedOut:
		return refusal.New(v1alpha1.StatusReasonSnapshotsUnavailable, "",
			"%v: copy fewer files, or raise the server's --snapshot-timeout", err)
	case snapshotapi.RefusedByPod:
		return apierrors.NewBadRequest("the body is empty: send a tar archive")
	case snapshotapi.Busy:
		return apierrors.NewTooManyRequests(err.Error(), sandboxclaim.RetryAfterSeconds)
	default:
		return refusal.New(v1alpha1.StatusReasonSnapshotsUnavailable, "", "the files were not stored: %v", err)
	}
}
