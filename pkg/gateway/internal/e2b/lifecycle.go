package e2b

import (
	"cmp"
	"context"
	"net/http"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/version"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/edge"
)

// explicitMemory is the first version of the Python and JavaScript SDKs that asks for a pause with memory only if the
// program does.
var explicitMemory = version.MajorMinor(2, 51)

// checkMemory refuses a pause that is to keep processes. Older SDKs ask for that in every request, so there it says nothing about the program.
func (x exchange) checkMemory(asked bool) error {
	sdk, _ := version.ParseGeneric(x.r.Header.Get("package_version"))
	if !asked || sdk == nil || sdk.LessThan(explicitMemory) {
		return nil
	}
	return refuse(http.StatusBadRequest, "a pause keeps files, and cannot keep memory or processes: leave the mode out, or use 'filesystem'")
}

// find returns the sandbox that the URL names. That of another runtime does not exist.
func (x exchange) find() (*v1alpha1.SandboxInfo, error) {
	id := x.r.PathValue("id")
	if uid, ok := callertoken.UIDOf(id); ok {
		page, err := x.runtime.Search(x.r.Context(), v1alpha1.SandboxSearchSpec{UID: uid})
		if err != nil {
			return nil, err
		}
		if len(page.Items) > 0 {
			return &page.Items[0], nil
		}
	}
	return nil, refuse(http.StatusNotFound, "the sandbox %.40q was not found", id)
}

// change applies a change to a sandbox that is not paused.
func (x exchange) change(whenPaused string, apply func(*v1alpha1.SandboxInfo) error) error {
	info, err := x.find()
	if err != nil {
		return err
	}
	if info.State == v1alpha1.StateSuspended {
		return refuse(http.StatusConflict, "%s", whenPaused)
	}
	if err := apply(info); apierrors.IsForbidden(err) || apierrors.IsConflict(err) { // so a claim looks that has ended meanwhile
		_, gone := x.find()
		return cmp.Or(gone, err)
	} else if err != nil {
		return err
	}
	x.w.WriteHeader(http.StatusNoContent)
	return nil
}

type timeoutRequest struct {
	Timeout *int32
	// Memory changes nothing at a connect, because a sandbox always resumes with new processes.
	Memory bool
}

func (x exchange) connect() error {
	var in struct {
		timeoutRequest
		size
	}
	if err := x.Decode(x.r, &in); err != nil {
		return err
	}
	timeout, timeoutErr := timeoutOf(in.Timeout)
	info, err := x.find()
	if err := cmp.Or(timeoutErr, err); err != nil {
		return err
	}
	if err := in.checkUnchanged(x.describe(info)); err != nil {
		return err
	}
	spec := v1alpha1.SandboxAcquireSpec{SessionID: info.SessionID, Handle: info.Handle, MustExist: true, UID: info.ClaimUID}
	if info.State == v1alpha1.StateSuspended {
		return x.resume(info, spec, timeout)
	}
	status, err := x.acquire(spec, timeout)
	if err != nil {
		return err
	}
	edge.WriteJSON(x.w, http.StatusOK, x.accessTo(status))
	return nil
}

// resume connects to a paused sandbox. If that fails, the sandbox stays paused, as its caller assumes.
func (x exchange) resume(info *v1alpha1.SandboxInfo, spec v1alpha1.SandboxAcquireSpec, timeout time.Duration) error {
	status, err := x.start(spec, timeout)
	acquired := status.Info != nil
	if acquired && x.r.Context().Err() == nil { // If its timeout could not be corrected, it counts from the request.
		edge.WriteJSON(x.w, http.StatusCreated, x.accessTo(status))
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(x.r.Context()), cleanupTimeout)
	defer cancel()
	// If this fails too, the server suspends the sandbox at its endAt, unless somebody has been given it.
	if acquired || x.isStarting(ctx, info) {
		_, _ = x.runtime.Touch(ctx, info, v1alpha1.SandboxTouchSpec{Suspend: true})
	}
	return cmp.Or(err, x.r.Context().Err())
}

// isStarting reports whether a sandbox does not run yet, so that no other request can have been given it.
func (x exchange) isStarting(ctx context.Context, info *v1alpha1.SandboxInfo) bool {
	page, err := x.runtime.Search(ctx, v1alpha1.SandboxSearchSpec{UID: info.ClaimUID})
	return err == nil && len(page.Items) > 0 && page.Items[0].State == v1alpha1.StateStarting
}

func (x exchange) setTimeout() error {
	var in timeoutRequest
	if err := x.Decode(x.r, &in); err != nil {
		return err
	}
	timeout, err := timeoutOf(in.Timeout)
	if err != nil {
		return err
	}
	return x.change("the sandbox is paused, and has no timeout: connect to it with one", func(info *v1alpha1.SandboxInfo) error {
		return x.endAfter(info, timeout)
	})
}

func (x exchange) pause() error {
	var in struct {
		Memory bool
		// RequireHealthyGuest changes nothing, because a pause keeps the same files whatever state the sandbox is in.
		RequireHealthyGuest bool
	}
	if err := x.Decode(x.r, &in); err != nil {
		return err
	}
	if err := x.checkMemory(in.Memory); err != nil {
		return err
	}
	return x.change("the sandbox is already paused", func(info *v1alpha1.SandboxInfo) error {
		_, err := x.runtime.Touch(x.r.Context(), info, v1alpha1.SandboxTouchSpec{Suspend: true})
		return err
	})
}

func (x exchange) kill() error {
	info, err := x.find()
	if err == nil {
		err = x.runtime.End(x.r.Context(), info.SessionID, info.Handle)
	}
	if err == nil {
		x.w.WriteHeader(http.StatusNoContent)
	}
	return err
}
