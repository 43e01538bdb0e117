package core

import (
	"context"
	"io"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
)

// StartBuild starts a build, which then goes on without this replica.
func (a Runtime) StartBuild(ctx context.Context, id string, spec v1alpha1.BuildStartSpec,
	options metav1.CreateOptions) (v1alpha1.BuildInfo, error) {
	spec.AgentRuntime = a.Route.Runtime
	var answer *v1alpha1.BuildStart
	err := a.retry(ctx, func() (err error) {
		answer, err = a.API.SandboxBuilds(a.Route.Namespace).Start(ctx, id, &v1alpha1.BuildStart{Spec: spec}, options)
		return err
	})
	if err != nil {
		return v1alpha1.BuildInfo{}, err
	}
	return ptr.Deref(answer.Status, v1alpha1.BuildInfo{}), nil
}

// BuildProgress returns the state of a build, and its log from an offset on.
func (a Runtime) BuildProgress(ctx context.Context, id string, logOffset int32) (v1alpha1.BuildInfo, error) {
	body := &v1alpha1.BuildProgress{Spec: v1alpha1.BuildProgressSpec{AgentRuntime: a.Route.Runtime, LogOffset: logOffset}}
	var answer *v1alpha1.BuildProgress
	err := a.retry(ctx, func() (err error) {
		answer, err = a.API.SandboxBuilds(a.Route.Namespace).Progress(ctx, id, body, metav1.CreateOptions{})
		return err
	})
	if err != nil {
		return v1alpha1.BuildInfo{}, err
	}
	return ptr.Deref(answer.Status, v1alpha1.BuildInfo{}), nil
}

// AwaitBuild starts a build, and waits until it is Ready.
func (a Runtime) AwaitBuild(ctx context.Context, spec v1alpha1.BuildStartSpec) (v1alpha1.BuildInfo, error) {
	spec.AgentRuntime = a.Route.Runtime
	info, err := a.client().Build(ctx, spec, nil)
	if info.Phase == v1alpha1.SnapshotFailed {
		err = Refuse(ReasonSnapshotFailed, "%v", err)
	}
	return info, err
}

// FindUpload reports whether the runtime has the files with this hash, and returns a token with which to upload them.
func (a Runtime) FindUpload(ctx context.Context, hash string) (sandboxclient.Upload, error) {
	var found sandboxclient.Upload
	err := a.retry(ctx, func() (err error) {
		found, err = a.client().FindUpload(ctx, a.Route.Runtime, hash)
		return err
	})
	if a.OwnSeal != nil {
		grant := callertoken.UploadGrant(a.Route.Namespace, a.Route.Runtime, hash, a.Clock.Now())
		found.Token = grant.Token(*a.OwnSeal, callertoken.Holder{})
	}
	return found, err
}

// Upload passes the files of a build on to the server. It cannot try again, because it keeps none of them.
func (a Runtime) Upload(ctx context.Context, hash string, archive io.Reader) error {
	return a.client().Upload(ctx, a.Route.Runtime, hash, archive)
}

func (a Runtime) client() *sandboxclient.Client {
	helper := sandboxclient.New(a.API, a.Route.Namespace)
	helper.Clock = a.Clock
	return helper
}
