package snapshotstore

import (
	"errors"
	"math"
	"net/netip"
	"regexp"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotapi"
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

func validateTransfer(key snapshotapi.Key, pod snapshotapi.Pod, timeoutSeconds int64) error {
	if address, err := netip.ParseAddrPort(pod.Address); err != nil || address.Addr().Zone() != "" {
		return errors.New("pod.address must be an IP address and a port")
	}
	switch {
	case !uidPattern.MatchString(pod.Sandbox):
		return errors.New("pod.sandbox must be the UID of a Sandbox")
	case timeoutSeconds < 1 || timeoutSeconds > math.MaxInt32:
		return errors.New("timeoutSeconds must be between 1 and 2147483647")
	}
	return validateKey(key)
}

func validateTake(order snapshotapi.Take) error {
	if order.MaxBytes < 1 {
		return errors.New("maxBytes must be at least 1")
	}
	return validateTransfer(order.Key, order.Pod, order.TimeoutSeconds)
}

func validateRestore(order snapshotapi.Restore) error {
	switch {
	case order.Archive.Bytes < 1:
		return errors.New("archive.bytes must be at least 1")
	case !sha256Pattern.MatchString(order.Archive.SHA256):
		return errors.New("archive.sha256 must be 64 hexadecimal digits in lower case")
	}
	return validateTransfer(order.Key, order.Pod, order.TimeoutSeconds)
}
