package main

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

const checksumFile = "SHA256SUMS"

func checksum(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }

// eachChecksum calls visit for each file in a folder, except for checksumFile, with the line that sha256sum prints for it.
func eachChecksum(folder string, visit func(name, line string) error) error {
	return fs.WalkDir(os.DirFS(folder), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || name == checksumFile {
			return err
		}
		content, err := os.ReadFile(filepath.Join(folder, name))
		if err != nil {
			return err
		}
		return visit(name, checksum(content)+"  "+name+"\n")
	})
}

func writeChecksums(folder string) error {
	var sums []byte
	if err := eachChecksum(folder, func(_, line string) error {
		sums = append(sums, line...)
		return nil
	}); err != nil {
		return fmt.Errorf("computing the checksums: %w", err)
	}
	return os.WriteFile(filepath.Join(folder, checksumFile), sums, 0o644)
}

// checkReplaceable returns an error unless dist is missing, is empty, or holds only unchanged files of an earlier release.
func checkReplaceable(dist string) error {
	if info, err := os.Lstat(dist); err == nil && !info.IsDir() {
		return fmt.Errorf("%s is a file or a link: give a folder as DIST", dist)
	}
	entries, err := os.ReadDir(dist)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if len(entries) == 0 {
		return nil
	}
	sums, err := os.ReadFile(filepath.Join(dist, checksumFile))
	if err != nil || !bytes.Contains(sums, []byte("  "+krewManifest+"\n")) {
		return fmt.Errorf("%s is neither empty nor an earlier release: empty it, or give another DIST", dist)
	}
	return eachChecksum(dist, func(name, line string) error {
		if !bytes.Contains(sums, []byte(line)) {
			return fmt.Errorf("%s was added or changed after the earlier release: move it away, or give another DIST", filepath.Join(dist, name))
		}
		return nil
	})
}

// replace moves a complete release to dist.
func replace(dist, complete string) error {
	if err := checkReplaceable(dist); err != nil {
		return err
	}
	if err := os.RemoveAll(dist); err != nil {
		return err
	}
	return os.Rename(complete, dist)
}
