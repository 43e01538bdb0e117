package e2b

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/e2bid"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/edge"
)

const (
	defaultTimeout = 5 * time.Minute
	// cleanupTimeout bounds the clean-up after a create or a resume that has failed.
	cleanupTimeout = 15 * time.Second

	idempotencyHeader = "Idempotency-Key"
)

// defaultTemplates are what the SDKs ask for if the program names none.
var defaultTemplates = []string{"", "base", "code-interpreter-v1"}

// size is what newer SDKs may ask for at a create or a resume.
type size struct{ CPUCount, MemoryMB int32 }

// applyTo asks for the size. The server decides whether the class permits it.
func (s size) applyTo(settings *v1alpha1.SandboxSettings) {
	if s.CPUCount > 0 {
		settings.CPU = resource.NewQuantity(int64(s.CPUCount), resource.DecimalSI)
	}
	if s.MemoryMB > 0 {
		settings.Memory = resource.NewQuantity(int64(s.MemoryMB)<<20, resource.BinarySI)
	}
}

// checkUnchanged refuses a size other than the one that getInfo reports.
func (s size) checkUnchanged(has details) error {
	if s.CPUCount != 0 && int64(s.CPUCount) != has.CPUCount || s.MemoryMB != 0 && int64(s.MemoryMB) != has.MemoryMB {
		return refuse(http.StatusBadRequest, "the sandbox has cpuCount %d and memoryMB %d, which cannot be changed: "+
			"leave them out, or create a sandbox with the other size", has.CPUCount, has.MemoryMB)
	}
	return nil
}

type createRequest struct {
	size
	TemplateID          string
	Timeout             *int32
	EnvVars, Metadata   map[string]string
	AutoPause           bool
	AutoPauseMemory     bool
	AutoResume          struct{ Enabled bool }
	AllowInternetAccess *bool `json:"allow_internet_access"`
	Network             network
	VolumeMounts        []volumeMount
	MCP, IAM            map[string]any
	// PausedRetentionSeconds is null if a paused sandbox is to be kept for ever.
	PausedRetentionSeconds json.RawMessage
	// Secure changes nothing, because a sandbox always needs its token.
	Secure bool
}

// settings translates a request, or refuses it.
func (in createRequest) settings() (*v1alpha1.SandboxSettings, error) {
	switch {
	case in.CPUCount < 0 || in.MemoryMB < 0:
		return nil, refuse(http.StatusBadRequest, "cpuCount and memoryMB must not be negative")
	case in.PausedRetentionSeconds != nil:
		return nil, refuse(http.StatusBadRequest, "pausedRetentionSeconds: %s", noRetention)
	case len(in.IAM) > 0:
		return nil, refuse(http.StatusBadRequest, "iam: workload tokens and %s", noSecrets)
	case len(in.MCP) > 0:
		return nil, refuse(http.StatusBadRequest, "mcp: E2B's MCP gateway is not supported: run the server in a class of its own, and use this gateway's /mcp")
	}
	settings := &v1alpha1.SandboxSettings{
		Variables: in.EnvVars, Metadata: in.Metadata, SuspendAtEnd: in.AutoPause, AutoResume: in.AutoResume.Enabled,
	}
	for _, mount := range in.VolumeMounts {
		settings.Volumes = append(settings.Volumes, v1alpha1.VolumeMount{Name: mount.Name, MountPath: mount.Path})
	}
	in.applyTo(settings)
	return settings, in.Network.applyTo(settings, ptr.Deref(in.AllowInternetAccess, true))
}

// sandboxesOf returns the names in the ToolRegistry that a template may mean, in the order in which they are tried.
func sandboxesOf(template string) []string {
	if slices.Contains(defaultTemplates, template) {
		return []string{v1alpha1.OnlySandbox, cmp.Or(template, "base")}
	}
	return []string{template}
}

func isSandboxName(template string) bool { return len(validation.IsDNS1123Label(template)) == 0 }

// session returns a new session, or the one that a repeated request had.
func (x exchange) session() string {
	return sessionFor(cmp.Or(x.r.Header.Get(idempotencyHeader), rand.Text()))
}

func sessionFor(key string) string {
	hash := sha256.Sum256([]byte(key))
	return fmt.Sprintf("%s%x", e2bid.SessionPrefix, hash[:16])
}

func timeoutOf(seconds *int32) (time.Duration, error) {
	if seconds == nil {
		return defaultTimeout, nil
	}
	if *seconds < 0 {
		return 0, refuse(http.StatusBadRequest, "timeout is %d: give a number of seconds that is not negative", *seconds)
	}
	return time.Duration(*seconds) * time.Second, nil
}

