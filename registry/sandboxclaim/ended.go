package sandboxclaim

import (
	"context"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
)

// recording is the storage of claims. It makes the record of each claim whose deletion is stored, whether at once or as
// a deletionTimestamp. Every way to delete a claim passes through here, and no dry run does.
type recording struct {
	storage.Interface
	clock   clock.PassiveClock
	publish func(accounting.Record)
}

func (s recording) Delete(ctx context.Context, key string, out runtime.Object, preconditions *storage.Preconditions,
	validate storage.ValidateObjectFunc, cached runtime.Object, options storage.DeleteOptions) error {
	err := s.Interface.Delete(ctx, key, out, preconditions, validate, cached, options)
	if claim := out.(*sandbox.SandboxClaim); err == nil && claim.DeletionTimestamp == nil {
		s.record(ctx, claim)
	}
	return err
}

func (s recording) GuaranteedUpdate(ctx context.Context, key string, out runtime.Object, ignoreNotFound bool,
	preconditions *storage.Preconditions, update storage.UpdateFunc, cached runtime.Object) error {
	var wasLive bool
	noting := func(old runtime.Object, meta storage.ResponseMeta) (runtime.Object, *uint64, error) {
		wasLive = old.(*sandbox.SandboxClaim).DeletionTimestamp == nil
		return update(old, meta)
	}
	err := s.Interface.GuaranteedUpdate(ctx, key, out, ignoreNotFound, preconditions, noting, cached)
	if claim := out.(*sandbox.SandboxClaim); err == nil && wasLive && claim.DeletionTimestamp != nil {
		s.record(ctx, claim)
	}
	return err
}

func (s recording) record(ctx context.Context, claim *sandbox.SandboxClaim) {
	var by string
	if !access.IsByServer(ctx) {
		by = userOf(ctx)
	}
	cause, given := accounting.CauseOf(ctx)
	if !given {
		cause = deletedBy(userOf(ctx))
	}
	s.publish(accounting.NewRecord(Versioned(claim), cause, by, s.clock.Now()))
}

func deletedBy(user string) accounting.Cause {
	const controllers = "system:serviceaccount:kube-system:"
	switch user {
	case controllers + "generic-garbage-collector":
		return accounting.Because(accounting.Deleted, "its owner, usually its AgentRuntime, was deleted")
	case controllers + "namespace-controller":
		return accounting.Because(accounting.Deleted, "its namespace was deleted")
	}
	return accounting.Because(accounting.Deleted, "%s deleted it", user)
}

func userOf(ctx context.Context) string {
	if user, known := request.UserFrom(ctx); known {
		return user.GetName()
	}
	return ""
}
