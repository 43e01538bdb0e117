// Package relpath checks, splits and prints the relative paths of a workspace volume.
package relpath

import (
	"cmp"
	"fmt"
	"io/fs"
	"iter"
	"path"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

// Segments splits a clean relative path. The path "." has none.
func Segments(p string) []string {
	if p == "." {
		return nil
	}
	return strings.Split(p, "/")
}

// Upwards yields a relative path and then its ancestors, without ".".
func Upwards(p string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for end := len(p); end > 0 && p != "." && yield(p[:end]); {
			end = strings.LastIndexByte(p[:end], '/')
		}
	}
}

// CompareDepths orders paths by their depth, and then by name.
func CompareDepths(a, b string) int {
	return cmp.Or(cmp.Compare(strings.Count(a, "/"), strings.Count(b, "/")), cmp.Compare(a, b))
}

func ValidPath(p string) bool { return p != "." && fs.ValidPath(p) && IsPlain(p) }

// DirectlyIn reports whether p is a child of one of the parents. Names that begin with a dot are this package's own.
func DirectlyIn(p string, parents ...string) bool {
	return ValidPath(p) && slices.Contains(parents, path.Dir(p)) && !strings.HasPrefix(path.Base(p), ".")
}

// IsWorkDirectory reports whether p is a sandbox's or a session's directory. Only these have manifests.
func IsWorkDirectory(p string) bool { return DirectlyIn(p, task.Sandboxes, task.Sessions) }

func IsProject(p string) bool {
	first, _, _ := strings.Cut(p, "/")
	return ValidPath(p) && first != task.Sandboxes && first != task.Sessions
}

// IsPlain reports whether a text can be stored as JSON and shown on a terminal.
func IsPlain(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, unicode.IsControl)
}

// Printable escapes a text that could deceive its reader or a terminal.
func Printable(s string) string {
	if IsPlain(s) && !strings.ContainsFunc(s, func(r rune) bool { return unicode.Is(unicode.Bidi_Control, r) }) {
		return s
	}
	quoted := strconv.Quote(s)
	return quoted[1 : len(quoted)-1]
}

// Quote makes a path fit for a message.
func Quote(p string) string { return strconv.Quote(Abbreviate(p, 200)) }

// IsGit reports whether a name means .git on any file system, since a project may be shared with macOS or Windows.
func IsGit(name string) bool { return Means(name, ".git") || Means(name, "git~1") }

// Means reports whether a name stands for another on any file system.
func Means(name, other string) bool {
	name, _, _ = strings.Cut(name, ":")
	name = strings.TrimRight(strings.Map(func(r rune) rune {
		if r > unicode.MaxASCII && unicode.Is(unicode.Cf, r) {
			return -1
		}
		return r
	}, name), ". ")
	return strings.EqualFold(name, other)
}

// IsExcluded reports whether a pattern names p or a directory above it.
func IsExcluded(p string, patterns []string) bool {
	for _, pattern := range patterns {
		anyDepth := !strings.Contains(strings.TrimRight(pattern, "/"), "/")
		pattern = strings.TrimPrefix(path.Clean(pattern), "/")
		for above := range Upwards(p) {
			if above == pattern || anyDepth && path.Base(above) == pattern {
				return true
			}
		}
	}
	return false
}

// ConflictName returns the names to try one after the other: name itself for attempt 0, then name.conflict-7, name.conflict-7-2...
func ConflictName(name string, number int64, attempt int) string {
	if attempt == 0 {
		return name
	}
	suffix := fmt.Sprintf(".conflict-%d", number)
	if attempt > 1 {
		suffix += fmt.Sprintf("-%d", attempt)
	}
	return strings.ToValidUTF8(name[:min(len(name), unix.NAME_MAX-len(suffix))], "") + suffix
}

// Abbreviate cuts out the middle of a long text. The end of a message says what to do, and the end of a path is the file's name.
func Abbreviate(s string, size int) string {
	if len(s) <= size {
		return s
	}
	return strings.ToValidUTF8(s[:size/2]+"..."+s[len(s)-size/2:], "")
}

const MaxPath = 1024
