package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
)

const valuesFile = "hack/release/chart/values.yaml"

const chartIntro = "# Helm chart reference\n\n" +
	"The values of the Helm chart. With the defaults, the chart installs the same objects as `install.yaml`.\n" +
	"For the steps, see [Install](../operate/install.md).\n\n"

var (
	valueLine = regexp.MustCompile(`^((?:  )*)(\w+):(?: (.+))?$`)
	// imagePlaceholder is replaced when a release is built.
	imagePlaceholder = regexp.MustCompile(`^"@\w+_IMAGE@"$`)
)

func chartPage() (string, error) {
	text, err := os.ReadFile(valuesFile)
	if err != nil {
		return "", err
	}
	rows, err := valueRows(string(text))
	if err != nil {
		return "", fmt.Errorf("%s: %w", valuesFile, err)
	}
	return header(valuesFile) + chartIntro + tableHead("Value", "Default", "Description") + rows, nil
}

// valueRows returns a row for each value, and for each group of values that has a comment. The comment directly above a key describes it.
func valueRows(values string) (string, error) {
	var rows strings.Builder
	var path, comment []string
	for i, line := range strings.Split(values, "\n") {
		trimmed := strings.TrimSpace(line)
		if trimmed == "" {
			comment = nil
			continue
		}
		if text, ok := strings.CutPrefix(trimmed, "#"); ok {
			comment = append(comment, text)
			continue
		}
		match := valueLine.FindStringSubmatch(line)
		if match == nil || len(match[1])/2 > len(path) {
			return "", fmt.Errorf("line %d: write each value on one line as KEY: VALUE, indented by two spaces for each level", i+1)
		}
		path = append(path[:len(match[1])/2], match[2])
		name, value := strings.Join(path, "."), match[3]
		switch {
		case len(comment) > 0:
			rows.WriteString(row(code(name), defaultCell(value), cell(strings.Join(comment, " "))))
		case value != "":
			return "", fmt.Errorf("line %d: describe %s in a comment directly above it", i+1, name)
		}
		comment = nil
	}
	return rows.String(), nil
}

func defaultCell(value string) string {
	switch {
	case value == "":
		return ""
	case imagePlaceholder.MatchString(value):
		return "the release's image"
	default:
		return code(value)
	}
}
