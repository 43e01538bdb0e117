package snapshot

import (
	"log"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
)

// The kubelet may report a restart long after the new container has started. A snapshot that was taken meanwhile would
// lack the files of the old one, and a suspension would claim to have kept them. So the tool server counts restarts too.

const startsFile = ".sandbox-starts"

// countStart records a start of the tool server, and returns how many there have been before it in this pod.
func countStart(stateDir string) int {
	file := filepath.Join(stateDir, startsFile)
	earlier, _ := strconv.Atoi(string(filesystem.ReadOwn(file))) // the first start finds no file
	if err := filesystem.Replace(file, strings.NewReader(strconv.Itoa(earlier+1)), 0o600); err != nil {
		log.Printf("a snapshot may miss the next restart: %v", err)
	}
	return earlier
}

// missesRestart reports whether a request expects an earlier container of this pod. The kubelet's count may be the
// higher one, because it includes starts that failed, and survives a reboot.
func (s *Service) missesRestart(r *http.Request) bool {
	known, err := strconv.Atoi(r.URL.Query().Get(snapshotapi.RestartsParameter))
	return err == nil && known < s.restarts
}
