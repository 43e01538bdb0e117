package client

import (
	"context"
	"errors"
	"io"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// Exchange is the client's part of a push or a pull, in the format of internal/protocol/transfer. Each function is called at most
// once.
type Exchange struct {
	Send    func(io.Writer) error
	Receive func(io.Reader) error
}

// Push uploads changes to a SandboxProject. It treats errors as Undo does.
func (c *Client) Push(ctx context.Context, project string, how v1alpha1.PromotionOptions, files Exchange,
	opts ...SyncOption) (v1alpha1.SandboxSyncStatus, error) {
	push := c.projects.SandboxProjects(c.namespace).Push
	return c.promote(ctx, promotion{resource: "sandboxprojects", name: project, action: "push", generated: push,
		exchange: &files}, how, opts)
}

// Pull downloads a SandboxProject's files.
func (c *Client) Pull(ctx context.Context, project string, files Exchange,
	opts ...SyncOption) (v1alpha1.SandboxSyncStatus, error) {
	pull := c.projects.SandboxProjects(c.namespace).Pull
	p := promotion{resource: "sandboxprojects", name: project, action: "pull", generated: pull, exchange: &files}
	return c.promote(ctx, p, v1alpha1.PromotionOptions{Preview: true}, opts)
}

// carryOut exchanges the files. It returns an error only if the server has refused that, and the version would wait in
// vain. Otherwise the version's end says what has happened.
func (c *Client) carryOut(ctx context.Context, p *promotion) error {
	files := p.exchange
	p.exchange = nil
	if c.rest == nil {
		return errors.New("this clientset has no REST client")
	}
	body, sending := io.Pipe()
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		sending.CloseWithError(files.Send(sending))
	}()
	answer, err := c.rest.Post().Namespace(c.namespace).Resource("projectversions").Name(p.spec.Version).
		SubResource("proxy").SetHeader("Content-Type", "application/octet-stream").MaxRetries(0).Body(body).Stream(ctx)
	_ = body.Close() // The pod answers only when it has read all that it wants.
	<-sent
	if err == nil {
		defer func() { _ = answer.Close() }()
		err = files.Receive(answer)
	}
	p.exchangeErr = err
	if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) || apierrors.IsTooManyRequests(err) {
		p.mayHaveBegun = false
		return err
	}
	return nil
}
