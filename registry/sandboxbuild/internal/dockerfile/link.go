package dockerfile

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// linker puts the stages that a target depends on into one recipe. Each stage of a recipe costs a sandbox, so a stage
// that is only continued by one other is joined with that.
type linker struct {
	uses map[*stage]*use
	// stages is how many the recipe has so far.
	stages int32
	recipe v1alpha1.BuildRecipe
	info   v1alpha1.DockerfileInfo
	err    error
}

// use is how the target depends on a stage.
type use struct {
	children int
	copied   bool
	// number is the stage's number in the recipe, and copyNumber the one for a COPY. Both are zero until needed.
	number, copyNumber int32
}

func link(target *stage, architecture string) (v1alpha1.BuildRecipe, v1alpha1.DockerfileInfo, error) {
	l := &linker{uses: map[*stage]*use{}, info: target.info}
	l.recipe.Architecture = architecture
	l.visit(target)
	l.add(target)
	l.info.Shell = target.shell
	l.info.Sources = unique(l.info.Sources)
	l.info.Images = unique(l.info.Images)
	return l.recipe, l.info, l.err
}

func unique(texts []string) []string {
	seen := map[string]bool{}
	return slices.DeleteFunc(texts, func(text string) bool {
		repeated := seen[text]
		seen[text] = true
		return repeated
	})
}

// visit records what a stage needs.
func (l *linker) visit(s *stage) *use {
	if known := l.uses[s]; known != nil {
		return known
	}
	switch {
	case s.parent != nil:
		l.visit(s.parent).children++
	case s.onlyImage:
		l.info.CopiedImages = append(l.info.CopiedImages, s.info.BaseImage)
	default:
		l.info.Images = append(l.info.Images, s.info.BaseImage)
	}
	for _, step := range s.steps {
		l.info.Runs = l.info.Runs || step.Instruction == v1alpha1.StepRun
		if step.from != nil {
			l.visit(step.from).copied = true
		}
	}
	l.info.Sources = append(l.info.Sources, s.sources...)
	l.info.CacheMounts = l.info.CacheMounts || s.cacheMounts
	l.err = cmp.Or(l.err, s.err)
	l.recipe.Architecture = cmp.Or(l.recipe.Architecture, s.architecture)
	if l.err == nil && s.architecture != "" && s.architecture != l.recipe.Architecture {
		l.err = fmt.Errorf("%s has another platform than an earlier stage or TARGETARCH: use only one", s.title)
	}
	l.uses[s] = &use{}
	return l.uses[s]
}

// add adds a stage after those that it depends on, unless the recipe has it, and returns its number.
func (l *linker) add(s *stage) int32 {
	if l.uses[s].number == 0 {
		l.uses[s].number = l.addSteps(l.stepsOf(s))
	}
	return l.uses[s].number
}

// stepsOf returns the steps of a stage and of those that are joined with it. The first is a FROM.
func (l *linker) stepsOf(s *stage) []v1alpha1.BuildStep {
	steps := []v1alpha1.BuildStep{{Instruction: v1alpha1.StepFrom, Title: s.title}}
	switch parent := l.uses[s.parent]; {
	case parent == nil:
		steps[0].Args = []string{s.info.BaseImage}
	case parent.children == 1 && !parent.copied:
		steps = l.stepsOf(s.parent)
	default:
		steps[0].Stage = l.add(s.parent)
	}
	for _, step := range s.steps {
		if step.from != nil {
			step.Stage = l.addForCopy(step.from)
		}
		steps = append(steps, step.BuildStep)
	}
	return steps
}

// addForCopy returns the stage from which to copy. A recipe cannot copy from a stage that it also continues.
func (l *linker) addForCopy(s *stage) int32 {
	used := l.uses[s]
	if used.children == 0 {
		return l.add(s)
	}
	if used.copyNumber == 0 {
		from := v1alpha1.BuildStep{Instruction: v1alpha1.StepFrom, Title: s.title, Stage: l.add(s)}
		used.copyNumber = l.addSteps([]v1alpha1.BuildStep{from})
	}
	return used.copyNumber
}

func (l *linker) addSteps(steps []v1alpha1.BuildStep) (number int32) {
	if l.stages == 0 {
		l.recipe.Image = steps[0].Args[0]
		steps = steps[1:]
	}
	l.recipe.Steps = append(l.recipe.Steps, steps...)
	l.stages++
	return l.stages
}
