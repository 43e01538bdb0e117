package snapshotstore

import (
	"cmp"
	"errors"
	"math"
	"net/netip"
	"regexp"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

var (
	uidPattern    = regexp.MustCompile(`^[0-9a-z][-0-9a-z]{0,62}$`)
	sha256Pattern = regexp.MustCompile(`^[0-9a-f]{64}$`)
)

func isNamespace(name string) bool { return len(validation.IsDNS1123Label(name)) == 0 }

// validateKey makes sure that both parts are plain names of files.
func validateKey(key snapshotapi.Key) error {
	switch {
	case !isNamespace(key.Namespace):
		return errors.New("key.namespace must be the name of a namespace")
	case !uidPattern.MatchString(key.UID):
		return errors.New("key.uid must be the UID of a SandboxSnapshot")
	}
	return nil
}

func validateTransfer(key snapshotapi.Key, timeoutSeconds int64) error {
	if timeoutSeconds < 1 || timeoutSeconds > math.MaxInt32 {
		return errors.New("timeoutSeconds must be between 1 and 2147483647")
	}
	return validateKey(key)
}

func validatePod(pod snapshotapi.Pod) error {
	if address, err := netip.ParseAddrPort(pod.Address); err != nil || address.Addr().Zone() != "" {
		return errors.New("pod.address must be an IP address and a port")
	}
	if !uidPattern.MatchString(pod.Sandbox) {
		return errors.New("pod.sandbox must be the UID of a Sandbox")
	}
	return nil
}

func validateArchive(archive snapshotapi.Archive) error {
	switch {
	case archive.Bytes < 1:
		return errors.New("archive.bytes must be at least 1")
	case !sha256Pattern.MatchString(archive.SHA256):
		return errors.New("archive.sha256 must be 64 hexadecimal digits in lower case")
	}
	return nil
}

func validateTake(order snapshotapi.Take) error {
	var sourceErr error
	switch {
	case order.MaxBytes < 1:
		return errors.New("maxBytes must be at least 1")
	case order.CopyOf == nil:
		sourceErr = validatePod(order.Pod)
	case !uidPattern.MatchString(order.CopyOf.UID):
		return errors.New("copyOf.uid must be the UID of a SandboxSnapshot")
	default:
		sourceErr = validateArchive(order.CopyOf.Archive)
	}
	return cmp.Or(sourceErr, validateTransfer(order.Key, order.TimeoutSeconds))
}

func validateRestore(order snapshotapi.Restore) error {
	return cmp.Or(validateArchive(order.Archive), validatePod(order.Pod), validateTransfer(order.Key, order.TimeoutSeconds))
}
