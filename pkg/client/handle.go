package client

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/klog/v2"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// Declare returns what a new sandbox mounts, and a fresh delegation token of the user for whom it does. A person who declares in their own name
// needs no token. For a perUser Connection alone, the declaration is empty.
type Declare func(ctx context.Context) (declaration v1alpha1.Declaration, token string, err error)

// Handle is one sandbox of one conversation, however often it ends and is created again. It remembers the mount, so that the conversation never
// goes on in an empty sandbox without knowing. It is safe for concurrent use if its Declare is.
type Handle struct {
	client  *Client
	spec    v1alpha1.SandboxAcquireSpec
	declare Declare
	mount   atomic.Pointer[v1alpha1.SandboxMount] // of the last Bound claim
	// onlyClaim is set once spec no longer has the sandbox's list of hosts.
	onlyClaim atomic.Pointer[types.UID]
}

// Handle returns a Handle for the sandbox that spec describes. declare may be nil; otherwise it takes the place of spec.Declaration.
//
// Once the sandbox has a mount, the Handle acquires it with mustExist. If it has ended, the Handle calls declare again, or asks plainly for a
// session workspace. It returns SandboxEnded if it has nothing to declare another mount with, or if spec.MustExist is set.
//
// The snapshot of spec.Settings is needed only to create the sandbox. If it has been deleted, the Handle works until
// the sandbox ends, and then returns SnapshotNotFound.
func (c *Client) Handle(spec v1alpha1.SandboxAcquireSpec, declare Declare) *Handle {
	if fixed := spec.Declaration; declare == nil && fixed != nil {
		declare = func(context.Context) (v1alpha1.Declaration, string, error) { return *fixed, "", nil }
	}
	return &Handle{client: c, spec: spec, declare: declare}
}

// acquisition is what the calls of one Acquire say about the mount.
type acquisition struct {
	handle    *Handle
	mount     *v1alpha1.SandboxMount
	mustExist bool
	// The declaration is sent until the claim is Bound, because only then does the server end the session that it replaces.
	declaration *v1alpha1.Declaration
	token       string
}

func (h *Handle) newAcquisition() *acquisition {
	mount := h.mount.Load()
	return &acquisition{handle: h, mount: mount, mustExist: mount != nil}
}

// declareIfNeeded calls Declare if the next call may create the claim.
func (a *acquisition) declareIfNeeded(ctx context.Context) error {
	if a.mustExist || a.declaration != nil || a.handle.declare == nil {
		return nil
	}
	declaration, token, err := a.handle.declare(ctx)
	if err != nil {
		return fmt.Errorf("declaring the mount of sandbox %s: %w", a.handle.spec.Handle, err)
	}
	a.declaration, a.token = &declaration, strings.TrimSpace(token) // A token from a file may end with a line break.
	return nil
}

// send makes one call, which waits no longer than interval, unless that is 0.
func (a *acquisition) send(ctx context.Context, remaining, interval time.Duration) (*v1alpha1.SandboxAcquire, error) {
	c, body := a.handle.client, &v1alpha1.SandboxAcquire{Spec: a.handle.spec}
	waitSeconds, timeout := c.limitCall(remaining)
	if interval > 0 {
		waitSeconds, _ = c.limitCall(min(remaining, interval))
	}

	body.Spec.WaitSeconds = waitSeconds
	body.Spec.Declaration = a.declaration
	body.Spec.MustExist = body.Spec.MustExist || a.mustExist
	if uid := a.handle.onlyClaim.Load(); uid != nil {
		body.Spec.UID = *uid
		body.Spec.MustExist = true
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if settings := body.Spec.Settings; settings != nil && len(settings.Variables) > 0 { // from -v=8 on, client-go logs bodies
		ctx = klog.NewContext(ctx, klog.Logger{})
	}
	if a.token == "" || c.rest == nil {
		return c.claims.Acquire(ctx, v1alpha1.AnyClaim, body, metav1.CreateOptions{})
	}
	// From -v=7 on, client-go logs a request's headers and hides only Authorization. So this request gets a logger that discards.
	answer := &v1alpha1.SandboxAcquire{}
	return answer, c.rest.Post().Namespace(c.namespace).Resource("sandboxclaims").Name(v1alpha1.AnyClaim).SubResource("acquire").
		SetHeader(v1alpha1.DelegationHeader, a.token).Body(body).Do(klog.NewContext(ctx, klog.Logger{})).Into(answer)
}

// accept records the mount that the server answered with, unless its role differs from the earlier one's.
func (a *acquisition) accept(mount *v1alpha1.SandboxMount) bool {
	if a.mount != nil && roleOf(mount) != roleOf(a.mount) {
		return false
	}
	a.mount, a.mustExist = mount, mount != nil
	return true
}

// startOver makes the next call ask for the mount again, if that can overcome the refusal: the claim has ended, or the token has expired during
// the wait. It never does so twice without an answer in between.
func (a *acquisition) startOver(err error) bool {
	ended := v1alpha1.IsSandboxEnded(err) && !a.handle.spec.MustExist && (a.handle.declare != nil || roleOf(a.mount) == v1alpha1.MountRoleSession)
	expired := apierrors.ReasonForError(err) == v1alpha1.StatusReasonDelegationRefused && a.token != ""
	if a.mustExist && (ended || expired) {
		a.mustExist, a.declaration, a.token = false, nil, ""
		return true
	}
	return false
}

func roleOf(mount *v1alpha1.SandboxMount) string {
	if mount == nil {
		return v1alpha1.MountRoleScratch
	}
	return mount.Role
}
