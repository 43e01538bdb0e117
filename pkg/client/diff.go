package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/pkg/diff"
)

var errNoDiff = errors.New("the preview ended without one")

// WithDiff stores the changed lines of a preview in into. The call fails unless they are those of the preview's digest.
// It needs the verb get on projectversions/diff.
func WithDiff(into *diff.Diff) SyncOption {
	return func(p *promotion) {
		*into = diff.Diff{}
		p.diff, p.spec.Diff = into, true
	}
}

// WithPatch is WithDiff, and also asks for the diff's Patch.
func WithPatch(into *diff.Diff) SyncOption {
	return func(p *promotion) {
		WithDiff(into)(p)
		p.spec.Patch = true
	}
}

// awaitsDiff reports whether a diff is wanted, has not arrived, and still can.
func (p *promotion) awaitsDiff() bool {
	return p.diff != nil && p.diff.Digest == "" && !apierrors.IsForbidden(p.diffErr) && !apierrors.IsNotFound(p.diffErr)
}

// fetchDiff makes one attempt. Its error counts only if the preview completes without a diff.
func (c *Client) fetchDiff(ctx context.Context, p *promotion, remaining time.Duration) {
	_, timeout := c.limitCall(remaining)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	fetched, err := c.readDiff(ctx, p.spec.Version)
	switch {
	case err == nil:
		*p.diff = fetched
	case !apierrors.IsResourceExpired(err): // That the preview has ended says less than an earlier error.
		p.diffErr = err
	}
}

func (c *Client) readDiff(ctx context.Context, version string) (out diff.Diff, err error) {
	if c.rest == nil {
		return out, errors.New("this clientset has no REST client")
	}
	stream, err := c.rest.Get().Namespace(c.namespace).Resource("projectversions").Name(version).SubResource("diff").MaxRetries(0).Stream(ctx)
	if err != nil {
		return out, err
	}
	defer func() { _ = stream.Close() }()
	err = json.NewDecoder(io.LimitReader(stream, diff.MaxEncoded)).Decode(&out)
	return out, err
}

// checkDiff returns an error if a completed preview lacks the diff that was asked for.
func (p *promotion) checkDiff() error {
	switch {
	case p.diff == nil || p.diff.Digest == p.status.Digest:
		return nil
	case p.diff.Digest == "":
		return fmt.Errorf("fetching the diff of preview %s: %w", p.status.Version, cmp.Or(p.diffErr, errNoDiff))
	}
	*p.diff = diff.Diff{}
	return fmt.Errorf("preview %s was restarted, and the files have changed since its diff was made: preview again", p.status.Version)
}
