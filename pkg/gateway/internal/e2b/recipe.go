package e2b

import (
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// defaultImages are what the SDKs build from if the program names no image. They stand for the class's.
var defaultImages = []string{"e2bdev/base", "e2bdev/base:latest"}

var (
	// onlySleeps matches the SDKs' default ready command. E2B waits for it once, and here it would delay every create.
	onlySleeps = regexp.MustCompile(`^sleep [0-9.]+$`)

	// These escape a text between double quotes, with and without its variables.
	escapeQuotes = strings.NewReplacer(`\$`, `\$`, `\`, `\\`, `"`, `\"`)
	escapeAll    = strings.NewReplacer(`\`, `\\`, `"`, `\"`, `$`, `\$`)
)

type recipeRequest struct {
	FromImage, FromTemplate string
	FromImageRegistry       map[string]any
	Force                   bool
	Steps                   []stepRequest
	StartCmd, ReadyCmd      string
}

type stepRequest struct {
	Type      string
	Args      []string
	FilesHash string
	Force     bool
	// These are for the SDK itself.
	ForceUpload, ResolveSymlinks, Gzip bool
}

// recipe translates all but fromTemplate.
func (in recipeRequest) recipe() (v1alpha1.BuildRecipe, error) {
	recipe := v1alpha1.BuildRecipe{E2B: true, SkipCache: in.Force, Start: shellCommand(in.StartCmd)}
	if len(in.FromImageRegistry) > 0 {
		return recipe, refuse(http.StatusBadRequest, "fromImageRegistry: a build takes no credentials for a registry: "+
			"leave them out, and add a Secret to the class's imagePullSecrets")
	}
	if !slices.Contains(defaultImages, in.FromImage) {
		recipe.Image = in.FromImage
	}
	if !onlySleeps.MatchString(in.ReadyCmd) {
		recipe.Ready = shellCommand(in.ReadyCmd)
	}
	for i, asked := range in.Steps {
		step, valid := asked.step()
		if !valid {
			return recipe, refuse(http.StatusBadRequest, "step %d (%.40q with %d arguments) is not supported: "+
				"use RUN, COPY, ENV, WORKDIR or USER", i+1, asked.Type, len(asked.Args))
		}
		recipe.Steps = append(recipe.Steps, step)
		recipe.SkipCache = recipe.SkipCache || asked.Force
	}
	return recipe, nil
}

func shellCommand(line string) []string {
	if line == "" {
		return nil
	}
	return []string{"/bin/bash", "-c", line}
}

func (in stepRequest) step() (_ v1alpha1.BuildStep, valid bool) {
	step := v1alpha1.BuildStep{Instruction: strings.ToUpper(in.Type)}
	args := slices.Concat(in.Args, make([]string, 4)) // those at the end are optional
	titled := in.Args
	switch step.Instruction {
	case v1alpha1.StepRun:
		step.Args = shellCommand(args[0])
		step.User = wordOf(args[1])
		titled = args[:1]
	case v1alpha1.StepCopy:
		step.Args = []string{`"` + escapeAll.Replace(folderOfPattern(args[0])) + `"`, wordOf(args[1])}
		step.User = wordOf(args[2])
		step.Mode = wordOf(args[3])
		step.Files = in.FilesHash
		titled = args[:2]
	case v1alpha1.StepEnv, v1alpha1.StepArg: // E2B's variables are for the build and the start command only
		step.Instruction = v1alpha1.StepArg
		fallthrough
	case v1alpha1.StepWorkdir, v1alpha1.StepUser:
		for _, arg := range in.Args {
			step.Args = append(step.Args, wordOf(arg))
		}
	default:
		return step, false
	}
	title := strings.Join(titled, " ")
	step.Title = strings.ToUpper(in.Type) + " " + strings.ToValidUTF8(title[:min(len(title), 200)], "")
	return step, args[0] != "" && (step.Instruction != v1alpha1.StepCopy || args[1] != "" && step.Files != "")
}

// wordOf returns the word of a Dockerfile that evaluates only the variables in a text.
func wordOf(text string) string {
	if text == "" {
		return ""
	}
	return `"` + escapeQuotes.Replace(text) + `"`
}

// folderOfPattern returns the part of a source before its first wildcard. The SDK has uploaded only what matches.
func folderOfPattern(source string) string {
	wildcard := strings.IndexAny(source, "*?[{")
	if wildcard < 0 {
		return source
	}
	return "./" + source[:strings.LastIndex(source[:wildcard], "/")+1]
}
