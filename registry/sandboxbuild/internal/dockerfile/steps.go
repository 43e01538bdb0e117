package dockerfile

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/moby/buildkit/frontend/dockerfile/parser"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// runScript runs its first argument as a file, for a here-document that begins with #!.
const runScript = `f=$(mktemp) && printf %s "$1" >"$f" && chmod +x "$f" && "$f"; code=$?; rm -f "$f"; exit $code`

// remote matches the sources that ADD would download.
var remote = regexp.MustCompile(`://|^git@`)

func (c *converter) run(node *parser.Node) error {
	for _, flag := range node.Flags {
		options, isMount := strings.CutPrefix(flag, "--mount=")
		// A cache only saves time. Without the mount, what the command puts there becomes part of the template.
		if flag != "--network=default" && (!isMount || !slices.Contains(strings.Split(options, ","), "type=cache")) {
			return unsupportedFlag(node, flag)
		}
		c.stage.cacheMounts = c.stage.cacheMounts || isMount
	}
	args := c.command(node)
	if len(node.Heredocs) > 0 {
		args = c.withHeredocs(node)
	}
	if len(args) == 0 {
		return errors.New("RUN has an empty list: give a program")
	}
	return c.addStep(v1alpha1.BuildStep{Instruction: v1alpha1.StepRun, Args: args})
}

// withHeredocs returns the command of a RUN with here-documents. One that stands alone is the script itself.
func (c *converter) withHeredocs(node *parser.Node) []string {
	for i, document := range node.Heredocs { // a shell would take a carriage return for a part of a word
		node.Heredocs[i].Content = strings.ReplaceAll(document.Content, "\r\n", "\n")
	}
	line := strings.Join(wordsOf(node), " ")
	if alone, _ := parser.ParseHeredoc(line); alone != nil && len(node.Heredocs) == 1 && len(strings.Fields(line)) == 1 {
		script := contentOf(node.Heredocs[0])
		if strings.HasPrefix(script, "#!") {
			return []string{"/bin/sh", "-c", runScript, "sh", script}
		}
		return slices.Concat(c.stage.shell, []string{script})
	}
	lines := []string{line}
	for _, document := range node.Heredocs {
		lines = append(lines, document.Content+document.Name)
	}
	return slices.Concat(c.stage.shell, []string{strings.Join(lines, "\n")})
}

func contentOf(document parser.Heredoc) string {
	if document.Chomp {
		return parser.ChompHeredocContent(document.Content)
	}
	return document.Content
}

func (c *converter) copy(node *parser.Node, words []string) error {
	step := v1alpha1.BuildStep{Instruction: strings.ToUpper(node.Value)}
	from := ""
	for _, flag := range node.Flags {
		switch name, value, _ := strings.Cut(flag, "="); name {
		case "--chown":
			step.User = value
		case "--chmod":
			step.Mode = value
		case "--link": // it is about layers
		case "--from":
			if step.Instruction == v1alpha1.StepAdd || len(node.Heredocs) > 0 {
				return unsupportedFlag(node, flag)
			}
			from = value
		default:
			return unsupportedFlag(node, flag)
		}
	}
	if len(words) < 2 {
		return fmt.Errorf("%s has no destination: give a source and a destination", step.Instruction)
	}
	sources, destination := words[:len(words)-1], words[len(words)-1]
	step.Args = words
	if from != "" {
		return c.copyFrom(from, step)
	}
	if len(node.Heredocs) == 0 {
		step.Files = c.file.Files
		return cmp.Or(c.addSources(node, sources), c.addStep(step))
	}
	if len(node.Heredocs) != len(sources) {
		return errors.New("a COPY of both files and here-documents is not supported: write two")
	}
	for _, document := range node.Heredocs {
		step.Args = []string{literal(document.Name), destination}
		step.Content = contentOf(document)
		step.Expand = document.Expand
		if err := c.addStep(step); err != nil {
			return err
		}
	}
	return nil
}

func (c *converter) copyFrom(from string, step v1alpha1.BuildStep) (err error) {
	if err := c.addStep(step); err != nil {
		return err
	}
	c.stage.steps[len(c.stage.steps)-1].from, err = c.stageToCopy(from)
	return err
}

func (c *converter) addSources(node *parser.Node, sources []string) error {
	for _, source := range sources {
		if strings.EqualFold(node.Value, "ADD") && remote.MatchString(source) {
			return fmt.Errorf("ADD %.200s is not supported: download it with RUN", source)
		}
		if strings.ContainsAny(source, `$'"\`) { // only the tool server can evaluate it
			source = "."
		}
		c.stage.sources = append(c.stage.sources, source)
	}
	return nil
}
