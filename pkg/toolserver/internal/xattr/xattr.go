// Package xattr reads the extended attributes of files.
package xattr

import (
	"errors"
	"strings"

	"golang.org/x/sys/unix"
)

// Names calls unix.Listxattr or unix.Llistxattr. It returns no error if the file system has no attributes.
func Names(list func(path string, into []byte) (int, error), path string) ([]string, error) {
	names, err := readSized(func(into []byte) (int, error) { return list(path, into) })
	if errors.Is(err, errors.ErrUnsupported) {
		return nil, nil
	}
	return strings.FieldsFunc(names, func(r rune) bool { return r == 0 }), err
}

// Value calls unix.Getxattr or unix.Lgetxattr.
func Value(get func(path, name string, into []byte) (int, error), path, name string) (string, error) {
	return readSized(func(into []byte) (int, error) { return get(path, name, into) })
}

// readSized calls a function that returns the size that it needs when it gets no buffer.
func readSized(read func([]byte) (int, error)) (string, error) {
	for {
		size, err := read(nil)
		if err != nil || size == 0 {
			return "", err
		}
		buffer := make([]byte, size)
		size, err = read(buffer)
		if !errors.Is(err, unix.ERANGE) { // or it has grown
			return string(buffer[:max(size, 0)]), err
		}
	}
}
