package front

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// E2B's SDKs get the paths and the errors of envd, which is E2B's program in a sandbox. They have a type only for a
// missing file, so frameworks tell the other errors apart by their words.

// envdWords are the formats of one operation's errors. Each takes the path.
type envdWords struct {
	missing string
	// wrongType is for a folder where a file is needed, or the reverse. It is empty if the operation takes both.
	wrongType string
}

var (
	readWords    = envdWords{"path '%s' does not exist", "path '%s' is a directory"}
	writeWords   = envdWords{"path '%s' does not exist", "path is a directory: %s"}
	listWords    = envdWords{"path not found: %s does not exist", "path is not a directory: %s"}
	makeDirWords = envdWords{"path '%s' does not exist", "path already exists but it is not a directory: %s"}
	statWords    = envdWords{missing: "file not found: %s does not exist"}
	moveWords    = envdWords{missing: "source file not found: %s does not exist"}
)

// explain returns the error of an operation on a path as the caller expects it.
func (words envdWords) explain(ctx context.Context, path string, err error) error {
	if err == nil || !isE2B(ctx) {
		return err
	}
	files := filesOf(ctx)
	absolute := files.Resolve(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf(words.missing+": %w", absolute, syscall.ENOENT)
	case errors.Is(err, syscall.EISDIR) && words.wrongType != "":
		return invalid(words.wrongType, absolute)
	case !errors.Is(err, syscall.ENOTDIR):
		return err
	}
	if _, statErr := files.Stat(path); statErr == nil && words.wrongType != "" && !namesFolder(path) {
		return invalid(words.wrongType, absolute)
	}
	// It has no kind, because envd reports it as its own fault.
	return errors.New(absolute + ": not a directory: a file is in the way")
}

// pathOf returns the path that a caller means. Our packages leave that to package filesystem, which removes each ".."
// as text. envd does so only in a relative path.
func pathOf(ctx context.Context, path string) (string, error) {
	first, _, _ := strings.Cut(path, "/")
	switch {
	case !isE2B(ctx):
		return path, nil
	case strings.HasPrefix(first, "~") && first != "~":
		return "", invalid("cannot expand user-specific home dir %.100q: begin the path with / or ./", first)
	case filepath.IsAbs(path):
		return filesOf(ctx).Follow(path)
	}
	return path, nil
}

// atPath runs an operation on the path that a caller means, and explains its error.
func atPath[T any](ctx context.Context, path string, words envdWords, operate func(string) (T, error)) (T, error) {
	var result T
	meant, err := pathOf(ctx, path)
	if err == nil {
		path = meant
		result, err = operate(path)
	}
	return result, words.explain(ctx, path, err)
}

// namesFolder reports whether a path can only mean a folder, because of how it ends.
func namesFolder(path string) bool {
	_, name := filepath.Split(path)
	return path != "" && slices.Contains([]string{"", ".", ".."}, name)
}
