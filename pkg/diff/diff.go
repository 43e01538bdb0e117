// Package diff describes the changes of a promotion line by line, so that a person can review them. Paths and patches come from a sandbox:
// pass them through Visible before you show them.
package diff

import (
	"fmt"
	"strings"
	"unicode/utf8"

	udiff "github.com/aymanbagabas/go-udiff"
)

// The limits keep a diff small enough for a workspace pod's memory and for a browser.
const (
	// MaxFiles is how many paths a diff lists.
	MaxFiles = 1000
	// MaxFileSize is the size of the largest file whose lines are shown.
	MaxFileSize = 512 << 10
	// MaxBytes and MaxLines bound all patches together.
	MaxBytes, MaxLines = 2 << 20, 20_000
	// maxCompared bounds the time that a diff takes, because the namespace's promotions wait for it.
	maxCompared = 32 << 20
	// MaxPatch is the size of the largest patch for git apply.
	MaxPatch = 16 << 20
	// MaxEncoded bounds a diff as JSON, which can take six bytes for a character.
	MaxEncoded = 48 << 20
)

// The reasons why the lines of a file are not shown.
const (
	OmittedBinary     = "it is binary, or not UTF-8"
	OmittedLarge      = "it is larger than 512 KiB"
	OmittedOverLimit  = "the diff would be too long"
	OmittedUnreadable = "it changed while it was read, or cannot be read"
	// OmittedLargePatch is for the patch as a whole.
	OmittedLargePatch = "the patch, or one of its files, is larger than 16 MiB"
)

// Diff holds the changes of a preview.
type Diff struct {
	// Digest is the preview's digest. A promotion that expects it makes exactly these changes.
	Digest string `json:"digest"`
	// Files lists conflicts first, then the other changes, then skipped paths.
	Files []File `json:"files,omitempty"`
	// Unlisted is how many changes are missing from Files. Skipped paths that are missing do not count, because they change nothing.
	Unlisted int `json:"unlisted,omitempty"`
	// Ignored names what the project's .gitignore files leave out. A path that ends with a slash stands for a whole
	// directory, or for the part of it that its Note describes.
	Ignored []File `json:"ignored,omitempty"`
	// Patch has all changes but the conflicts in the format of git apply, if it was requested. It is complete or
	// absent, and PatchOmitted then gives the reason.
	Patch        []byte `json:"patch,omitempty"`
	PatchOmitted string `json:"patchOmitted,omitempty"`
}

// File is the change to one path.
type File struct {
	Path string `json:"path"`
	// Action is Added, Changed, Removed, Conflict, Skipped or Ignored.
	Action string `json:"action"`
	// Note explains a conflict or a skipped path, and mentions what the lines do not show, such as a new executable bit.
	Note string `json:"note,omitempty"`
	// Patch has the hunks of a unified diff from the project's file to the new one.
	Patch string `json:"patch,omitempty"`
	// Omitted is the reason why there is no Patch although the content differs.
	Omitted string `json:"omitted,omitempty"`
}

// Hidden returns the number of paths whose changes the diff does not show.
func (d *Diff) Hidden() int {
	hidden := d.Unlisted
	for _, file := range d.Files {
		if file.Omitted != "" {
			hidden++
		}
	}
	return hidden
}

// Budget tracks how much of the limits the patches of one diff have used.
type Budget struct{ bytes, lines, compared int }

// Patch compares two versions of a file. It returns their hunks, or the reason why they are omitted.
func (b *Budget) Patch(before, after string) (patch, omitted string) {
	if !isText(before) || !isText(after) {
		return "", OmittedBinary
	}
	if b.compared += len(before) + len(after); b.compared > maxCompared {
		return "", OmittedOverLimit
	}
	patch = strings.TrimPrefix(udiff.Unified("a", "b", before, after), "--- a\n+++ b\n")
	bytes, lines := b.bytes+len(patch), b.lines+strings.Count(patch, "\n")
	if bytes > MaxBytes || lines > MaxLines {
		return "", OmittedOverLimit
	}
	b.bytes, b.lines = bytes, lines
	return patch, ""
}

func isText(s string) bool { return utf8.ValidString(s) && !strings.Contains(s, "\x00") }

// Line is one line of a patch.
type Line struct {
	// Mark is "+", "-", " ", "@" for the header of a hunk, or "\\" for a remark about the line before.
	Mark string
	// Text is the whole line, including its mark.
	Text string
	// Old and New are its numbers in the two files, or zero.
	Old, New int
}

// Lines splits the file's patch, and numbers its lines.
func (f File) Lines() []Line {
	var lines []Line
	var oldNumber, newNumber int
	for text := range strings.Lines(f.Patch) {
		line := Line{Mark: text[:1], Text: strings.TrimSuffix(text, "\n")}
		if line.Mark == "@" {
			oldNumber, newNumber = startAfter(text, " -"), startAfter(text, " +")
		}
		if line.Mark == " " || line.Mark == "-" {
			line.Old = oldNumber
			oldNumber++
		}
		if line.Mark == " " || line.Mark == "+" {
			line.New = newNumber
			newNumber++
		}
		lines = append(lines, line)
	}
	return lines
}

// startAfter returns the line number that follows a sign in the header of a hunk.
func startAfter(header, sign string) (number int) {
	_, rest, _ := strings.Cut(header, sign)
	_, _ = fmt.Sscanf(rest, "%d", &number) // A malformed header only yields wrong numbers.
	return number
}
