package filesystem

import (
	"fmt"
	"io"
	"syscall"
)

// SpaceRefusal returns why nothing more may be written to a file; empty if it may. The limits of a sandbox's volumes are
// not those of a file system. Set it before the first write.
var SpaceRefusal = func(file string) string { return "" }

// whileSpaceLasts is the content for a file. It fails as a full file system would.
type whileSpaceLasts struct {
	content io.Reader
	file    string
}

func (w whileSpaceLasts) Read(data []byte) (int, error) {
	n, err := w.content.Read(data)
	if n == 0 { // an empty file may replace a large one
		return 0, err
	}
	if err := checkSpace(w.file); err != nil {
		return 0, err
	}
	return n, err
}

func checkSpace(file string) error {
	if refusal := SpaceRefusal(file); refusal != "" {
		return fmt.Errorf("%w: %s", syscall.ENOSPC, refusal)
	}
	return nil
}
