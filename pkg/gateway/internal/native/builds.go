package native

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
)

var errBuildID = apierrors.NewBadRequest("id is not valid: give a UUID in lower case")

type buildRequest struct {
	v1alpha1.BuildStartSpec
	ID     string `json:"id"`
	DryRun bool   `json:"dryRun"`
}

func startBuild(ctx context.Context, runtime core.Runtime, request buildRequest) (any, error) {
	if !validation.IsBuildID(request.ID) {
		return nil, errBuildID
	}
	var options metav1.CreateOptions
	if request.DryRun {
		options.DryRun = []string{metav1.DryRunAll}
	}
	return runtime.StartBuild(ctx, request.ID, request.BuildStartSpec, options)
}

type buildProgressRequest struct {
	ID        string `json:"id"`
	LogOffset int32  `json:"logOffset"`
}

func buildProgress(ctx context.Context, runtime core.Runtime, request buildProgressRequest) (any, error) {
	if !validation.IsBuildID(request.ID) {
		return nil, errBuildID
	}
	return runtime.BuildProgress(ctx, request.ID, request.LogOffset)
}

type findUploadRequest struct {
	Hash string `json:"hash"`
}

func findUpload(ctx context.Context, runtime core.Runtime, request findUploadRequest) (any, error) {
	if !validation.IsFilesHash(request.Hash) {
		return nil, apierrors.NewBadRequest("hash is not valid: give 64 hexadecimal digits in lower case")
	}
	return runtime.FindUpload(ctx, request.Hash)
}
