// Command reference writes the generated pages of docs/reference: the API, the MCP tools, the plugin, the chart, the
// servers' flags and the client packages.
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

func main() {
	inputs := flag.String("inputs", "", "directory with the programs and files that hack/update-docs.sh has built")
	out := flag.String("out", "", "directory to write the pages to")
	flag.Parse()
	if err := run(*inputs, *out); err != nil {
		fmt.Fprintln(os.Stderr, "reference:", err)
		os.Exit(1)
	}
}

// run must be called in the repository's root.
func run(inputs, out string) error {
	if inputs == "" || out == "" {
		return errors.New("all flags are required: run hack/update-docs.sh")
	}
	input := func(name string) string { return filepath.Join(inputs, name) }
	pages, err := apiPages(input("sandbox.md"), input("omnia.md"))
	if err != nil {
		return err
	}
	if pages["tools.md"], err = toolsPage(input("tools.json")); err != nil {
		return err
	}
	if pages["plugin.md"], err = pluginPage(helpOf(input("kubectl-sandbox"))); err != nil {
		return err
	}
	if pages["chart.md"], err = chartPage(); err != nil {
		return err
	}
	pages["flags.md"], err = flagsPage(helpOf(input("sandbox-apiserver")), helpOf(input("sandbox-gateway")))
	if err != nil {
		return err
	}
	for _, language := range []string{"python", "typescript"} {
		body, err := os.ReadFile(input(language + ".md"))
		if err != nil {
			return err
		}
		pages[language+".md"] = header("clients/"+language) + string(body)
	}
	if err := os.MkdirAll(filepath.Join(out, "api"), 0o755); err != nil {
		return err
	}
	for name, text := range pages {
		if err := os.WriteFile(filepath.Join(out, name), []byte(strings.TrimSpace(text)+"\n"), 0o644); err != nil {
			return err
		}
	}
	return nil
}
