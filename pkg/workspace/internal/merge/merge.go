// Package merge does a three-way merge of text by lines, with the same results as git merge-file. Unlike git, it gives
// up on versions that would take long to compare.
package merge

import (
	"bytes"
	"slices"
)

// MaxSize is the size of the largest file that can be merged.
const MaxSize = 1 << 20

// IsText reports whether content can be merged: it has no NUL byte and is not larger than MaxSize.
func IsText(content []byte) bool {
	return len(content) <= MaxSize && bytes.IndexByte(content, 0) < 0
}

// Text applies the changes from base to ours and from base to theirs together, and preserves all bytes of the lines.
// The merge is not clean, and merged is nil, if a version is not text, if different changes overlap or are adjacent, or
// if a version differs too much from base to be compared quickly. The result may be larger than MaxSize.
func Text(base, ours, theirs []byte) (merged []byte, clean bool) {
	switch {
	case !IsText(base) || !IsText(ours) || !IsText(theirs):
		return nil, false
	case bytes.Equal(base, ours):
		return bytes.Clone(theirs), true
	case bytes.Equal(base, theirs) || bytes.Equal(ours, theirs):
		return bytes.Clone(ours), true
	}

	table := lineTable{ids: map[string]lineID{}}
	baseLines := table.split(base)
	ourLines := table.split(ours)
	theirLines := table.split(theirs)
	inOurs, ok := align(baseLines, ourLines)
	if !ok {
		return nil, false
	}
	inTheirs, ok := align(baseLines, theirLines)
	if !ok {
		return nil, false
	}

	// The lines that both sides keep divide the files into sections, which are merged independently.
	merged = make([]byte, 0, max(len(ours), len(theirs)))
	var baseStart, ourStart, theirStart int
	for i := range len(baseLines) + 1 {
		if inOurs[i] == removed || inTheirs[i] == removed {
			continue
		}
		section, ok := choose(baseLines[baseStart:i], ourLines[ourStart:inOurs[i]], theirLines[theirStart:inTheirs[i]])
		if !ok {
			return nil, false
		}
		merged = table.appendText(merged, section...)
		if i < len(baseLines) {
			merged = table.appendText(merged, baseLines[i])
		}
		baseStart = i + 1
		ourStart = inOurs[i] + 1
		theirStart = inTheirs[i] + 1
	}
	return merged, true
}

// choose returns the merged version of a section, unless the two sides changed it differently.
func choose(base, ours, theirs []lineID) (section []lineID, ok bool) {
	if slices.Equal(base, ours) {
		return theirs, true
	}
	return ours, slices.Equal(base, theirs) || slices.Equal(ours, theirs)
}

// lineID identifies the text of a line, including its line ending.
type lineID int32

// lineTable numbers distinct lines, so that comparing two takes constant time.
type lineTable struct {
	ids   map[string]lineID
	texts [][]byte
}

func (t *lineTable) split(content []byte) []lineID {
	lines := make([]lineID, 0, bytes.Count(content, []byte("\n"))+1)
	for text := range bytes.Lines(content) {
		id, found := t.ids[string(text)]
		if !found {
			id = lineID(len(t.texts))
			t.ids[string(text)] = id
			t.texts = append(t.texts, text)
		}
		lines = append(lines, id)
	}
	return lines
}

func (t *lineTable) appendText(content []byte, lines ...lineID) []byte {
	for _, id := range lines {
		content = append(content, t.texts[id]...)
	}
	return content
}
