package snapshotapi

import "fmt"

// The stages of a build run one after the other, each in a sandbox of its own, so a build never holds one sandbox while
// it waits for another. Each but the last leaves an archive in the snapshot store: a snapshot if later stages continue
// it, or else the files that they copy from it.

// Stage is a part of a recipe that runs in one sandbox.
type Stage struct {
	// Number counts from 1, as snapshotapi.Step.Stage does.
	Number int32
	// A stage starts from Image, unless it continues Parent.
	Image  string
	Parent *Stage
	// Steps begin with a FROM, except in the first stage. Offset is how many steps of the recipe precede them.
	Steps  []Step
	Offset int
	// Copied is true if a later stage copies from it.
	Copied bool
}

// SplitStages returns at least one stage. image is that of the first.
func SplitStages(image string, steps []Step) []*Stage {
	current := &Stage{Number: 1, Image: image}
	all := []*Stage{current}
	for i, step := range steps {
		var used *Stage
		if step.Stage > 0 && int(step.Stage) <= len(all) {
			used = all[step.Stage-1]
		}
		switch {
		case step.Instruction == "FROM":
			current = &Stage{Number: current.Number + 1, Parent: used, Offset: i}
			if len(step.Args) > 0 {
				current.Image = step.Args[0]
			}
			all = append(all, current)
		case used != nil:
			used.Copied = true
		}
		current.Steps = append(current.Steps, step)
	}
	return all
}

// StageFiles returns the name under which the files of a stage reach a later one. It takes the place of an upload's hash.
func StageFiles(number int32) string { return fmt.Sprint("stage-", number) }

// StageFilesOf returns the name of the archive that a step copies from; empty if it needs none.
func StageFilesOf(step Step) string {
	if step.Instruction == "COPY" && step.Stage != 0 {
		return StageFiles(step.Stage)
	}
	return step.Files
}
