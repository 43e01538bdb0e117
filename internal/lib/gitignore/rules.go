package gitignore

import (
	"bytes"
	"path"
	"regexp"
	"strings"

	library "github.com/git-pkgs/gitignore"
)

// rules holds the patterns of one .gitignore file.
//
// The library also matches every parent of a path. That is slow, and it is wrong for a single file, because another
// file may have re-included the parent. To prevent it, both lists end in a pattern that re-includes all directories,
// and every path is looked up as a file. The list for directories therefore has its trailing slashes removed.
type rules struct {
	forFiles       library.Matcher
	forDirectories library.Matcher

	// prefix is the file's directory with a trailing slash, or empty for the root.
	prefix string
	// outer belongs to the next .gitignore file towards the root.
	outer *rules

	// These add up to the worst-case cost of matching one path.
	fixedCost       int64
	costPerNameByte int64
	costPerPathByte int64
}

// parse returns the rules of a .gitignore file, or nil if it has no patterns.
func parse(content []byte, used *usage) (*rules, error) {
	var r *rules
	for line := range bytes.Lines(bytes.TrimPrefix(content, []byte("\uFEFF"))) {
		pattern := patternOf(string(line))
		if pattern == "" {
			continue
		}
		used.patterns++
		used.patternBytes += len(pattern)
		if len(pattern) > maxPatternSize || used.patterns > maxPatterns || used.patternBytes > maxPatternBytes {
			return nil, ErrTooComplex
		}
		if r == nil {
			r = &rules{costPerPathByte: 1}
		}
		r.add(pattern)
	}
	if r != nil {
		addPattern(&r.forFiles, "!*/")
		addPattern(&r.forDirectories, "!*/")
	}
	return r, nil
}

// patternOf returns the pattern on a line, or "" if there is none.
func patternOf(line string) string {
	if strings.HasPrefix(line, "#") {
		return ""
	}
	line = strings.TrimSuffix(strings.TrimSuffix(line, "\n"), "\r")
	line, _, _ = strings.Cut(line, "\x00")
	pattern := strings.TrimRight(line, " ")
	if len(pattern) < len(line) && endsInEscape(pattern) {
		return pattern + " "
	}
	return pattern
}

// endsInEscape reports whether the last byte of s is a backslash that is not itself escaped.
func endsInEscape(s string) bool {
	return (len(s)-len(strings.TrimRight(s, `\`)))%2 == 1
}

func (r *rules) add(pattern string) {
	glob, onlyDirectories := strings.CutSuffix(pattern, "/")
	if endsInEscape(glob) || strings.HasPrefix(strings.TrimPrefix(glob, "!"), `\/`) {
		return // Git never matches such a pattern, but the library would.
	}
	r.addCost(glob)
	glob = rewrite(glob)
	addPattern(&r.forDirectories, glob)
	if !onlyDirectories {
		addPattern(&r.forFiles, glob)
	}
}

// addPattern adds a whole line, so that the library does not strip a leading BOM or a trailing CR a second time.
func addPattern(m *library.Matcher, pattern string) {
	m.AddPatterns([]byte("\n"+pattern+"\r\n"), "")
}

var (
	// special matches an escaped character, a bracket expression or a trailing space.
	special        = regexp.MustCompile(`\\.|\[[!^]?\]?(?:\[:[a-z]+:\]|\\.|[^\]\\])*\]| $`)
	characterRange = regexp.MustCompile(`([[:alnum:]])-[[:alnum:]]`)
)

// rewrite returns an equivalent glob without the constructs that the library reads differently from git. The library
// splits a glob at every slash, even at one that is escaped or in brackets, and it trims trailing spaces.
//
// Some differences remain: "**\/" is read as "**/", and a range in brackets may match differently if it has a slash at
// one end, or if it is reversed and has punctuation at one end.
func rewrite(glob string) string {
	rewritten := special.ReplaceAllStringFunc(glob, func(token string) string {
		switch token {
		case " ":
			return `\ `
		case `\/`:
			return "/"
		default:
			// In git, a reversed range such as a-Z still matches its first character.
			token = characterRange.ReplaceAllString(token, "${1}${0}")
			// Brackets never match a slash, and no name contains a NUL.
			return strings.ReplaceAll(token, "/", "\x00")
		}
	})
	if !strings.Contains(glob, "/") || strings.Contains(rewritten, "/") {
		return rewritten
	}
	// A slash in brackets still anchors the pattern.
	if rest, negated := strings.CutPrefix(rewritten, "!"); negated {
		return "!/" + rest
	}
	return "/" + rewritten
}

// addCost accounts for the library's backtracking: it retries what follows a star at every position of the text, and
// scans ahead at every "[:".
func (r *rules) addCost(glob string) {
	const overhead = 4
	scans := 1 + strings.Count(glob, "[:")
	r.fixedCost += int64(overhead + scans*len(glob))
	star := strings.IndexByte(glob, '*')
	if star < 0 {
		return
	}
	retried := int64(scans * (len(glob) - star))
	if strings.Contains(glob, "/") {
		r.costPerPathByte += retried
	} else {
		r.costPerNameByte += retried
	}
}

// cost returns an upper estimate of the byte comparisons that match needs for a path.
func (r *rules) cost(relative string) int64 {
	return r.fixedCost + r.costPerNameByte*int64(len(path.Base(relative))) + r.costPerPathByte*int64(len(relative))
}

// match finds the last pattern that matches the path itself, regardless of its parents.
func (r *rules) match(relative string, isDirectory bool) library.MatchResult {
	if isDirectory {
		return r.forDirectories.MatchDetail(relative)
	}
	return r.forFiles.MatchDetail(relative)
}
