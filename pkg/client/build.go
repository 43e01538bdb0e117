package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/client-go/rest"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// buildInterval is the pause between two questions about a build that has no news.
const buildInterval = 200 * time.Millisecond

// BuildError means that a build has Failed. Its message names the step.
type BuildError struct{ v1alpha1.BuildInfo }

func (e *BuildError) Error() string {
	return fmt.Sprintf("the build failed (%s): %s", e.Reason, e.Message)
}

// Build builds a template, and returns when it is Ready. progress may be nil. Otherwise it is called with each answer of
// the server, and so with each line of the log once. If ctx ends, the build goes on, and DeleteSnapshot with its ID
// cancels it. The client's Deadline only limits how long the server may be unavailable.
func (c *Client) Build(ctx context.Context, spec v1alpha1.BuildStartSpec,
	progress func(v1alpha1.BuildInfo)) (v1alpha1.BuildInfo, error) {
	info, err := c.startBuild(ctx, spec, nil)
	for err == nil {
		if progress != nil {
			progress(info)
		}
		if len(info.Log.Lines) == 0 {
			if info.Phase.Ended() {
				break
			}
			if err := c.wait(ctx, buildInterval); err != nil {
				return info, err
			}
		}
		err = c.followBuild(ctx, spec.AgentRuntime, &info)
	}
	if err == nil && info.Phase == v1alpha1.SnapshotFailed {
		err = &BuildError{info}
	}
	return info, err
}

func (c *Client) startBuild(ctx context.Context, spec v1alpha1.BuildStartSpec, dryRun []string) (v1alpha1.BuildInfo, error) {
	id := string(uuid.NewUUID())
	var answer *v1alpha1.BuildStart
	err := c.retry(ctx, c.Clock.Now().Add(c.timeout(ctx)), func(ctx context.Context) (err error) {
		answer, err = c.builds.SandboxBuilds(c.namespace).Start(ctx, id, &v1alpha1.BuildStart{Spec: spec},
			metav1.CreateOptions{DryRun: dryRun})
		return err
	})
	if err != nil {
		return v1alpha1.BuildInfo{}, err
	}
	return ptr.Deref(answer.Status, v1alpha1.BuildInfo{}), nil
}

// followBuild replaces info by the build's state, with the lines of its log that follow those of info.
func (c *Client) followBuild(ctx context.Context, agentRuntime string, info *v1alpha1.BuildInfo) error {
	body := &v1alpha1.BuildProgress{Spec: v1alpha1.BuildProgressSpec{AgentRuntime: agentRuntime, LogOffset: info.Log.End()}}
	return c.retry(ctx, c.Clock.Now().Add(c.timeout(ctx)), func(ctx context.Context) error {
		answer, err := c.builds.SandboxBuilds(c.namespace).Progress(ctx, info.ID, body, metav1.CreateOptions{})
		if err == nil {
			*info = ptr.Deref(answer.Status, *info)
		}
		return err
	})
}

// Upload is the API server's answer to a GET of sandboxbuilds/-/proxy/RUNTIME/HASH.
type Upload struct {
	// Present is true if the runtime has these files, and keeps them long enough for a build.
	Present bool `json:"present"`
	// Token lets its holder upload these files for an hour. It is set only for a request through the gateway.
	Token string `json:"token,omitempty"`
}

// FindUpload reports whether a runtime has the files with this hash.
func (c *Client) FindUpload(ctx context.Context, agentRuntime, hash string) (Upload, error) {
	if c.rest == nil {
		return Upload{}, errNoUploads
	}
	var answer Upload
	result := c.toUpload(c.rest.Get(), agentRuntime, hash).Do(ctx)
	if err := result.Error(); err != nil {
		return answer, err
	}
	body, _ := result.Raw() // it has no other error
	return answer, json.Unmarshal(body, &answer)
}

// Upload stores the files of COPY steps under a hash. The archive is tar, and may be compressed with gzip.
func (c *Client) Upload(ctx context.Context, agentRuntime, hash string, archive io.Reader) error {
	if c.rest == nil {
		return errNoUploads
	}
	request := c.toUpload(c.rest.Put(), agentRuntime, hash).SetHeader("Content-Type", "application/octet-stream")
	return request.Body(archive).Do(ctx).Error()
}

var errNoUploads = errors.New("a fake clientset cannot upload files")

func (c *Client) toUpload(request *rest.Request, agentRuntime, hash string) *rest.Request {
	return request.Namespace(c.namespace).Resource("sandboxbuilds").Name(v1alpha1.AnyClaim).
		SubResource("proxy", agentRuntime, hash)
}
