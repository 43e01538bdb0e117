package main

import (
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
)

// helpFunc returns the help text of the command with the given path, such as key create.
type helpFunc func(path []string) (string, error)

func helpOf(program string) helpFunc {
	return func(path []string) (string, error) {
		cmd := exec.Command(program, append(slices.Clone(path), "--help")...)
		cmd.Env = []string{"HOME=/home/user"} // some defaults come from the environment
		text, err := cmd.CombinedOutput()
		if err != nil {
			return "", fmt.Errorf("running %s: %w\n%s", cmd, err, text)
		}
		return string(text), nil
	}
}

// Parts of cobra's help.
var (
	commandList = regexp.MustCompile(`(?m)^[\w ]*[Cc]ommands:\n((?:  .*\n)+)`)
	flagList    = regexp.MustCompile(`(?m)^Flags:\n((?:  .*\n)+)`)
	// repeated is the same for every command: the help flag, the global flags and all that follows them.
	repeated = regexp.MustCompile(`(?m)^ +-h, --help\b.*\n|^Global Flags:\n(?s:.*)`)
)

const pluginIntro = "# Plugin reference\n\n" +
	"The commands of `kubectl sandbox`, as `kubectl sandbox COMMAND --help` prints them. The plugin uses your\n" +
	"kubeconfig and your own permissions. For the API, see the [API reference](api/README.md).\n\n"

func pluginPage(help helpFunc) (string, error) {
	root, err := help(nil)
	if err != nil {
		return "", err
	}
	commands, err := readCommands(help, nil, root)
	if err != nil {
		return "", err
	}
	flags := flagList.FindStringSubmatch(root)
	if len(commands) == 0 || flags == nil {
		return "", fmt.Errorf("the plugin's help lists no commands or no flags:\n%s", root)
	}
	var b strings.Builder
	b.WriteString(header("pkg/plugin") + pluginIntro + tableHead("Command", "Description"))
	for _, c := range commands {
		b.WriteString(row(link(c.name), cell(c.summary)))
	}
	b.WriteString("\n## Global flags\n\nkubectl's other connection flags, such as `--as` and `--token`, also work.\n\n")
	fmt.Fprintf(&b, "```text\n%s```\n", flags[1])
	for _, c := range commands {
		fmt.Fprintf(&b, "\n## %s\n\n```text\n%s\n```\n", c.name, c.help)
	}
	return b.String(), nil
}

type command struct{ name, summary, help string }

// readCommands returns the commands that a help text lists, each followed by its own subcommands.
func readCommands(help helpFunc, parent []string, parentHelp string) ([]command, error) {
	var commands []command
	for _, list := range commandList.FindAllStringSubmatch(parentHelp, -1) {
		for line := range strings.Lines(list[1]) {
			name, summary, _ := strings.Cut(strings.TrimSpace(line), " ")
			if name == "help" {
				continue
			}
			path := append(slices.Clone(parent), name)
			text, err := help(path)
			if err != nil {
				return nil, err
			}
			children, err := readCommands(help, path, text)
			if err != nil {
				return nil, err
			}
			own := strings.TrimSpace(repeated.ReplaceAllString(text, ""))
			own = strings.TrimSpace(strings.TrimSuffix(own, "Flags:"))
			commands = append(commands, command{name: strings.Join(path, " "), summary: summary, help: own})
			commands = append(commands, children...)
		}
	}
	return commands, nil
}
