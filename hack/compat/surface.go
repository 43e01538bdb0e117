package main

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
)

// surface is one way in which programs depend on the product.
type surface struct {
	name string
	// users says whom a change breaks.
	users string
	read  func(ctx context.Context, root string) (promises, error)
}

var surfaces = []surface{
	{"openapi", "API clients and manifests", readAPI},
	{"commands", "command lines", readCommands},
	{"chart", "Helm values", readChart},
	{"tools", "agents and MCP clients", readTools},
	{"routes", "HTTP clients and E2B's SDKs", readRoutes},
	{"python", "Python programs", readPython},
	{"typescript", "TypeScript programs", readTypeScript},
}

// promises maps the name of everything that a surface offers to what must stay true of it, such as its type and its default. The name of a
// part is the name of the whole, a dot, and the part's own.
type promises map[string]string

// required is in the value of an input that callers must give.
const required = "(required)"

// String returns the promises as they are recorded: a sorted line for each, with a tab before the value.
func (p promises) String() string {
	var out strings.Builder
	for _, name := range slices.Sorted(maps.Keys(p)) {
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

func (s surface) recordFile(folder string) string { return filepath.Join(folder, s.name+".txt") }

// compare returns what has been removed or changed, and the new required parts of what existed before.
func (s surface) compare(released, offered promises) []breakage {
	var out []breakage
	add := func(name, how string) {
		out = append(out, breakage{change: s.name + ": " + name + ": " + how, users: s.users})
	}
	// The record of a Python attribute does not say that it held a function, nor what that took.
	becameMethod := func(name string) bool {
		was, existed := released[name]
		_, wasMethod := released[name+".self"]
		_, isMethod := offered[name+".self"]
		return existed && was == "" && !wasMethod && isMethod
	}
	for _, name := range slices.Sorted(maps.Keys(released)) {
		now, exists := offered[name]
		_, hadWhole := released[wholeOf(name)]
		_, hasWhole := offered[wholeOf(name)]
		switch {
		case !exists && hadWhole && !hasWhole: // the removal of the whole says it all
		case !exists:
			add(name, "removed")
		case becameMethod(name):
		case now != released[name] && now+" "+required != released[name]: // an input may become optional
			add(name, fmt.Sprintf("changed from [%s] to [%s]", released[name], now))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(offered)) {
		_, existed := released[name]
		_, hadWhole := released[wholeOf(name)]
		if !existed && hadWhole && strings.Contains(offered[name], required) && !becameMethod(wholeOf(name)) {
			add(name, "added as required")
		}
	}
	return out
}

func wholeOf(name string) string { return name[:max(strings.LastIndex(name, "."), 0)] }
