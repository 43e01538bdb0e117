package build

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/users"
)

// Image describes a container with full root as it was before the tool server added to it.
type Image struct {
	// Env has HOME only if the image or the class sets it.
	Env     process.Environment
	Workdir string
	// E2BWorkdir is where the commands of E2B's SDKs start, if that is not the class's working folder.
	E2BWorkdir string
	// RemoveUser removes the class's user, and AddUser adds it again unless a step has. Both are nil if the image
	// has that user.
	RemoveUser, AddUser func() error
}

// npmConflict matches how nvm refuses a prefix.
var npmConflict = regexp.MustCompile(`(?i)not compatible with.*NPM_CONFIG_PREFIX`)

// conflict returns the addition that the end of the log complains about, if any.
func (s *steps) conflict() string {
	end := strings.Join(s.log.tail().Lines, "\n")
	if !s.isWithout(snapshotapi.AddedNPMPrefix) && npmConflict.MatchString(end) {
		return snapshotapi.AddedNPMPrefix
	}
	if !s.addsUser() || s.isWithout(snapshotapi.AddedUser) {
		return ""
	}
	user := s.base.Files.User
	// These are the words of useradd, groupadd, usermod, mkdir, and the adduser of Debian and of BusyBox.
	taken := fmt.Sprintf(`\b(%s|%d|%d)\W+(already exists|(File )?exists|is not unique|(is already )?in use)`,
		regexp.QuoteMeta(user.Name), user.UID, user.GID)
	if regexp.MustCompile(taken).MatchString(end) {
		return snapshotapi.AddedUser
	}
	return ""
}

func (s *steps) addsUser() bool { return s.image != nil && s.image.RemoveUser != nil }

func (s *steps) isWithout(addition string) bool {
	return s.recipe.DockerDefaults || slices.Contains(s.recipe.Without, addition)
}

// removeAdditions prepares a stage that starts from an image.
func (s *steps) removeAdditions() error {
	if s.recipe.DockerDefaults {
		if s.image == nil {
			return errors.New("dockerDefaults needs a class with full root: run kubectl sandbox init --evaluations")
		}
		s.settings.User = users.Root
		s.settings.Workdir = s.image.Workdir
	}
	if s.recipe.E2B && s.image != nil {
		s.settings.Workdir = cmp.Or(s.settings.Workdir, s.image.E2BWorkdir)
	}
	isStep := func(step snapshotapi.Step) bool { return step.Instruction != "FROM" }
	onlyCopied := s.stage.Copied && !slices.ContainsFunc(s.stage.Steps, isStep) // a COPY of / must not get our passwd
	if !s.addsUser() || !s.isWithout(snapshotapi.AddedUser) && !onlyCopied {
		return nil
	}
	if err := s.image.RemoveUser(); err != nil {
		return fmt.Errorf("removing the class's user: %w", err)
	}
	if _, err := os.Stat(cmp.Or(s.settings.Workdir, s.base.Files.Workdir)); err != nil { // it was the user's home
		s.settings.Workdir = s.image.Workdir
	}
	return nil
}

// restoreAdditions prepares the last stage for the sandboxes of its class.
func (s *steps) restoreAdditions() error {
	if !s.addsUser() || !s.isWithout(snapshotapi.AddedUser) {
		return nil
	}
	isWorkdir := func(step snapshotapi.Step) bool { return step.Instruction == "WORKDIR" }
	if !s.recipe.DockerDefaults && !slices.ContainsFunc(withInheritedSteps(s.stage), isWorkdir) {
		s.settings.Workdir = ""
	}
	return s.image.AddUser()
}

// visibleVariables returns what the words of a step can refer to, beside the variables of ENV and ARG.
func (s *steps) visibleVariables(current *process.Runner) process.Environment {
	if s.recipe.DockerDefaults {
		return s.image.Env
	}
	visible := slices.Clone(current.Env)
	if path := os.Getenv("PATH"); path != "" { // without the current user's own folders, which others may not enter
		visible.Set("PATH", path)
	}
	return visible
}

// removeAddedVariables changes the Runner of a RUN.
func (s *steps) removeAddedVariables(runner *process.Runner) {
	if s.isWithout(snapshotapi.AddedNPMPrefix) {
		runner.Defaults = nil
	}
	if s.recipe.DockerDefaults {
		runner.Env = slices.Concat(process.Environment{"HOME=" + runner.Files.Home}, s.image.Env)
	}
}
