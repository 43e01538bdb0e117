package systemtrust

import (
	"encoding/json"
	"errors"
	"path/filepath"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/trust"
)

// policyFile has the prefix of the tool server's own files, which a snapshot does not report as left out.
const policyFile = ".sandbox-certificates.json"

// InstallForChromium makes Chromium and Chrome trust the certificates in added, in a sandbox without full root. Its pod
// has one volume at all their folders for recommended policies, and only the first of these is writable.
func InstallForChromium(root string, added []byte) error {
	return writePolicy(filepath.Join(root, trust.PolicyFolders()[0], trust.RecommendedPolicies), certificatesIn(added))
}

// writePolicies is needed because Chromium reads neither the system's store nor a variable.
func writePolicies(root string, certificates [][]byte) error {
	var errs []error
	for _, folder := range trust.PolicyFolders() {
		errs = append(errs, writePolicy(filepath.Join(root, folder, trust.ManagedPolicies), certificates))
	}
	return errors.Join(errs...)
}

func writePolicy(folder string, certificates [][]byte) error {
	path := filepath.Join(folder, policyFile)
	if len(certificates) > 0 {
		policy, _ := json.Marshal(map[string][][]byte{"CACertificates": certificates}) // bytes cannot fail
		return write(path, policy)
	}
	return remove(path)
}
