package filesystem

import (
	"errors"
	"fmt"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/xattr"
)

const (
	// metadataPrefix begins the names of the extended attributes that hold metadata. Commands that were written for E2B
	// look for them there.
	metadataPrefix = "user.e2b."
	// maxMetadataKey is what Linux leaves of an attribute's name, and maxMetadata is a block of ext4.
	maxMetadataKey = 255 - len(metadataPrefix)
	maxMetadata    = 4096
)

// Metadata are a caller's keys and values for a file.
type Metadata map[string]string

func (m Metadata) check() error {
	size := 0
	for key, value := range m {
		if key == "" || len(key) > maxMetadataKey {
			return refuse("the metadata key %.40q is not valid: give one of 1 to %d bytes", key, maxMetadataKey)
		}
		if strings.ContainsFunc(key+value, func(r rune) bool { return r < ' ' || r > '~' }) {
			return refuse("the metadata %.40q is not printable ASCII: encode it, for example with base64", key)
		}
		size += len(metadataPrefix) + len(key) + len(value)
	}
	if size > maxMetadata {
		return refuse("the metadata takes %d bytes, and the limit is %d: put the rest into a file", size, maxMetadata)
	}
	return nil
}

// attributeNames returns the names of a file's extended attributes; none if its file system has no such thing.
func attributeNames(path string) []string {
	names, _ := xattr.Names(unix.Listxattr, path)
	return names
}

// readMetadata follows links, and leaves out what it may not read.
func readMetadata(path string) Metadata {
	metadata := Metadata{}
	for _, name := range attributeNames(path) {
		key, isMetadata := strings.CutPrefix(name, metadataPrefix)
		if !isMetadata {
			continue
		}
		value, err := xattr.Value(unix.Getxattr, path, name)
		if err == nil {
			metadata[key] = value
		}
	}
	return metadata
}

// store replaces all metadata of a file.
func (m Metadata) store(path string) error {
	for _, name := range attributeNames(path) {
		key, isMetadata := strings.CutPrefix(name, metadataPrefix)
		if _, kept := m[key]; !isMetadata || kept {
			continue
		}
		if err := unix.Removexattr(path, name); err != nil {
			return fmt.Errorf("removing the metadata %.40q: %w", key, err)
		}
	}
	for key, value := range m {
		switch err := unix.Setxattr(path, metadataPrefix+key, []byte(value), 0); {
		case errors.Is(err, unix.ENOTSUP):
			return refuseAs(err, "the file system has no extended attributes, so it cannot store metadata: "+
				"leave the metadata out, or use a path on another volume")
		case errors.Is(err, unix.ENOSPC):
			return fmt.Errorf("storing the metadata %.40q: %w: give less metadata, or free some space", key, err)
		case err != nil:
			return fmt.Errorf("storing the metadata %.40q: %w", key, err)
		}
	}
	return nil
}
