package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
)

const toolsIntro = "# MCP tool reference\n\n" +
	"The tools that a sandbox offers over the Model Context Protocol (MCP), with the descriptions that a model\n" +
	"receives. The [gateway](../use/frameworks.md) has no tools of its own: it serves those of the caller's\n" +
	"sandbox.\n\n"

const toolServerIntro = "A class with `toolServer` has these tools; see [Clients](../use/clients.md).\n" +
	"`run_code` is listed only if the image has Python, bash or Node.js. The languages, shell,\n" +
	"working directory, user and limits in the descriptions depend on the class. The ones below are examples."

const browserIntro = "A class that runs the image `sandbox-browser` has these tools; see\n" +
	"[Enrolment](../use/enrolment.md)."

// tool is an entry of the result of tools/list.
type tool struct {
	Name, Description         string
	InputSchema, OutputSchema schema
}

type schema struct {
	Type, Description string
	Required          []string
	Properties        map[string]schema
	Items             *schema
}

func toolsPage(file string) (string, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	var lists struct{ ToolServer, Browser struct{ Tools []tool } }
	if err := json.Unmarshal(text, &lists); err != nil {
		return "", fmt.Errorf("reading the tool lists: %w", err)
	}
	if len(lists.ToolServer.Tools) == 0 || len(lists.Browser.Tools) == 0 {
		return "", fmt.Errorf("a server lists no tools: %.200s", text)
	}
	return header("pkg/toolserver and pkg/browser") + toolsIntro +
		toolSection("Tool server", toolServerIntro, lists.ToolServer.Tools) +
		toolSection("Browser", browserIntro, lists.Browser.Tools), nil
}

func toolSection(title, intro string, tools []tool) string {
	var b strings.Builder
	fmt.Fprintf(&b, "## %s\n\n%s\n\n", title, intro)
	for _, t := range tools {
		fmt.Fprintf(&b, "- %s\n", link(t.Name))
	}
	for _, t := range tools {
		fmt.Fprintf(&b, "\n### %s\n\n%s\n", t.Name, cell(t.Description))
		if rows := t.InputSchema.rows(""); rows != "" {
			b.WriteString("\n" + tableHead("Argument", "Type", "Required", "Description") + rows)
		}
		if rows := t.OutputSchema.rows(""); rows != "" {
			b.WriteString("\n" + tableHead("Result field", "Type", "Always present", "Description") + rows)
		}
	}
	return b.String() + "\n"
}

// rows returns a row for each property, the required ones first. The properties of an array's items follow the array.
func (s schema) rows(prefix string) string {
	optional := slices.DeleteFunc(slices.Sorted(maps.Keys(s.Properties)), func(name string) bool { return slices.Contains(s.Required, name) })
	var b strings.Builder
	for _, name := range slices.Concat(s.Required, optional) {
		property := s.Properties[name]
		required := "no"
		if slices.Contains(s.Required, name) {
			required = "yes"
		}
		typeName, nested := property.Type, property.rows(prefix+name+".")
		if property.Items != nil {
			typeName += " of " + property.Items.Type
			nested = property.Items.rows(prefix + name + "[].")
		}
		b.WriteString(row(code(prefix+name), typeName, required, cell(property.Description)) + nested)
	}
	return b.String()
}
