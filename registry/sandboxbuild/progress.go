package sandboxbuild

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/fairshare"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/internal/server/portproxy"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// maxLogReads is how many logs a replica reads from pods at once. Further callers get their lines with the next call.
const maxLogReads = 32

// ProgressREST serves sandboxbuilds/{id}/progress.
type ProgressREST struct {
	restutil.Subresource[sandbox.BuildProgress]
	actions
	pods    sandboxclaim.PodFinder
	keys    func() keys.Ring
	reading *fairshare.Limit[string] // by namespace
}

func NewProgressREST(shared sandboxclaim.Shared, store *Builds) *ProgressREST {
	return &ProgressREST{
		actions: newActions(shared, store), pods: shared.Pods, keys: shared.Keys, reading: fairshare.New[string](maxLogReads),
	}
}

var _ rest.NamedCreater = &ProgressREST{}

func (r *ProgressREST) Create(ctx context.Context, id string, obj runtime.Object, admit rest.ValidateObjectFunc,
	_ *metav1.CreateOptions) (runtime.Object, error) {
	body := obj.(*sandbox.BuildProgress)
	if err := callers.CheckBody(ctx, id, body, validation.ValidateBuildProgress(body), admit); err != nil {
		return nil, err
	}
	owner, err := r.claims.Callers.Authorize(ctx, request.NamespaceValue(ctx), body.Spec.AgentRuntime)
	if err != nil {
		return nil, err
	}
	build, err := r.builds.Find(ctx, id)
	if err != nil {
		return nil, err
	}
	if build == nil || build.Spec.AgentRuntimeUID != owner.UID {
		return nil, refusal.New(v1alpha1.StatusReasonSnapshotNotFound, "",
			"build %.40q was not found: it was deleted, or has ended more than an hour ago", id)
	}
	info := build.Info()
	info.Log = r.logOf(ctx, build, body.Spec.LogOffset).From(body.Spec.LogOffset)
	body.ManagedFields = nil
	body.Status = restutil.Convert(&info, v1alpha1.Convert_v1alpha1_BuildInfo_To_sandbox_BuildInfo)
	return body, nil
}

// logOf reads the log from the pod while there is one, so that a running build costs etcd no write for its output.
func (r *ProgressREST) logOf(ctx context.Context, build *v1alpha1.SandboxBuild, offset int32) v1alpha1.BuildLog {
	if build.Status.Follows != "" && build.Status.Key == "" && !build.Status.Phase.Ended() {
		if leader, _ := r.builds.Find(ctx, build.Status.Follows); leader != nil &&
			leader.Spec.AgentRuntimeUID == build.Spec.AgentRuntimeUID {
			build = leader
		}
	}
	if build.Status.Phase.Ended() || build.Status.ClaimName == "" || !r.reading.Take(build.Namespace) {
		return build.Status.Log
	}
	defer r.reading.Return(build.Namespace)
	claim, err := r.claims.Get(ctx, build.Status.ClaimName)
	if err != nil || claim.UID != build.Status.ClaimUID || claim.Status.Phase != sandbox.PhaseBound {
		return build.Status.Log
	}
	s, addresses, err := sandboxclaim.PodAddresses(ctx, r.pods, claim)
	if err != nil || !s.Spec.Class.HasSnapshots() {
		return build.Status.Log
	}
	port, _ := s.Spec.Class.ToolPort() // snapshots need a tool server
	pod := snapshotapi.Pod{Address: addresses[port.Name], Sandbox: string(s.UID), UseID: reuse.ID(s.Status.Use, r.keys)}
	log, err := portproxy.ReadBuildLog(ctx, pod, offset)
	if err != nil || offset < min(log.Offset, build.Status.Log.End()) { // the lines are those of an earlier stage
		return build.Status.Log
	}
	return v1alpha1.BuildLog(log)
}
