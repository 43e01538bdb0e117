package environment

import (
	"slices"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/build"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/users"
)

// environment returns the variables that all users have in common.
func (f *fullRoot) environment() process.Environment {
	env := containerEnvironment()
	env.Unset(NodeAddressesVariable)
	env.SetDefault("PATH", defaultPath)
	if usesConnections(env, AptSettingsFile()) { // prepareFullRoot has copied the settings that are needed
		env.Unset("APT_CONFIG")
	}
	if f.SystemBundle != "" {
		useSystemBundle(&env, f.SystemBundle)
	}
	if f.TransparentNetwork {
		env.SetDefault(nmapVariable, "1")
	}
	if f.TarIgnoresOwners {
		env.Set("TAR_OPTIONS", strings.TrimSpace("--no-same-owner "+env.Get("TAR_OPTIONS")))
	}
	return env
}

// image describes the container to a build. uid is that of the Options.
func (f *fullRoot) image(uid *uint32) *build.Image {
	image := &build.Image{Env: f.environment(), Workdir: f.ContainerDir, RemoveUser: f.removeUser}
	image.E2BWorkdir = f.E2BWorkdir
	image.Env.Unset("HOSTNAME")
	if f.Home == "" {
		image.Env.Unset("HOME")
	}
	if f.removeUser != nil {
		image.AddUser = func() error {
			_, err := ImageUsers.Ensure(f.User.Name, uid)
			return err
		}
	}
	return image
}

// NewRunner returns the Runner of the default user. Its Users give their Runners its later Shell and KernelKills.
func (f *fullRoot) NewRunner(ofClaim, ofE2B *Variables) *process.Runner {
	env := f.environment()
	all := &userRunners{fullRoot: f, env: env}
	all.first = &process.Runner{Variables: addedVariables(env, ofClaim, ofE2B), Users: all, SharesSession: f.Evaluations}
	all.first = all.runnerOf(f.User)
	return all.first
}

// userRunners implements process.Users.
type userRunners struct {
	*fullRoot
	// env is what all users have in common.
	env process.Environment
	// first is the Runner of the default user, with the groups that it had at the start.
	first *process.Runner
}

func (u *userRunners) Default() *process.Runner {
	if runner, err := u.Named(u.User.Name); err == nil {
		return runner
	}
	return u.first // a command has removed the user, or damaged /etc/passwd
}

func (u *userRunners) Named(name string) (*process.Runner, error) {
	user, err := ImageUsers.Lookup(name)
	if err != nil {
		return nil, err
	}
	if err := user.Check(); err != nil {
		return nil, err
	}
	return u.runnerOf(user), nil
}

func (u *userRunners) runnerOf(user *users.User) *process.Runner {
	who := account{name: user.Name, home: u.homeOf(user), capable: user.UID == 0}
	runner := *u.first
	runner.Files = &filesystem.Files{Workdir: u.Workdir, Home: who.home, User: user}
	runner.Env = slices.Clone(u.env)
	runner.Defaults = nil
	if u.Evaluations {
		runner.Env.Set("HOME", who.home)
		return &runner
	}
	runner.Env.Set("USER", user.Name)
	runner.Env.Set("LOGNAME", user.Name)
	runner.Env = who.complete(runner.Env)
	if !who.capable {
		runner.Defaults = npmPrefixIn(who.home)
	}
	return &runner
}
