package toolserver

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/trust"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/environment"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
)

// reasonPrepareFailed is spelled here because the API's package would bring Kubernetes' libraries with it.
const reasonPrepareFailed = "PrepareFailed"

// Prepare is the work of the init container: it copies the running program to folder, as sandbox-tools, and writes settings for apt
// beside it. It may run again, also while that copy runs. A failure is written to terminationLog too, from where it reaches the claim.
func Prepare(folder, terminationLog string) error {
	err := install(folder)
	if err == nil {
		return nil
	}
	err = fmt.Errorf("copying sandbox-tools to %s, which must be a writable volume with room for it: %w", folder, err)
	message, encodeErr := json.Marshal(map[string]string{"reason": reasonPrepareFailed, "message": err.Error()})
	return errors.Join(err, encodeErr, os.WriteFile(terminationLog, message, 0o644))
}

func install(folder string) error {
	if err := filesystem.Replace(filepath.Join(folder, trust.AptFile), strings.NewReader(environment.AptSettings), 0o644); err != nil {
		return err
	}
	path, err := os.Executable()
	if err != nil {
		return err
	}
	program, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(filesystem.Replace(filepath.Join(folder, "sandbox-tools"), program, 0o755), program.Close())
}

// PrepareTrust does for a pod without an init container what Prepare does, in the volume that gets the certificates of
// its egress proxy. The sandbox sees the files in the parent folder, through the links of the tools image.
func PrepareTrust(folder string) error {
	_ = os.Chmod(folder, 0o755) // Only root may, and only root has other users to keep out.
	for _, name := range trust.Files() {
		if err := os.RemoveAll(filepath.Join(folder, name)); err != nil { // what an earlier container has left
			return err
		}
	}
	if err := os.WriteFile(filepath.Join(folder, trust.AptFile), []byte(environment.AptSettings), 0o644); err != nil {
		return err
	}
	seenAt := filepath.Dir(folder)
	return errors.Join(trust.ConfigureApt(folder, seenAt), trust.ConfigureWget(folder, seenAt))
}
