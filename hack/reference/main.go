// Command reference generates the parts of the reference that crd-ref-docs cannot. For each API group it writes templates that crd-ref-docs
// includes: the index of resources, the constants and the defaults. It writes the pages of the MCP tools, the plugin and the chart itself.
//
// Run it through hack/update-docs.sh, which builds its inputs.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

type options struct {
	templates, pages string
	plugin, tools    string
}

func main() {
	var o options
	flag.StringVar(&o.templates, "templates", "", "directory with the template directories sandbox and omnia, to which generated.tpl is added")
	flag.StringVar(&o.pages, "pages", "", "directory to write the pages to")
	flag.StringVar(&o.plugin, "plugin", "", "path of the kubectl-sandbox executable")
	flag.StringVar(&o.tools, "tools", "", "file with the output of overlay/main.go.txt")
	flag.Parse()
	if err := o.run(); err != nil {
		fmt.Fprintln(os.Stderr, "reference:", err)
		os.Exit(1)
	}
}

// run must be called in the repository's root.
func (o options) run() error {
	if o.templates == "" || o.pages == "" || o.plugin == "" || o.tools == "" {
		return errors.New("all flags are required: run hack/update-docs.sh")
	}
	for _, output := range []struct {
		file     string
		generate func() (string, error)
	}{
		{filepath.Join(o.templates, "sandbox", "generated.tpl"), sandboxTemplates},
		{filepath.Join(o.templates, "omnia", "generated.tpl"), omniaTemplates},
		{filepath.Join(o.pages, "reference-tools.md"), func() (string, error) { return toolsPage(o.tools) }},
		{filepath.Join(o.pages, "reference-plugin.md"), func() (string, error) { return pluginPage(helpOf(o.plugin)) }},
		{filepath.Join(o.pages, "reference-chart.md"), chartPage},
	} {
		text, err := output.generate()
		if err != nil {
			return err
		}
		if err := os.WriteFile(output.file, []byte(strings.TrimSpace(text)+"\n"), 0o644); err != nil {
			return err
		}
	}
	return nil
}

func sandboxTemplates() (string, error) {
	resources, err := servedResources(discoveryTest, serverSource)
	if err != nil {
		return "", err
	}
	scheme, err := newScheme()
	if err != nil {
		return "", err
	}
	found, err := findDefaults(scheme)
	if err != nil {
		return "", err
	}
	words, err := wordTemplates("apis/sandbox/v1alpha1")
	if err != nil {
		return "", err
	}
	return kindTemplates(resources) + words +
		define("subresources", subresourceRows(resources, scheme)) +
		define("selectors", selectorRows(resources, scheme)) +
		define("default", lookup(found)), nil
}

func omniaTemplates() (string, error) {
	resources, err := customResources("manifests/omnia-crds")
	if err != nil {
		return "", err
	}
	words, err := wordTemplates("apis/omnia/v1alpha1")
	if err != nil {
		return "", err
	}
	return kindTemplates(resources) + words + define("default", ""), nil
}

func define(name, body string) string {
	return fmt.Sprintf("{{ define %q -}}\n%s\n{{- end }}\n", name, strings.TrimSpace(body))
}
