//go:build !linux

package tarshim

import "errors"

func skipChownFrom(uint32) error { return errors.ErrUnsupported }
