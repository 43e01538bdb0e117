//go:build !linux

package cleaning

import (
	"errors"
	"os"
)

// Sandboxes run on Linux. Elsewhere, for development, this package only has to compile.

func isMount(string) (bool, error) { return false, errors.ErrUnsupported }

func flagsOf(*os.File) uint32 { return 0 }

func setFlags(*os.File, uint32) {}

func (ipcObject) remove() error { return errors.ErrUnsupported }
