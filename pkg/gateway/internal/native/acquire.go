package native

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/units"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
)

// retryGap is how long the server keeps a claim for a caller who is about to call again.
const retryGap = time.Minute

type acquireRequest struct {
	Settings    *settings `json:"settings"`
	IssueToken  bool      `json:"issueToken"`
	WaitSeconds *float64  `json:"waitSeconds"`
	Fork        bool      `json:"fork"`
	lifetime
	emptyRequest
}

// settings keeps encoding/json from parsing the quantities: its error would not name the field, and a value such as
// 1e-999999999 would take minutes.
type settings struct {
	v1alpha1.SandboxSettings
	CPU          *json.RawMessage `json:"cpu"`
	Memory       *json.RawMessage `json:"memory"`
	Disk         *json.RawMessage `json:"disk"`
	SharedMemory *json.RawMessage `json:"sharedMemory"`
}

func (s *settings) parse() (*v1alpha1.SandboxSettings, error) {
	if s == nil {
		return nil, nil
	}
	out := s.SandboxSettings
	var cpuErr, memoryErr, diskErr, sharedErr error
	out.CPU, cpuErr = parseQuantity("cpu", s.CPU)
	out.Memory, memoryErr = parseQuantity("memory", s.Memory)
	out.Disk, diskErr = parseQuantity("disk", s.Disk)
	out.SharedMemory, sharedErr = parseQuantity("sharedMemory", s.SharedMemory)
	return &out, cmp.Or(cpuErr, memoryErr, diskErr, sharedErr)
}

// parseQuantity reads a JSON string or number. The server checks its range.
func parseQuantity(name string, value *json.RawMessage) (*resource.Quantity, error) {
	if value == nil {
		return nil, nil
	}
	text := strings.TrimSpace(strings.Trim(string(*value), `"`))
	quantity, err := units.ParseQuantity(text, name == "cpu")
	if err != nil {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("settings.%s is %.64q, but %v", name, text, err))
	}
	return &quantity, nil
}

type planRequest struct {
	Settings *settings `json:"settings"`
}

type planAnswer struct {
	Plan *v1alpha1.SandboxPlan `json:"plan,omitempty"`
}

func plan(ctx context.Context, runtime core.Runtime, request planRequest) (_ any, err error) {
	spec := runtime.Route.AcquireSpec()
	if spec.Settings, err = request.Settings.parse(); err != nil {
		return nil, err
	}
	planned, err := runtime.Plan(ctx, spec)
	return planAnswer{Plan: planned}, err
}

type acquireAnswer struct {
	Token    string                    `json:"token"`
	Info     *v1alpha1.SandboxInfo     `json:"info"`
	Settings *v1alpha1.SandboxSettings `json:"settings,omitempty"`
	ClaimUID types.UID                 `json:"claimUID,omitempty"`
	FilesID  string                    `json:"filesID"`
}

func acquire(ctx context.Context, runtime core.Runtime, request acquireRequest) (_ any, err error) {
	spec := runtime.Route.AcquireSpec()
	spec.IssueToken = request.IssueToken
	spec.Fork = request.Fork
	if spec.Settings, err = request.Settings.parse(); err != nil {
		return nil, err
	}
	if spec.KeepUntil, spec.EndAt, err = request.from(runtime.Clock.Now()); err != nil {
		return nil, err
	}
	var status v1alpha1.SandboxAcquireStatus
	if request.WaitSeconds == nil {
		status, err = runtime.Acquire(ctx, spec, nil)
	} else {
		status, err = keepWaiting(ctx, runtime, spec, request)
	}
	return acquireAnswer{
		Token: status.Token, Info: status.Info, Settings: status.Settings, ClaimUID: status.ClaimUID,
		FilesID: core.InitialFilesID(status),
	}, err
}

// keepWaiting serves one of the calls of a client that repeats them until its sandbox is ready. The lifetime counts from
// then.
func keepWaiting(ctx context.Context, runtime core.Runtime, spec v1alpha1.SandboxAcquireSpec,
	request acquireRequest) (status v1alpha1.SandboxAcquireStatus, err error) {
	seconds := *request.WaitSeconds
	if seconds < 1 {
		return status, apierrors.NewBadRequest(fmt.Sprintf("waitSeconds is %v, but must be at least 1", seconds))
	}
	wait := time.Duration(min(seconds, runtime.Wait.Seconds()) * float64(time.Second))
	began := runtime.Clock.Now()
	// A sandbox with a short lifetime must not end while it starts.
	nextCall := core.TimeAfter(began, wait+retryGap)
	postponed := spec.EndAt.Before(nextCall) && !isRunning(ctx, runtime)
	if postponed {
		spec.EndAt = nextCall
	}
	status, err = runtime.KeepWaiting(ctx, spec, wait)
	hasLifetime := spec.KeepUntil != nil || spec.EndAt != nil
	if err != nil || !hasLifetime || !postponed && runtime.Clock.Since(began) < time.Second {
		return status, err
	}
	return status, restartLifetime(ctx, runtime, status.Info, spec, request.lifetime)
}

func isRunning(ctx context.Context, runtime core.Runtime) bool {
	found, err := runtime.Find(ctx) // the acquire reports any error that matters
	return err == nil && found.State == v1alpha1.StateRunning
}

// restartLifetime makes a lifetime count from now, and updates info, which may be nil. It changes only the times that
// the acquire has set, so like that it never shortens what the sandbox had before.
func restartLifetime(ctx context.Context, runtime core.Runtime, info *v1alpha1.SandboxInfo,
	sent v1alpha1.SandboxAcquireSpec, asked lifetime) (err error) {
	if info == nil {
		if info, err = runtime.Find(ctx); err != nil {
			return err
		}
	}
	keepUntil, endAt, _ := asked.from(runtime.Clock.Now()) // acquire has checked it
	change := v1alpha1.SandboxTouchSpec{KeepRelease: true}
	if replaces(keepUntil, info.KeepUntil, sent.KeepUntil) {
		change.KeepUntil = keepUntil
		info.KeepUntil = keepUntil
	}
	if replaces(endAt, info.EndAt, sent.EndAt) {
		change.EndAt = endAt
		info.EndAt = endAt
	}
	_, err = runtime.Touch(ctx, info, change)
	return err
}

// replaces reports whether the wanted time is later than the current one, or that is only what the acquire has sent.
func replaces(wanted, current, sent *metav1.Time) bool {
	return wanted != nil && (current.Before(wanted) || current.Equal(sent))
}
