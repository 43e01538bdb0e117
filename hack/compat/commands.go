package main

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/hack/image"
)

// readCommands reads the commands and the flags of all programs from their help.
func readCommands(ctx context.Context, root string) (promises, error) {
	folders, err := os.ReadDir(filepath.Join(root, "cmd"))
	if err != nil {
		return nil, err
	}
	out := promises{}
	for _, folder := range folders {
		program, err := image.Built(ctx, root, "./cmd/"+folder.Name())
		if err != nil {
			return nil, err
		}
		if err := addCommand(ctx, out, program, nil); err != nil {
			return nil, err
		}
	}
	return out, nil
}

func addCommand(ctx context.Context, to promises, program string, path []string) error {
	cmd := exec.CommandContext(ctx, program, append(slices.Clone(path), "--help")...)
	cmd.Env = []string{"HOME=/home/user"} // some defaults come from the environment
	text, err := cmd.CombinedOutput()
	if len(text) == 0 { // some programs exit with an error after their help
		return err
	}
	name := strings.Join(append([]string{filepath.Base(program)}, path...), " ")
	subs := to.addHelp(name, string(text))
	if len(path) == 0 && len(subs) == 0 && strings.Contains(string(text), "\nUsage:\n") {
		if subs, err = completedCommands(ctx, program); err != nil {
			return err
		}
	}
	for _, sub := range subs {
		if err := addCommand(ctx, to, program, append(slices.Clone(path), sub)); err != nil {
			return err
		}
	}
	return nil
}

// completedCommands returns the commands that a cobra program offers for completion. The help of Kubernetes' servers
// lists none.
func completedCommands(ctx context.Context, program string) ([]string, error) {
	text, err := output(exec.CommandContext(ctx, program, "__complete", ""))
	var names []string
	for line := range strings.Lines(string(text)) {
		if name, _, described := strings.Cut(line, "\t"); described && name != "help" && name != "completion" {
			names = append(names, name)
		}
	}
	return names, err
}

var (
	// flagLine begins a flag in the help of pflag or of the standard library: shorthand, name, and the placeholder of its value.
	flagLine     = regexp.MustCompile(`(?m)^(?:  -(\w), --|      --|  -)([\w-]+)( \S+)?`)
	defaultValue = regexp.MustCompile(`\(default (.*)\)$`)
	// The sections of cobra's help.
	commandList = regexp.MustCompile(`(?m)^[\w ]*(?:Commands|commands):\n((?:  .*\n)+)`)
	aliasList   = regexp.MustCompile(`(?m)^Aliases:\n +(.*)`)
)

// addHelp adds a command with the flags and aliases that its help lists, and returns its subcommands.
func (p promises) addHelp(name, help string) []string {
	p[name] = ""
	starts := flagLine.FindAllStringIndex(help, -1)
	for i, start := range starts {
		entry := help[start[0]:]
		if i+1 < len(starts) {
			entry = help[start[0]:starts[i+1][0]]
		}
		p.addFlag(name, entry)
	}
	if aliases := aliasList.FindStringSubmatch(help); aliases != nil {
		for alias := range strings.SplitSeq(aliases[1], ", ") {
			p[name+" alias "+alias] = ""
		}
	}
	return subcommands(name, help)
}

func (p promises) addFlag(command, entry string) {
	match := flagLine.FindStringSubmatch(entry)
	shorthand, name, value := match[1], command+" --"+match[2], "switch"
	if match[3] != "" {
		value = "takes a value"
	}
	entry, _, _ = strings.Cut(entry, "\n\n") // the last flag of a section is followed by other text
	if preset := defaultValue.FindStringSubmatch(strings.TrimSpace(entry)); preset != nil {
		value += ", default " + preset[1]
	}
	p[name] = value
	if shorthand != "" {
		p[command+" -"+shorthand] = "--" + match[2]
	}
}

// subcommands reads cobra's lists of commands, and usage lines such as "sandbox-tools check|remove ...".
func subcommands(name, help string) []string {
	var out []string
	for _, list := range commandList.FindAllStringSubmatch(help, -1) {
		for line := range strings.Lines(list[1]) {
			out = append(out, strings.Fields(line)[0])
		}
	}
	if strings.HasPrefix(help, "usage: ") {
		for _, usage := range regexp.MustCompile(regexp.QuoteMeta(name)+` ([a-z][a-z|-]*)`).FindAllStringSubmatch(help, -1) {
			out = append(out, strings.Split(usage[1], "|")...)
		}
	}
	return slices.DeleteFunc(out, func(sub string) bool { return sub == "help" || sub == "completion" })
}
