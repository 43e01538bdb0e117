package main

import (
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
)

var (
	// code matches the parts of a page that show names: fenced blocks, code spans and headings.
	code = regexp.MustCompile("(?s:```.*?```)|`[^`]+`|(?m:^#.*)")
	// word includes a flag's dashes.
	word = regexp.MustCompile(`-*\w+(-\w+)*`)
)

// manual has the words that each page of the user docs shows as code, in lower case.
type manual []sets.Set[string]

func wordsOf(text string) []string { return word.FindAllString(strings.ToLower(text), -1) }

// readManual reads README.md, and the pages in docs except those for contributors.
func readManual(root fs.FS) (manual, error) {
	files := []string{"README.md"}
	err := fs.WalkDir(root, "docs", func(file string, _ fs.DirEntry, err error) error {
		if path.Ext(file) == ".md" && !strings.HasPrefix(file, "docs/contributing/") {
			files = append(files, file)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	var pages manual
	for _, file := range files {
		text, err := fs.ReadFile(root, file)
		if err != nil {
			return nil, err
		}
		shown := strings.Join(code.FindAllString(string(text), -1), " ")
		pages = append(pages, sets.New(wordsOf(shown)...))
	}
	return pages, nil
}

// shown returns the promises of a surface that the manual shows. It shows a name if one page has all of its words, so
// it may keep a name too many. The required parts of a name are kept with it, or they would later look like additions.
func (m manual) shown(s surface, all promises) promises {
	shows := func(name string) bool {
		words := wordsOf(s.labels.ReplaceAllString(name, " "))
		return slices.ContainsFunc(m, func(page sets.Set[string]) bool { return page.HasAll(words...) })
	}
	out := promises{}
	for _, name := range all.names() { // a whole comes before its parts
		_, hasWhole := out[wholeOf(name)]
		isRequiredPart := hasWhole && strings.Contains(all[name], required)
		if isRequiredPart || shows(name) {
			out[name] = all[name]
		}
	}
	return out
}
