package main

import (
	_ "embed"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// apiIndex is the text of the index, with a %s for each group's table of kinds.
//
//go:embed api-index.md.txt
var apiIndex string

const constantsIntro = "# API constants\n\n" +
	"The labels, annotations and other constants that clients compare against, with their names in Go. Conditions\n" +
	"and reasons are on the page of their [kind](README.md).\n\n"

// apiGroup holds the inputs for the pages of one API group.
type apiGroup struct {
	apiVersion string
	source     string // the directory of the Go package
	note       string // is shown on the page of each kind
	resources  []metav1.APIResource

	types     map[string]string // the Markdown of each type, without a heading
	owners    map[string]string // for each type, the kind whose page shows it
	constants []group
}

// apiPages returns the pages of the API by path. The arguments are the files that crd-ref-docs has written.
func apiPages(sandboxTypes, omniaTypes string) (map[string]string, error) {
	scheme, err := newScheme()
	if err != nil {
		return nil, err
	}
	found, err := findDefaults(scheme)
	if err != nil {
		return nil, err
	}
	sandbox := &apiGroup{
		apiVersion: "sandbox.omnia/v1alpha1",
		source:     "apis/sandbox/v1alpha1",
		note:       "The [API reference](README.md) lists all kinds, and explains defaults, formats and paths.",
	}
	if sandbox.resources, err = servedResources(discoveryTest, serverSource); err != nil {
		return nil, err
	}
	if err := sandbox.load(sandboxTypes, found); err != nil {
		return nil, err
	}
	omnia := &apiGroup{
		apiVersion: "omnia.altairalabs.ai/v1alpha1",
		source:     "apis/omnia/v1alpha1",
		note: "This kind belongs to Omnia, and only the fields that Omnia Sandboxes reads are shown.\n" +
			"The [API reference](README.md) lists all kinds.",
	}
	if omnia.resources, err = customResources("manifests/omnia-crds"); err != nil {
		return nil, err
	}
	if err := omnia.load(omniaTypes, nil); err != nil {
		return nil, err
	}

	pages := map[string]string{
		"api/README.md":    header("apis") + fmt.Sprintf(apiIndex, sandbox.kindTable(), omnia.kindTable()),
		"api/constants.md": header("apis") + constantsIntro,
	}
	for _, g := range []*apiGroup{sandbox, omnia} {
		pages["api/constants.md"] += section(g.apiVersion, g.constantsOf(noKind))
		for _, r := range storedKinds(g.resources) {
			pages["api/"+pageOf(r.Kind)] = g.kindPage(r, scheme)
		}
	}
	return pages, nil
}

// load reads the group's types and constants, and assigns them to its kinds.
func (g *apiGroup) load(typesFile string, d defaults) error {
	rendered, err := os.ReadFile(typesFile)
	if err != nil {
		return err
	}
	text := d.expand(strings.ReplaceAll(string(rendered), "@API_VERSION@", g.apiVersion))
	g.types = map[string]string{}
	for _, part := range strings.Split(text, "\n### ")[1:] {
		name, body, _ := strings.Cut(part, "\n")
		g.types[name] = strings.TrimSpace(body)
	}
	if g.owners, err = typeOwners(g.types, g.resources); err != nil {
		return err
	}
	if g.constants, err = readWords(g.source); err != nil {
		return err
	}
	for _, block := range g.constants {
		if kind := constantsOwner(block.title); kind != noKind && g.owners[kind] != kind {
			return fmt.Errorf("constantRules assigns %q to %s, which is not in %s", block.title, kind, g.apiVersion)
		}
	}
	return nil
}

func pageOf(kind string) string { return strings.ToLower(kind) + ".md" }

var firstSentence = regexp.MustCompile(`(?s)^.*?\.(\s|$)`)

func (g *apiGroup) kindTable() string {
	var table strings.Builder
	table.WriteString(tableHead("Kind", "Resource", "Scope", "Short name", "Description"))
	for _, r := range storedKinds(g.resources) {
		scope := "cluster"
		if r.Namespaced {
			scope = "namespaced"
		}
		summary := cell(firstSentence.FindString(g.types[r.Kind]))
		table.WriteString(row(link(r.Kind), code(r.Name), scope, code(r.ShortNames...), summary))
	}
	return g.resolveLinks(table.String(), noKind)
}

func (g *apiGroup) kindPage(r metav1.APIResource, scheme *runtime.Scheme) string {
	subresources := subresourcesOf(r, g.resources)
	var bodies, specAndStatus, otherTypes strings.Builder
	for _, name := range slices.Sorted(maps.Keys(g.types)) {
		if g.owners[name] != r.Kind || name == r.Kind {
			continue
		}
		text := fmt.Sprintf("### %s\n\n%s\n\n", name, g.types[name])
		switch {
		case isKindOfAny(name, subresources):
			bodies.WriteString(text)
		case name == r.Kind+"Spec" || name == r.Kind+"Status":
			specAndStatus.WriteString(text)
		default:
			otherTypes.WriteString(text)
		}
	}
	page := header(g.source) + fmt.Sprintf("# %s\n\n%s\n\n%s\n\n", r.Kind, g.types[r.Kind], g.note) +
		section("Fields", specAndStatus.String()) +
		section("Field selectors", fieldSelectors(r.Kind, scheme)) +
		section("Subresources", subresourceTable(subresources, scheme)+"\n"+bodies.String()) +
		section("Types", otherTypes.String()) +
		section("Reasons and constants", g.constantsOf(r.Kind))
	return g.resolveLinks(page, r.Kind)
}

// constantsOf returns the blocks of constants that belong to a kind. A long series begins with a list of its titles.
func (g *apiGroup) constantsOf(kind string) string {
	var index, blocks []string
	for _, block := range g.constants {
		if constantsOwner(block.title) == kind {
			index = append(index, "- "+link(block.title)+"\n")
			blocks = append(blocks, block.markdown())
		}
	}
	if len(blocks) <= 3 {
		index = nil
	}
	return strings.Join(index, "") + "\n" + strings.Join(blocks, "")
}

var typeLink = regexp.MustCompile(`\[(\w+)\]\(#\w+\)`)

// resolveLinks adds the file name to each link whose type is not on the page of the given kind.
func (g *apiGroup) resolveLinks(text, kind string) string {
	return typeLink.ReplaceAllStringFunc(text, func(local string) string {
		name := typeLink.FindStringSubmatch(local)[1]
		owner, isType := g.owners[name]
		if !isType || owner == kind {
			return local
		}
		return fmt.Sprintf("[%s](%s#%s)", name, pageOf(owner), anchor(name))
	})
}
