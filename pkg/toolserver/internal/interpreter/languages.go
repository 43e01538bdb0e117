package interpreter

import (
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

// ErrLanguage means that a language is not known, or does not fit a context.
var ErrLanguage = errors.New("the language is not supported")

// program describes how a program of the image becomes a kernel.
type program struct {
	title string
	// commands are looked up in PATH, in this order. The first that exists gets args, and stdin as its input.
	commands, args []string
	stdin          string
	// encode returns what the kernel reads for a request.
	encode func(execution) []byte
	// marksCalls is true if the kernel applies a process.CallMark.
	marksCalls     bool
	defaultContext string
}

// execution is a request to one kernel.
type execution struct {
	Request
	count int
	mark  *process.CallMark
}

var (
	pythonProgram = &program{
		title: "Python", commands: []string{"python3", "python"}, args: []string{"-"}, stdin: bootstrap,
		encode: encodeForPython, marksCalls: true, defaultContext: DefaultContext,
	}
	bashProgram = &program{
		title: "bash", commands: []string{"bash"}, stdin: bashBootstrap, encode: encodeForBash, defaultContext: "bash",
	}
	nodeProgram = &program{
		title: "Node.js", commands: []string{"node", "nodejs"}, args: []string{"--expose-internals", "-"},
		stdin: nodeKernel, encode: encodeAsJSON, defaultContext: "javascript",
	}
)

type language struct {
	name    string
	aliases []string
	program *program
}

// languages begins with the default. Those of one program share their contexts.
var languages = []language{
	{Language, []string{"", "python3", "py"}, pythonProgram},
	{"bash", []string{"sh", "shell"}, bashProgram},
	{"javascript", []string{"js", "node", "nodejs"}, nodeProgram},
	{"typescript", []string{"ts"}, nodeProgram},
}

func languageNamed(name string) (language, error) {
	lower := strings.ToLower(strings.TrimSpace(name))
	for _, known := range languages {
		if lower == known.name || slices.Contains(known.aliases, lower) {
			return known, nil
		}
	}
	return language{}, fmt.Errorf("%w: give python, bash, javascript or typescript, or run %.40q as a command",
		ErrLanguage, name)
}

// Languages returns the languages whose program the image has.
func (in *Interpreter) Languages() []string {
	var names []string
	for _, known := range languages {
		if _, err := in.find(known.program); err == nil {
			names = append(names, known.name)
		}
	}
	return names
}

// FindPython returns the path of the image's Python.
func (in *Interpreter) FindPython() (string, error) { return in.find(pythonProgram) }

func (in *Interpreter) find(p *program) (string, error) {
	env, _ := in.runner.Environment() // a command reports it if the claim's variables are missing
	path := env.Get("PATH")
	for _, name := range p.commands {
		if found, err := process.LookPath(name, path, in.runner.Files.Workdir); err == nil {
			return found, nil
		}
	}
	return "", fmt.Errorf("code needs %s, and this image has no %s in its PATH (%s): use an image that has it, or "+
		"another language", p.title, strings.Join(p.commands, " or "), path)
}

// command builds the process of a context.
func (in *Interpreter) command(p *program, dir string) (*exec.Cmd, error) {
	path, err := in.find(p)
	if err != nil {
		return nil, err
	}
	return in.runner.Default().Command(process.Command{Args: append([]string{path}, p.args...), Dir: dir})
}