func (x exchange) create() error {
	var in createRequest
	if err := x.Decode(x.r, &in); err != nil {
		return err
	}
	settings, settingsErr := in.settings()
	timeout, timeoutErr := timeoutOf(in.Timeout)
	err := cmp.Or(settingsErr, timeoutErr, x.checkMemory(in.AutoPauseMemory))
	if err != nil {
		return err
	}
	spec := v1alpha1.SandboxAcquireSpec{SessionID: x.session(), Settings: settings}
	err = refuseTemplate(in.TemplateID)
	if in.TemplateID == "" || isSandboxName(in.TemplateID) {
		for _, sandbox := range sandboxesOf(in.TemplateID) {
			spec.Handle = sandbox + "/default"
			if err = x.createAs(spec, timeout); !v1alpha1.IsUnknownSandbox(err) {
				return err
			}
		}
	}
	snapshot, name, searchErr := x.findSnapshot(in.TemplateID)
	if snapshot == nil {
		return cmp.Or(searchErr, err)
	}
	spec.Handle = handleFor(*snapshot)
	settings.Snapshot = name
	return x.createAs(spec, timeout)
}

// createAs starts a sandbox, and answers with it.
func (x exchange) createAs(spec v1alpha1.SandboxAcquireSpec, timeout time.Duration) error {
	status, err := x.startWithHosts(spec, timeout)
	if v1alpha1.IsUnknownSandbox(err) { // no claim was created
		return err
	}
	if err = cmp.Or(err, x.r.Context().Err()); err != nil {
		x.cleanUp(spec, err)
		return err
	}
	edge.WriteJSON(x.w, http.StatusCreated, x.accessTo(status))
	return nil
}

// cleanUp ends what a create that failed may have left, because its caller has no ID by which to kill it.
func (x exchange) cleanUp(spec v1alpha1.SandboxAcquireSpec, cause error) {
	if v1alpha1.IsDeclarationMismatch(cause) || edge.E2B.Explain(cause).Status == http.StatusBadRequest {
		return // the sandbox, if any, is an earlier request's
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(x.r.Context()), cleanupTimeout)
	defer cancel()
	if x.r.Header.Get(idempotencyHeader) != "" { // Another request with this key may have been given the sandbox.
		started := v1alpha1.SandboxSearchSpec{SessionID: spec.SessionID, States: []v1alpha1.SandboxState{v1alpha1.StateRunning, v1alpha1.StateSuspended}}
		if page, err := x.runtime.Search(ctx, started); err != nil || len(page.Items) > 0 {
			return
		}
	}
	_ = x.runtime.End(ctx, spec.SessionID, spec.Handle) // If this fails, it ends at its endAt.
}

// start acquires a sandbox that does not run yet. Its timeout counts from when it does.
func (x exchange) start(spec v1alpha1.SandboxAcquireSpec, timeout time.Duration) (v1alpha1.SandboxAcquireStatus, error) {
	first := max(timeout, x.Wait) // it must not end while it starts
	began := x.Clock.Now()
	status, err := x.acquire(spec, first)
	if err != nil || first == timeout && x.Clock.Since(began) < time.Second {
		return status, err
	}
	return status, x.endAfter(status.Info, timeout)
}

// acquire keeps a sandbox for at least this long. If the runtime is full, it waits only for capacity that is being
// freed.
func (x exchange) acquire(spec v1alpha1.SandboxAcquireSpec, timeout time.Duration) (v1alpha1.SandboxAcquireStatus, error) {
	spec.IssueToken = true
	spec.EndAt = TimeAfter(x.Clock.Now(), timeout)
	spec.KeepUntil = spec.EndAt
	ctx, giveUp := context.WithCancel(x.r.Context())
	defer giveUp()
	var last v1alpha1.SandboxAcquireStatus
	status, err := x.runtime.Acquire(ctx, spec, func(waiting v1alpha1.SandboxAcquireStatus) {
		last = waiting
		if waiting.Phase == v1alpha1.PhaseQueued && !x.isWithinLimit(waiting.ClaimUID) {
			giveUp()
		}
	})
	gaveUp := err != nil && (ctx.Err() != nil || core.Classify(err).Reason == core.ReasonNotReady)
	if gaveUp && last.Phase == v1alpha1.PhaseQueued {
		return status, refuse(http.StatusTooManyRequests, "%s", last.Message)
	}
	return status, err
}

func (x exchange) isWithinLimit(claim types.UID) bool {
	page, err := x.runtime.Search(x.r.Context(), v1alpha1.SandboxSearchSpec{UID: claim})
	return err == nil && page.WithinLimit
}

func (x exchange) endAfter(info *v1alpha1.SandboxInfo, timeout time.Duration) error {
	at := TimeAfter(x.Clock.Now(), timeout)
	_, err := x.runtime.Touch(x.r.Context(), info, v1alpha1.SandboxTouchSpec{KeepUntil: at, EndAt: at})
	return err
}
