package main

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// surface is one way in which programs depend on the product.
type surface struct {
	name string
	read func(ctx context.Context, root string) (promises, error)
	// labels matches the parts of a name that the docs need not show, because only the record uses them.
	labels *regexp.Regexp
}

// The Go API comes first: if it does not compile, the programs do not either, and its error says more.
var surfaces = []surface{
	{"go", readGo, regexp.MustCompile(`^\S+ `)},
	{"openapi", readAPI, regexp.MustCompile(`^route |\.=.*`)},
	{"commands", readCommands, regexp.MustCompile(`^kubectl-| alias |^sandbox-apiserver snapshot-store`)},
	{"chart", readChart, regexp.MustCompile(`^(default of )?values|^definition .*|\.=.*`)},
	{"tools", readTools, regexp.MustCompile(`^\S+ |\.(input|output)\b`)},
	{"routes", readRoutes, regexp.MustCompile(`^\w+ `)},
	{"python", readPython, regexp.MustCompile(`^Client\.__init__|\.__a?(enter|exit|iter|next)__.*`)},
	{"typescript", readTypeScript, regexp.MustCompile(`^export |^Client\.constructor|\.\[.*|^\w*(Options?|Settings)\.`)},
}

// promises maps the name of everything that a surface offers to what must stay true of it, such as its type and its default. The name of a
// part is the name of the whole, a dot, and the part's own.
type promises map[string]string

// required is in the value of an input that callers must give.
const required = "(required)"

func (p promises) names() []string { return slices.Sorted(maps.Keys(p)) }

// String returns the promises as they are recorded: a sorted line for each, with a tab before the value.
func (p promises) String() string {
	var out strings.Builder
	for _, name := range p.names() {
		fmt.Fprintln(&out, strings.TrimSuffix(name+"\t"+p[name], "\t"))
	}
	return out.String()
}

func parsePromises(text string) promises {
	out := promises{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		out[name] = value
	}
	return out
}

func (s surface) recordFile(root string) string {
	return filepath.Join(root, recordFolder, s.name+".txt")
}

// compare returns what has been removed or changed, and the new required parts of what existed before.
func (s surface) compare(released, offered promises) []string {
	var out []string
	add := func(name, how string) { out = append(out, s.name+": "+name+": "+how) }
	for _, name := range released.names() {
		now, exists := offered[name]
		_, hadWhole := released[wholeOf(name)]
		_, hasWhole := offered[wholeOf(name)]
		switch {
		case !exists && hadWhole && !hasWhole: // the removal of the whole says it all
		case !exists:
			add(name, "removed")
		case now != released[name] && now+" "+required != released[name]: // an input may become optional
			add(name, fmt.Sprintf("changed from [%s] to [%s]", released[name], now))
		}
	}
	for _, name := range offered.names() {
		_, existed := released[name]
		_, hadWhole := released[wholeOf(name)]
		if !existed && hadWhole && strings.Contains(offered[name], required) {
			add(name, "added as required")
		}
	}
	return out
}

func wholeOf(name string) string { return name[:max(strings.LastIndex(name, "."), 0)] }
