// Package template has what a template records beside its files: a user, a working folder, variables and a start
// command. They are part of each archive of a sandbox, so its forks and suspensions keep them.
package template

import (
	"encoding/json"
	"slices"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

// Settings are stored in archives as JSON. Each that is empty leaves the choice to the class.
type Settings struct {
	User    string              `json:"user,omitempty"`
	Workdir string              `json:"workdir,omitempty"`
	Env     process.Environment `json:"env,omitempty"`
	// Start and Ready are programs with their arguments. Only these two get StartEnv.
	Start    []string            `json:"start,omitempty"`
	Ready    []string            `json:"ready,omitempty"`
	StartEnv process.Environment `json:"startEnv,omitempty"`
	// BuildEnv has the variables of ENV and ARG, in the archive of a stage that another continues.
	BuildEnv process.Environment `json:"buildEnv,omitempty"`
	// Built is true in the archive of a build, and false in those of the sandboxes that have started from it.
	Built bool `json:"built,omitempty"`
}

// Load returns the settings that a Current has stored in its File, if any.
func Load(file string) Settings {
	var settings Settings
	_ = json.Unmarshal(filesystem.ReadOwn(file), &settings) // most sandboxes have none
	return settings
}

// Runner returns the Runner of the template's user. base is that of the class's user.
func (s Settings) Runner(base *process.Runner) *process.Runner {
	all := &runners{settings: s, base: base}
	all.first = all.adapt(base)
	if base.Users != nil {
		all.first = all.Default()
	}
	return all.first
}

// runners implements process.Users.
type runners struct {
	settings Settings
	base     *process.Runner
	// first is the Runner of the template's user at the start, or of the class's if there was no such user.
	first *process.Runner
}

func (r *runners) Default() *process.Runner {
	if r.settings.User == "" {
		return r.adapt(r.base.Default())
	}
	if runner, err := r.Named(r.settings.User); err == nil {
		return runner
	}
	return r.first // a command has removed the user
}

func (r *runners) Named(user string) (*process.Runner, error) {
	runner, err := r.base.Users.Named(user)
	if err != nil {
		return nil, err
	}
	return r.adapt(runner), nil
}

func (r *runners) adapt(base *process.Runner) *process.Runner {
	runner := *base
	runner.Env = slices.Concat(base.Env, r.settings.Env)
	runner.Files = new(*base.Files)
	if r.settings.Workdir != "" {
		runner.Files.Workdir = r.settings.Workdir
	}
	if base.Users != nil {
		runner.Users = r
	}
	return &runner
}
