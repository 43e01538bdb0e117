//go:build !linux

package users

import "errors"

// applyToThread exists only so that the package builds on a developer's machine. Sandboxes run Linux.
func (*User) applyToThread() error { return errors.ErrUnsupported }
