package native

import (
	"context"
	"fmt"
	"math"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
)

type snapshotRequest struct {
	RequestID   string   `json:"requestID"`
	Name        string   `json:"name"`
	Keep        bool     `json:"keep"`
	TTLSeconds  int32    `json:"ttlSeconds"`
	WaitSeconds *float64 `json:"waitSeconds"`
}

func snapshot(ctx context.Context, runtime core.Runtime, request snapshotRequest) (any, error) {
	seconds := ptr.Deref(request.WaitSeconds, v1alpha1.MaxWaitSeconds)
	if seconds < 0 {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("waitSeconds is %v, but must not be negative", seconds))
	}
	seconds = math.Ceil(min(seconds, runtime.Wait.Seconds(), v1alpha1.MaxWaitSeconds))
	found, err := runtime.Find(ctx)
	if err != nil {
		return nil, err
	}
	return runtime.Snapshot(ctx, found, v1alpha1.SnapshotTakeSpec{
		RequestID: request.RequestID, Name: request.Name, Keep: request.Keep, TTLSeconds: request.TTLSeconds,
		WaitSeconds: ptr.To(int32(seconds)),
	})
}

func searchSnapshots(ctx context.Context, runtime core.Runtime, spec v1alpha1.SnapshotSearchSpec) (any, error) {
	return runtime.SearchSnapshots(ctx, spec)
}

type deleteSnapshotRequest struct {
	Snapshot string `json:"snapshot"`
}

func deleteSnapshot(ctx context.Context, runtime core.Runtime, request deleteSnapshotRequest) (any, error) {
	deleted, err := runtime.DeleteSnapshot(ctx, request.Snapshot)
	return v1alpha1.SnapshotRemoveStatus{Deleted: deleted}, err
}
