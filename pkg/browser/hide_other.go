//go:build !linux

package browser

import "errors"

func hideMemory() error { return errors.New("it runs on Linux only") }
