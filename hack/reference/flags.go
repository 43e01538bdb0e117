package main

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

const flagsIntro = "# Server flags\n\n" +
	"The flags of the three servers, as `--help` describes them. The defaults are those of the programs, and the\n" +
	"manifests override some of them. If no default is given, it is empty, zero or false. With Helm, use the\n" +
	"[chart's value](chart.md) for a flag if there is one. Otherwise, add the flag to `extraArgs`,\n" +
	"`gateway.extraArgs` or `snapshots.extraArgs`.\n\n"

const serverIntro = "The server also accepts the generic flags of a Kubernetes API server, such as\n" +
	"`--etcd-servers` and `--tracing-config-file`. Run `sandbox-apiserver --help` to list them.\n\n"

const storeIntro = "The snapshot store runs as `sandbox-apiserver snapshot-store`.\n\n"

// firstGenericSection follows the project's own sections in the server's help.
const firstGenericSection = "\nEtcd flags:\n"

var (
	flagSection = regexp.MustCompile(`(?m)^(\w[\w ]*) flags:\n((?:\n| .*\n)+)`)
	// flagStart matches a flag's name and type, as both flag and pflag print them.
	flagStart   = regexp.MustCompile(`(?m)^ {2,6}(?:-\w, )?--?([\w-]+)(?:\[=true\|false\]| (\S+))?`)
	flagDefault = regexp.MustCompile(`^(.*) \(default(:?) (.*)\)$`)
)

// variableDefaults describes the defaults that depend on where the server runs or how it was built.
var variableDefaults = map[string]string{
	"namespace":    "the pod's namespace",
	"tools-image":  "the release's image",
	"egress-image": "the release's image",
}

func flagsPage(server, gateway helpFunc) (string, error) {
	serverHelp, err := server(nil)
	if err != nil {
		return "", err
	}
	gatewayHelp, err := gateway(nil)
	if err != nil {
		return "", err
	}
	storeHelp, err := server([]string{"snapshot-store"})
	if err != nil {
		return "", err
	}
	own, _, found := strings.Cut(serverHelp, firstGenericSection)
	if !found {
		return "", fmt.Errorf("the server's help has no section %q, at which its own flags end", firstGenericSection)
	}
	var tables strings.Builder
	for _, match := range flagSection.FindAllStringSubmatch(own, -1) {
		fmt.Fprintf(&tables, "### %s\n\n%s\n", match[1], flagTable(match[2]))
	}
	return header("the programs' --help") + flagsIntro +
		section("sandbox-apiserver", serverIntro+tables.String()) +
		section("sandbox-gateway", flagTable(gatewayHelp)) +
		section("sandbox-snapshot-store", storeIntro+flagTable(storeHelp)), nil
}

// flagTable turns a help text that ends with a list of flags into a table.
func flagTable(help string) string {
	var table strings.Builder
	table.WriteString(tableHead("Flag", "Type", "Default", "Description"))
	usages := flagStart.Split(help, -1)[1:]
	for i, match := range flagStart.FindAllStringSubmatch(help, -1) {
		name := match[1]
		description, value := cutDefault(cell(usages[i]))
		value = cmp.Or(variableDefaults[name], value)
		table.WriteString(row(code("--"+name), cmp.Or(match[2], "bool"), value, description))
	}
	return table.String()
}

// cutDefault removes "(default VALUE)" or "(default: PROSE)" from the end of a flag's usage.
func cutDefault(usage string) (description, value string) {
	match := flagDefault.FindStringSubmatch(usage)
	if match == nil {
		return usage, ""
	}
	description = match[1]
	value = match[3]
	if match[2] == ":" {
		return description, value
	}
	if unquoted, err := strconv.Unquote(value); err == nil {
		value = unquoted
	}
	return description, code(value)
}
