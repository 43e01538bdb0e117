package systemtrust

import (
	"bytes"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
)

const maxBundle = 16 << 20

func contains(certificates [][]byte, wanted []byte) bool {
	return slices.ContainsFunc(certificates, func(certificate []byte) bool { return bytes.Equal(certificate, wanted) })
}

// certificatesIn returns the DER of each certificate in a text.
func certificatesIn(text []byte) (certificates [][]byte) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		certificates = append(certificates, block.Bytes)
	}
	return certificates
}

func encode(certificate []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})
}

// with appends certificates to a bundle.
func with(bundle []byte, certificates [][]byte) []byte {
	if len(bundle) > 0 && !bytes.HasSuffix(bundle, []byte("\n")) {
		bundle = append(bundle, '\n')
	}
	for _, certificate := range certificates {
		bundle = append(bundle, encode(certificate)...)
	}
	return bundle
}

// without returns a bundle that lacks some of its certificates, and is otherwise unchanged.
func without(bundle []byte, unwanted func(certificate []byte) bool) (kept []byte) {
	const begin = "-----BEGIN "
	for {
		block, rest := pem.Decode(bundle)
		if block == nil {
			return append(kept, bundle...)
		}
		read := bundle[:len(bundle)-len(rest)]
		if unwanted(block.Bytes) {
			read = read[:bytes.LastIndex(read, []byte(begin))]
		}
		kept = append(kept, read...)
		bundle = rest
	}
}

// readBundle refuses what a command may have put in the bundle's place, such as a FIFO.
func readBundle(path string) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() || info.Size() > maxBundle {
		return nil, fmt.Errorf("%s is not a file of at most %d MiB", path, maxBundle>>20)
	}
	return os.ReadFile(path)
}

// write replaces the file to which a path leads, and keeps its mode.
func write(path string, content []byte) error {
	mode := fs.FileMode(0o644)
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		path = resolved
	}
	if info, err := os.Stat(path); err == nil {
		mode = info.Mode().Perm()
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return filesystem.Replace(path, bytes.NewReader(content), mode)
}

func remove(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
