package main

import (
	"fmt"
	"strings"
)

// header begins a page that is generated from source. hack/update-docs.sh identifies its own pages by it.
func header(source string) string {
	return fmt.Sprintf("<!-- Generated from %s by hack/update-docs.sh. Do not edit: run `make generate`. -->\n\n", source)
}

// section returns a second-level section, or nothing if the body is blank.
func section(title, body string) string {
	body = strings.TrimSpace(body)
	if body == "" {
		return ""
	}
	return fmt.Sprintf("## %s\n\n%s\n\n", title, body)
}

// row returns a table row.
func row(cells ...string) string { return "| " + strings.Join(cells, " | ") + " |\n" }

// tableHead returns the first two lines of a table.
func tableHead(columns ...string) string {
	return row(columns...) + strings.Repeat("| --- ", len(columns)) + "|\n"
}

// cell escapes text for a table cell.
func cell(text string) string {
	return strings.NewReplacer("<", "&lt;", "|", `\|`).Replace(strings.Join(strings.Fields(text), " "))
}

// code formats words as a comma-separated list of code spans.
func code(words ...string) string {
	if len(words) == 0 {
		return ""
	}
	return "`" + strings.Join(words, "`, `") + "`"
}

// link returns a link to a heading of the same page.
func link(title string) string { return fmt.Sprintf("[%s](#%s)", title, anchor(title)) }

// anchor returns the anchor that GitHub gives a heading.
func anchor(title string) string {
	var b strings.Builder
	for _, r := range strings.ToLower(title) {
		switch {
		case r == ' ':
			b.WriteRune('-')
		case r == '-' || r == '_' || r >= 'a' && r <= 'z' || r >= '0' && r <= '9':
			b.WriteRune(r)
		}
	}
	return b.String()
}
