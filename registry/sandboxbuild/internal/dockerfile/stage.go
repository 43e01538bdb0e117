package dockerfile

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/moby/buildkit/frontend/dockerfile/parser"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

var goArchitectures = strings.NewReplacer("x86_64", "amd64", "aarch64", "arm64")

// errInvalidFrom matters in any stage, because the name that it was meant to give would be taken for an image.
var errInvalidFrom = errors.New("FROM is not valid: write FROM IMAGE, or FROM IMAGE AS NAME")

// stage is a FROM with the instructions that follow it.
type stage struct {
	title string
	// parent is nil if the stage starts from info.BaseImage.
	parent *stage
	// onlyImage is true if it has no FROM, and stands for the image of a COPY --from.
	onlyImage    bool
	architecture string
	steps        []stageStep
	sources      []string
	cacheMounts  bool
	hasOwnCmd    bool
	// err is its first error. As in Docker, that matters only if the target depends on the stage.
	err error

	// A stage inherits these from its parent.
	shell []string
	info  v1alpha1.DockerfileInfo
}

type stageStep struct {
	v1alpha1.BuildStep
	// from is the stage of a COPY --from.
	from *stage
}

// setEntrypoint also drops an inherited CMD, as Docker does.
func (s *stage) setEntrypoint(command []string) {
	s.info.Entrypoint = command
	s.info.InheritsEntrypoint = false
	if !s.hasOwnCmd {
		s.setCmd(nil)
	}
}

func (s *stage) setCmd(command []string) {
	s.info.Cmd = command
	s.info.InheritsCmd = false
	s.hasOwnCmd = true
}

func (c *converter) from(node *parser.Node, words []string) error {
	c.stage = &stage{title: c.title, shell: []string{"/bin/sh", "-c"}}
	c.stages = append(c.stages, c.stage)
	isNamed := len(words) == 3 && strings.EqualFold(words[1], "AS")
	if len(words) != 1 && !isNamed {
		return errInvalidFrom
	}
	err := cmp.Or(c.setPlatform(node), c.setBase(words[0]))
	if isNamed {
		name := strings.ToLower(words[2])
		c.named[name] = c.stage
		if early := c.copiedImages[name]; early != nil {
			early.err = fmt.Errorf("%s names a later stage: move that stage up", early.title)
		}
	}
	return err
}

func (c *converter) setPlatform(node *parser.Node) (err error) {
	for _, flag := range node.Flags {
		value, isPlatform := strings.CutPrefix(flag, "--platform=")
		if value, err = c.evaluate(value); err != nil {
			return err
		}
		system, rest, _ := strings.Cut(value, "/")
		if !isPlatform || value != "" && system != "linux" {
			return unsupportedFlag(node, flag)
		}
		architecture, _, _ := strings.Cut(rest, "/")
		c.stage.architecture = goArchitectures.Replace(architecture)
	}
	return nil
}

func (c *converter) setBase(word string) error {
	base, err := c.evaluateWithPlatform(word)
	if err != nil {
		return err
	}
	if parent := c.named[strings.ToLower(base)]; parent != nil {
		c.stage.parent = parent
		c.stage.shell = parent.shell
		c.stage.info = parent.info
		return nil
	}
	if base == "" || base == "scratch" {
		return fmt.Errorf("FROM %.200s is not supported: name an image", word)
	}
	c.stage.info = v1alpha1.DockerfileInfo{BaseImage: base, InheritsEntrypoint: true, InheritsCmd: true}
	return c.inherit(c.file.ImageConfigs[base])
}

func (c *converter) inherit(image v1alpha1.ImageConfig) error {
	if len(image.Shell) > 0 {
		c.stage.shell = image.Shell
	}
	var homeErr, userErr error
	if image.Home != "" {
		home := []string{"HOME", literal(image.Home)}
		homeErr = c.addStep(v1alpha1.BuildStep{Instruction: v1alpha1.StepEnv, Args: home})
	}
	if image.User != "" {
		userErr = c.addStep(v1alpha1.BuildStep{Instruction: v1alpha1.StepUser, Args: []string{literal(image.User)}})
	}
	return cmp.Or(homeErr, userErr)
}

// stageToCopy returns the stage that a COPY --from means by a number, a name or an image.
func (c *converter) stageToCopy(from string) (*stage, error) {
	named := c.named[strings.ToLower(from)]
	switch index, err := strconv.Atoi(from); {
	case err == nil && index >= 0 && index < len(c.stages)-1:
		return c.stages[index], nil
	case err == nil, named == c.stage, from == "scratch":
		return nil, fmt.Errorf("COPY --from=%.200s is not valid: name an earlier stage or an image", from)
	case named != nil:
		return named, nil
	case strings.Contains(from, "$"):
		return nil, fmt.Errorf("COPY --from cannot have a variable: write FROM %.200s AS NAME, and copy from that", from)
	}
	if c.copiedImages[from] == nil {
		c.copiedImages[from] = &stage{title: c.title, onlyImage: true, info: v1alpha1.DockerfileInfo{BaseImage: from}}
	}
	return c.copiedImages[from], nil
}
