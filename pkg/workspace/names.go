package workspace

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

// segments splits a clean relative path. The path "." has none.
func segments(p string) []string {
	if p == "." {
		return nil
	}
	return strings.Split(p, "/")
}

// upwards yields a relative path and then its ancestors, without ".".
func upwards(p string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for end := len(p); end > 0 && p != "." && yield(p[:end]); {
			end = strings.LastIndexByte(p[:end], '/')
		}
	}
}

// compareDepths orders paths by their depth, and then by name.
func compareDepths(a, b string) int {
	return cmp.Or(cmp.Compare(strings.Count(a, "/"), strings.Count(b, "/")), cmp.Compare(a, b))
}

func validPath(p string) bool { return p != "." && fs.ValidPath(p) && isPlain(p) }

// directlyIn reports whether p is a child of one of the parents. Names that begin with a dot are this package's own.
func directlyIn(p string, parents ...string) bool {
	return validPath(p) && slices.Contains(parents, path.Dir(p)) && !strings.HasPrefix(path.Base(p), ".")
}

// isWorkDirectory reports whether p is a sandbox's or a session's directory. Only these have manifests.
func isWorkDirectory(p string) bool { return directlyIn(p, task.Sandboxes, task.Sessions) }

func isProject(p string) bool {
	first, _, _ := strings.Cut(p, "/")
	return validPath(p) && first != task.Sandboxes && first != task.Sessions
}

// isPlain reports whether a text can be stored as JSON and shown on a terminal.
func isPlain(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, unicode.IsControl)
}

// printable escapes a text that could deceive its reader or a terminal.
func printable(s string) string {
	if isPlain(s) && !strings.ContainsFunc(s, func(r rune) bool { return unicode.Is(unicode.Bidi_Control, r) }) {
		return s
	}
	quoted := strconv.Quote(s)
	return quoted[1 : len(quoted)-1]
}

// quote makes a path fit for a message.
func quote(p string) string { return strconv.Quote(abbreviate(p, 200)) }

// isGit reports whether a name means .git on any file system, since a project may be shared with macOS or Windows.
func isGit(name string) bool { return means(name, ".git") || means(name, "git~1") }

// means reports whether a name stands for another on any file system.
func means(name, other string) bool {
	name, _, _ = strings.Cut(name, ":")
	name = strings.TrimRight(strings.Map(func(r rune) rune {
		if r > unicode.MaxASCII && unicode.Is(unicode.Cf, r) {
			return -1
		}
		return r
	}, name), ". ")
	return strings.EqualFold(name, other)
}

// isExcluded reports whether a pattern names p or a directory above it.
func isExcluded(p string, patterns []string) bool {
	for _, pattern := range patterns {
		anyDepth := !strings.Contains(strings.TrimRight(pattern, "/"), "/")
		pattern = strings.TrimPrefix(path.Clean(pattern), "/")
		for above := range upwards(p) {
			if above == pattern || anyDepth && path.Base(above) == pattern {
				return true
			}
		}
	}
	return false
}

// conflictName returns the names to try one after the other: name itself for attempt 0, then name.conflict-7, name.conflict-7-2...
func conflictName(name string, number int64, attempt int) string {
	if attempt == 0 {
		return name
	}
	suffix := fmt.Sprintf(".conflict-%d", number)
	if attempt > 1 {
		suffix += fmt.Sprintf("-%d", attempt)
	}
	return strings.ToValidUTF8(name[:min(len(name), unix.NAME_MAX-len(suffix))], "") + suffix
}
