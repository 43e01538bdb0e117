// Package disklimit is what the server and the tool server agree on about a sandbox's disk. The tool server enforces each
// limit by stopping writers. The kubelet can only evict the pod with all its files, so it gets a higher limit.
package disklimit

import (
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"
)

// Whole is the Folder of the limit on the root file system and all volumes on disk together.
const Whole = "/"

// minHeadroom is about what a fast writer adds between two measurements.
const minHeadroom = 512 << 20

// Limit is the size limit of a volume on disk, or of the Whole.
type Limit struct {
	Folder string
	Bytes  int64
}

// Backstop returns the size at which the kubelet evicts the pod.
func (l Limit) Backstop() int64 {
	return max(l.Bytes+max(l.Bytes/4, minHeadroom), l.Bytes) // the sum may overflow
}

// String returns the form that Parse reads.
func (l Limit) String() string { return fmt.Sprintf("%d:%s", l.Bytes, l.Folder) }

// Parse reads BYTES:FOLDER.
func Parse(text string) (Limit, error) {
	number, folder, _ := strings.Cut(text, ":")
	bytes, err := strconv.ParseInt(number, 10, 64)
	if err != nil || bytes <= 0 || !path.IsAbs(folder) {
		return Limit{}, errors.New("give a positive number of bytes and an absolute path, such as 1048576:/tmp")
	}
	return Limit{Folder: path.Clean(folder), Bytes: bytes}, nil
}
