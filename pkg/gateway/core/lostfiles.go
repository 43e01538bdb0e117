package core

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/klog/v2"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// A call that assumes files which were lost is refused. Our packages say which files they assume, so each of their
// Sandbox objects is refused once, whatever other callers do. Of the callers that do not say it, such as E2B's SDKs,
// only the first is refused.

// FilesHeader has the ID of the files that a request assumes. In a refusal with ReasonLost, it has the current ID.
const FilesHeader = "Omnia-Files-Id"

type assumedFilesKey struct{}

// GuardFiles returns a context whose calls are refused if the sandbox has lost the files that a request assumes.
func GuardFiles(ctx context.Context, r *http.Request) context.Context {
	return context.WithValue(ctx, assumedFilesKey{}, r.Header.Get(FilesHeader))
}

// files identifies the files of a claim. loss is its last loss, or nil.
type files struct {
	claim string
	uid   types.UID
	loss  *v1alpha1.Disruption
}

func filesOfAcquire(status v1alpha1.SandboxAcquireStatus) files {
	return files{status.ClaimName, status.ClaimUID, status.LastLoss}
}

func filesOfInfo(info *v1alpha1.SandboxInfo) files {
	return files{info.ClaimName, info.ClaimUID, info.LastLoss}
}

// InitialFilesID returns the ID that a new caller starts with. That caller is still refused for a loss which nobody
// was told of.
func InitialFilesID(status v1alpha1.SandboxAcquireStatus) string {
	f := filesOfAcquire(status)
	if f.loss.Unreported() {
		f.loss = nil
	}
	return f.id()
}

func (f files) id() string { return fmt.Sprintf("%s.%d", f.uid, f.lostAt()) }

func (f files) lostAt() int64 {
	if f.loss == nil {
		return 0
	}
	return f.loss.At.UnixMicro()
}

// unknownLoss describes the loss that the caller of a guarded context has yet to learn of; empty if there is none.
func (f files) unknownLoss(ctx context.Context) string {
	assumed, guarded := ctx.Value(assumedFilesKey{}).(string)
	uid, micros, _ := strings.Cut(assumed, ".")
	knownAt, _ := strconv.ParseInt(micros, 10, 64) // an invalid time counts as knowing of no loss
	switch {
	case !guarded:
		return ""
	case assumed != "" && uid != string(f.uid):
		return "The sandbox has ended, and its session has got another. Only the files of a lasting workspace were kept."
	case assumed == "" && f.loss.Unreported(), assumed != "" && f.lostAt() > knownAt:
		return f.loss.Notice()
	}
	return ""
}

// refuseIfLost returns the refusal for an unknown loss, and marks the loss as reported.
func (g *Gateway) refuseIfLost(ctx context.Context, namespace string, f files) error {
	loss := f.unknownLoss(ctx)
	if loss == "" {
		return nil
	}
	if f.loss.Unreported() {
		ctx, cancel := context.WithTimeout(ctx, ReportTimeout)
		defer cancel()
		spec := v1alpha1.SandboxTouchSpec{UID: f.uid, KeepRelease: true, ReportedDisruption: &f.loss.At}
		_, err := g.API.SandboxClaims(namespace).Touch(ctx, f.claim, &v1alpha1.SandboxTouch{Spec: spec},
			metav1.CreateOptions{})
		if err != nil { // at worst, one more call is refused
			klog.FromContext(ctx).V(2).Info("The touch that reports a loss has failed",
				"claim", klog.KRef(namespace, f.claim), "err", err)
		}
	}
	refused := Refuse(ReasonLost, "%s This call has not run, and the next one will.", loss)
	refused.FilesID = f.id()
	return refused
}
