package projectversion

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/registry/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/workspacepod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
)

// transferWait is how long the call that carries a transfer waits for its pod to listen.
const transferWait = 5 * time.Minute

// Push returns sandboxprojects/{name}/push.
func (v *Versions) Push() *PromoteREST { return v.transfer("push", v1alpha1.CausePush) }

// Pull returns sandboxprojects/{name}/pull.
func (v *Versions) Pull() *PromoteREST { return v.transfer("pull", v1alpha1.CausePull) }

func (v *Versions) transfer(subresource string, cause v1alpha1.PromotionCause) *PromoteREST {
	return v.Action(subresource, func(ctx context.Context, name string, uid types.UID) (Source, error) {
		projects, err := v.Projects(ctx)
		if err != nil {
			return Source{}, err
		}
		i := slices.IndexFunc(projects, func(p v1alpha1.SandboxProject) bool { return p.Name == name })
		if i < 0 {
			return Source{}, apierrors.NewNotFound(sandbox.Resource("sandboxprojects"), name)
		}
		project := &projects[i]
		if uid != "" && uid != project.UID {
			return Source{}, apierrors.NewConflict(sandbox.Resource("sandboxprojects"), name,
				errors.New("its UID does not match spec.uid: read it again"))
		}
		return Source{UID: project.UID, Project: project.Spec.Path,
			Describe: func() (v1alpha1.ProjectVersionSpec, error) {
				spec := v1alpha1.ProjectVersionSpec{Project: project.Spec.Path, Cause: cause}
				spec.Preview = cause == v1alpha1.CausePull
				spec.Volume, err = v.volume(ctx)
				return spec, err
			}}, nil
	})
}

// volume returns the namespace's workspace volume. If it is still to be created, controller/workspace does that.
func (v *Versions) volume(ctx context.Context) (v1alpha1.WorkspaceVolume, error) {
	facts, err := v.VolumeFacts(ctx)
	if err != nil {
		return v1alpha1.WorkspaceVolume{}, err
	}
	switch storage := workspacerules.StorageOf(facts); {
	case storage.Volume != nil:
		return *storage.Volume, nil
	case storage.CreateFor != nil:
		return facts.VolumeOf(storage.CreateFor), nil
	default:
		return v1alpha1.WorkspaceVolume{}, refuse(v1alpha1.StatusReasonNoWorkspaceStorage, "", "%s",
			storage.Verdict.Message)
	}
}

// TransferREST serves projectversions/{name}/proxy, which relays the files of a push or a pull between the caller and
// the workspace pod. It has this name because kube-apiserver ends a request for any other subresource after a minute.
type TransferREST struct{ relay }

var _ rest.Connecter = &TransferREST{}

func (*TransferREST) ConnectMethods() []string { return []string{http.MethodPost} }

// Connect checks the caller, and returns the handler that relays the request's body and the pod's answer.
func (r *TransferREST) Connect(ctx context.Context, name string, _ runtime.Object,
	responder rest.Responder) (http.Handler, error) {
	version, err := r.requested(ctx, name)
	if err != nil {
		return nil, err
	}
	if !workspacerules.IsTransfer(v1alpha1.PromotionCause(version.Spec.Cause)) {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("ProjectVersion %s is neither a push nor a pull", name))
	}
	return http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		err := r.withPod(ctx, version, transferWait, func(pod podConn) {
			stop := context.AfterFunc(ctx, func() { _ = pod.Close() })
			defer stop()
			// After any failure one side sees a stream without its end, and the version says what went wrong.
			_ = pod.SetDeadline(time.Now().Add(workspacepod.Deadline))
			if _, err := io.Copy(pod, request.Body); err != nil {
				_ = pod.CloseWrite() // Otherwise the pod would take that as a sign that its answer has arrived.
			}
			stream(w, "application/octet-stream", pod)
		})
		if err != nil {
			responder.Error(err)
		}
	}), nil
}
