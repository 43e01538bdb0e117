// Package dockerfile converts a Dockerfile into the recipe of a build, and refuses what a build cannot honour. It
// leaves the variables in steps to the tool server, which alone knows those of the image.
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

const (
	// maxTitle is how much of an instruction the title of its step has.
	maxTitle = 200
	// These bound what a short Dockerfile can make of the server's memory, by repeating its shell or its ARGs.
	maxRecipe      = 256 << 10
	maxGlobals     = 100
	maxGlobalValue = 1 << 10
	// stringSize is the memory that a string takes beside its bytes.
	stringSize = 16
)

var errTooManyGlobals = fmt.Errorf("there may be %d ARGs before FROM, of %d bytes each: declare the others after it",
	maxGlobals, maxGlobalValue)

// platformArgs get their values from the node.
var platformArgs = []string{"TARGETOS", "TARGETARCH", "TARGETPLATFORM", "BUILDOS", "BUILDARCH", "BUILDPLATFORM"}

var platformVariable = regexp.MustCompile(`\$\{?((TARGET|BUILD)(OS|ARCH))\b`)

// converter has the state between two instructions.
type converter struct {
	file v1alpha1.Dockerfile
	// globals are the ARGs before FROM.
	globals map[string]string
	// architecture is set once a global depends on it.
	architecture string
	// title describes the current instruction.
	title string
	// size is that of the steps and commands so far.
	size int
	work work

	// stage is the last of stages; nil before the first FROM.
	stage  *stage
	stages []*stage
	// named has the stages by their names in lower case, and copiedImages those that stand for the image of a COPY.
	named, copiedImages map[string]*stage
}

// Convert returns the recipe of a Dockerfile. An error names the line.
func Convert(file v1alpha1.Dockerfile) (v1alpha1.BuildRecipe, v1alpha1.DockerfileInfo, error) {
	c := &converter{
		file: file, globals: map[string]string{}, named: map[string]*stage{}, copiedImages: map[string]*stage{},
	}
	err := c.convert()
	target := c.stage
	if file.Target != "" {
		target = c.named[strings.ToLower(file.Target)]
	}
	if err == nil && target == nil {
		err = fmt.Errorf("it has no stage %.100q: give a target that follows AS in a FROM", file.Target)
	}
	if err != nil {
		return v1alpha1.BuildRecipe{}, v1alpha1.DockerfileInfo{}, err
	}
	recipe, info, err := link(target, c.architecture)
	recipe.DockerDefaults = file.DockerDefaults
	if !file.NoStart {
		recipe.Start = slices.Concat(info.Entrypoint, info.Cmd)
	}
	return recipe, info, err
}

func (c *converter) convert() error {
	if err := c.work.spendOnParsing(c.file.Text); err != nil {
		return err
	}
	parsed, err := parser.Parse(strings.NewReader(c.file.Text))
	if located, ok := errors.AsType[*parser.LocationError](err); ok && len(slices.Concat(located.Locations...)) > 0 {
		return fmt.Errorf("line %d: %w", max(slices.Concat(located.Locations...)[0].Start.Line, 1), err)
	}
	if err != nil {
		return err
	}
	if parsed.EscapeToken != '\\' {
		return errors.New("line 1: the directive escape is not supported: remove it, and use backslashes")
	}
	for _, node := range parsed.AST.Children {
		c.title = fmt.Sprintf("line %d: %.*s", node.StartLine, maxTitle, strings.Join(strings.Fields(node.Original), " "))
		err := c.add(node)
		if err == nil {
			continue
		}
		err = fmt.Errorf("line %d: %w", node.StartLine, err)
		if c.stage == nil || errors.Is(err, errInvalidFrom) || c.size > maxRecipe || c.work > maxWork {
			return err
		}
		c.stage.err = cmp.Or(c.stage.err, err)
	}
	if c.stage == nil {
		return errors.New("it has no FROM: begin with one")
	}
	return nil
}

func (c *converter) add(node *parser.Node) error {
	instruction, words := strings.ToUpper(node.Value), wordsOf(node)
	switch {
	case instruction == "FROM":
		return c.from(node, words)
	case c.stage == nil && instruction != "ARG":
		return fmt.Errorf("%.40s comes before FROM: begin with FROM", instruction)
	case len(words) == 0 && !node.Attributes["json"] && len(node.Heredocs) == 0:
		return fmt.Errorf("%.40s has no arguments: give some", instruction)
	}
	switch instruction {
	case "RUN":
		return c.run(node)
	case "COPY", "ADD":
		return c.copy(node, words)
	case "HEALTHCHECK":
		c.healthcheck(node, words)
		return nil
	case "LABEL", "MAINTAINER", "EXPOSE", "VOLUME", "STOPSIGNAL":
		return nil // they change nothing that a command sees
	}
	if len(node.Flags) > 0 {
		return unsupportedFlag(node, node.Flags[0])
	}
	return c.addSetting(node, instruction, words)
}

