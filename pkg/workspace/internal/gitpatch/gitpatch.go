// Package gitpatch writes changes to files in the format that git apply accepts. The output is safe to print on a
// terminal: paths are quoted, and content with control characters is written as a binary patch.
package gitpatch

import (
	"bufio"
	"bytes"
	"crypto/sha1"
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"

	udiff "github.com/aymanbagabas/go-udiff"
)

// These limits bound the time and memory that comparing lines takes. Larger files are written as binary patches.
const (
	maxTextSize  = 1 << 20
	maxTextLines = 200_000
)

// Mode is the kind of a file, as far as git distinguishes it.
type Mode int

// The modes of a Blob.
const (
	Absent Mode = iota
	Regular
	Executable
	Link
)

var gitModes = map[Mode]string{Regular: "100644", Executable: "100755", Link: "120000"}

// Blob is one version of a file. The zero value is a file that does not exist.
type Blob struct {
	// Content is the file's content, or the target of a link. It is ignored if Mode is Absent.
	Content []byte
	Mode    Mode
}

// Write writes the patch that turns before into after, or nothing if they are equal. The path is slash-separated and
// relative. Patches for several files can be concatenated. Binary patches cannot be applied in reverse.
func Write(w io.Writer, path string, before, after Blob) error {
	for _, blob := range []*Blob{&before, &after} {
		if blob.Mode == Absent {
			blob.Content = nil
		} else if gitModes[blob.Mode] == "" {
			return fmt.Errorf("unknown mode %d for %q", blob.Mode, path)
		}
	}
	if before.Mode == after.Mode && bytes.Equal(before.Content, after.Content) {
		return nil
	}
	if before.Mode != Absent && after.Mode != Absent && (before.Mode == Link) != (after.Mode == Link) {
		// Git cannot change the type of a file in one patch.
		if err := Write(w, path, before, Blob{}); err != nil {
			return err
		}
		return Write(w, path, Blob{}, after)
	}

	// The buffer keeps the first write error, and Flush returns it.
	out := bufio.NewWriter(w)
	writeHeader(out, path, before, after)
	if err := writeContent(out, path, before, after); err != nil {
		return err
	}
	return out.Flush()
}

func writeHeader(out *bufio.Writer, path string, before, after Blob) {
	fmt.Fprintf(out, "diff --git %s %s\n", quote("a/"+path), quote("b/"+path))
	unchangedMode := ""
	switch {
	case before.Mode == Absent:
		fmt.Fprintf(out, "new file mode %s\n", gitModes[after.Mode])
	case after.Mode == Absent:
		fmt.Fprintf(out, "deleted file mode %s\n", gitModes[before.Mode])
	case before.Mode != after.Mode:
		fmt.Fprintf(out, "old mode %s\nnew mode %s\n", gitModes[before.Mode], gitModes[after.Mode])
	default:
		unchangedMode = " " + gitModes[before.Mode]
	}
	// Git applies a binary patch only if both object IDs are given in full.
	fmt.Fprintf(out, "index %x..%x%s\n", before.objectID(), after.objectID(), unchangedMode)
}

func writeContent(out *bufio.Writer, path string, before, after Blob) error {
	if bytes.Equal(before.Content, after.Content) {
		return nil
	}
	if !isPrintable(before.Content) || !isPrintable(after.Content) {
		return writeBinary(out, after.Content)
	}
	old := string(before.Content)
	edits := udiff.Lines(old, string(after.Content))
	from, to := before.label("a/"+path), after.label("b/"+path)
	// Unlike udiff.Unified, this does not exit the process on an error.
	patch, err := udiff.ToUnified(from, to, old, edits, udiff.DefaultContextLines)
	if err != nil {
		return fmt.Errorf("comparing the versions of %q: %w", path, err)
	}
	_, err = out.WriteString(patch)
	return err
}

// objectID returns the name of the blob in a SHA-1 repository, which is all zeros for an absent file.
func (b Blob) objectID() []byte {
	if b.Mode == Absent {
		return make([]byte, sha1.Size)
	}
	hash := sha1.New()
	fmt.Fprintf(hash, "blob %d\x00", len(b.Content))
	hash.Write(b.Content)
	return hash.Sum(nil)
}

// label returns the name of the blob for a "---" or "+++" line.
func (b Blob) label(name string) string {
	if b.Mode == Absent {
		return "/dev/null"
	}
	if strings.Contains(name, " ") {
		return quote(name) + "\t" // Without the tab, patch(1) would end the name at the space.
	}
	return quote(name)
}

// isPrintable reports whether content can be written as lines of text.
func isPrintable(content []byte) bool {
	if len(content) > maxTextSize || bytes.Count(content, []byte("\n")) > maxTextLines || !utf8.Valid(content) {
		return false
	}
	return !bytes.ContainsFunc(bytes.ReplaceAll(content, []byte("\r\n"), []byte("\n")), func(r rune) bool {
		return unicode.IsControl(r) && r != '\t' && r != '\n' && r != '\f'
	})
}

// quote returns name as a C string literal if it has quotes, backslashes or bytes that are not printable ASCII.
func quote(name string) string {
	var escaped strings.Builder
	for _, c := range []byte(name) {
		switch {
		case c == '"' || c == '\\':
			fmt.Fprintf(&escaped, `\%c`, c)
		case c < ' ' || c > '~':
			fmt.Fprintf(&escaped, `\%03o`, c)
		default:
			escaped.WriteByte(c)
		}
	}
	if escaped.Len() == len(name) {
		return name
	}
	return `"` + escaped.String() + `"`
}
