//go:build !linux

package filesystem

import (
	"errors"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/users"
)

// notifier exists only so that the package builds on a developer's machine. Sandboxes run Linux.
type notifier struct{}

func newNotifier(string, bool, *users.User, func(string, Op) error) (*notifier, error) {
	return nil, errors.ErrUnsupported
}

func (*notifier) run() error { return errors.ErrUnsupported }
func (*notifier) close()     {}