func (c *converter) addSetting(node *parser.Node, instruction string, words []string) error {
	switch instruction {
	case "ARG":
		return c.arg(words)
	case "ENV":
		var pairs []string
		for assignment := range slices.Chunk(words, 3) { // a name, a value, and what separates them
			pairs = append(pairs, assignment[:2]...)
		}
		return c.addStep(v1alpha1.BuildStep{Instruction: v1alpha1.StepEnv, Args: pairs})
	case "WORKDIR", "USER":
		return c.addStep(v1alpha1.BuildStep{Instruction: instruction, Args: words})
	case "SHELL":
		if !node.Attributes["json"] || len(words) == 0 {
			return errors.New(`SHELL is not valid: give a list such as ["/bin/bash", "-c"]`)
		}
		c.stage.shell = words
	case "ENTRYPOINT":
		c.stage.setEntrypoint(c.command(node))
		return c.count(c.stage.info.Entrypoint)
	case "CMD":
		c.stage.setCmd(c.command(node))
		return c.count(c.stage.info.Cmd)
	default:
		return fmt.Errorf("the instruction %.40s is not supported: remove it", instruction)
	}
	return nil
}

// healthcheck records a HEALTHCHECK in the form of an image's configuration. Whoever runs it checks it.
func (c *converter) healthcheck(node *parser.Node, words []string) {
	words[0] = strings.ToUpper(words[0])
	if words[0] == "CMD" && !node.Attributes["json"] {
		words[0] = "CMD-SHELL"
	}
	info := &c.stage.info
	info.Healthcheck = words
	info.HealthcheckOptions = map[string]string{}
	for _, flag := range node.Flags {
		name, value, _ := strings.Cut(strings.TrimPrefix(flag, "--"), "=")
		info.HealthcheckOptions[name] = value
	}
}

func wordsOf(node *parser.Node) []string {
	var words []string
	for next := node.Next; next != nil; next = next.Next {
		words = append(words, next.Value)
	}
	return words
}

func (c *converter) addStep(step v1alpha1.BuildStep) error {
	step.Title = c.title
	c.stage.steps = append(c.stage.steps, stageStep{BuildStep: step})
	c.size += len(step.Title) + len(step.Content) + len(step.User) + len(step.Mode)
	return c.count(step.Args)
}

// count adds the arguments of a step or a command to the recipe's size.
func (c *converter) count(args []string) error {
	for _, arg := range args {
		c.size += stringSize + len(arg)
	}
	if c.size > maxRecipe {
		return fmt.Errorf("the steps exceed %d KiB: move scripts into files", maxRecipe>>10)
	}
	return nil
}

func unsupportedFlag(node *parser.Node, flag string) error {
	return fmt.Errorf("%s %.100s is not supported: leave it out", strings.ToUpper(node.Value), flag)
}

// command returns an instruction's list, or else its line for the shell.
func (c *converter) command(node *parser.Node) []string {
	if node.Attributes["json"] {
		return wordsOf(node)
	}
	return slices.Concat(c.stage.shell, wordsOf(node))
}

// evaluate evaluates a word that sees only the ARGs before the first stage.
func (c *converter) evaluate(word string) (string, error) {
	if len(word) > maxGlobalValue || len(c.globals) > maxGlobals {
		return "", errTooManyGlobals
	}
	value, err := c.work.expand(word, c.globals)
	if err == nil && len(value) > maxGlobalValue {
		return "", errTooManyGlobals
	}
	return value, err
}

// evaluateWithPlatform is evaluate with the ARGs that Docker predefines. No node is known yet, so a word that needs the
// architecture ties the build to that of the ARG TARGETARCH, or else to amd64.
func (c *converter) evaluateWithPlatform(word string) (string, error) {
	for _, match := range platformVariable.FindAllStringSubmatch(word, -1) {
		switch name := match[1]; {
		case c.globals[name] != "":
		case strings.HasSuffix(name, "OS"):
			c.globals[name] = "linux"
		default:
			c.architecture = cmp.Or(c.file.Args["TARGETARCH"], "amd64")
			c.globals[name] = c.architecture
		}
	}
	return c.evaluate(word)
}

func (c *converter) arg(words []string) error {
	if len(words) > maxGlobals {
		return fmt.Errorf("ARG has more than %d names: write several", maxGlobals)
	}
	for _, word := range words {
		name, value, hasValue := strings.Cut(word, "=")
		global, isGlobal := c.globals[name]
		switch given, isGiven := c.file.Args[name]; {
		case isGiven:
			value = literal(given)
		case hasValue:
		case isGlobal:
			value = literal(global)
		case c.stage != nil && slices.Contains(platformArgs, name):
			value = "$" + name
		default:
			continue
		}
		var err error
		if c.stage == nil {
			c.globals[name], err = c.evaluateWithPlatform(value)
		} else {
			err = c.addStep(v1alpha1.BuildStep{Instruction: v1alpha1.StepArg, Args: []string{name, value}})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// literal returns the word that evaluates to a text.
func literal(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }
