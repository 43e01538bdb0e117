// Package environment prepares a container for commands: their users and variables, and the settings of apt, sudo and
// the programs that must trust the egress proxy.
package environment

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/podroutes"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/build"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/cgroup"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/users"
)

const defaultPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// pipVariable lets Debian's pip install outside a virtual environment. The system that it protects is disposable here.
const pipVariable = "PIP_BREAK_SYSTEM_PACKAGES"

// userBinFolders are where pip and npm, Go, and cargo install programs for a user.
var userBinFolders = []string{".local/bin", "go/bin", ".cargo/bin"}

var npmPrefixSetting = regexp.MustCompile(`(?m)^\s*prefix\s*=`)

// account is who runs the commands.
type account struct {
	name, home string
	root       bool
	// capable is true for the root of a sandbox with full root, which needs no workarounds.
	capable bool
	// aptSettings is the path of the file that Prepare writes.
	aptSettings string
}

// NewRunner returns what builds the commands of a sandbox.
func NewRunner(workdir string, ofClaim, ofE2B *Variables) *process.Runner {
	env := commandEnvironment(workdir)
	files := &filesystem.Files{Workdir: workdir, Home: env.Get("HOME")}
	runner := &process.Runner{Files: files, Env: env, Variables: addedVariables(env, ofClaim, ofE2B)}
	runner.Defaults = func(env process.Environment) process.Environment {
		defaults := temporaryFolderIn("/tmp", env)
		if os.Getuid() != 0 {
			defaults = append(defaults, npmPrefixIn(files.Home)(env)...)
		}
		return defaults
	}
	return runner
}

// addedVariables returns the Variables of a process.Runner with this environment.
func addedVariables(env process.Environment, ofClaim, ofE2B *Variables) func() (process.Environment, error) {
	return func() (process.Environment, error) {
		own, err := ofClaim.Get()
		return slices.Concat(keepWgetSettings(env, imageWgetrc), ofE2B.missingFrom(env), own), err
	}
}

// commandEnvironment is the environment of this process, with what common programs need to work in a sandbox.
func commandEnvironment(workdir string) process.Environment {
	who := account{
		name: users.DefaultName, home: cmp.Or(HomeFolder(), workdir), root: os.Getuid() == 0,
		aptSettings: AptSettingsFile(),
	}
	if entry, err := user.LookupId(strconv.Itoa(os.Getuid())); err == nil {
		who.name = entry.Username
	}
	return who.complete(containerEnvironment())
}

const visibleGPUsVariable = "NVIDIA_VISIBLE_DEVICES"

// containerEnvironment is the part of the environment that is the same for all users.
func containerEnvironment() process.Environment {
	env := process.Environment(os.Environ())
	env.Unset(podroutes.Variable)
	if env.Get(visibleGPUsVariable) == "void" { // it is for the container runtime, and no template should record it
		env.Unset(visibleGPUsVariable)
	}
	limitWorkers(&env, cpuLimit(cgroup.Open(os.DirFS("/")), env), runtime.NumCPU())
	configureWget(&env)
	return env
}

func (a account) complete(env process.Environment) process.Environment {
	env.Set("HOME", a.home)
	env.Set("USER", cmp.Or(env.Get("USER"), a.name))
	env.SetDefault("LOGNAME", env.Get("USER"))
	path := filepath.SplitList(cmp.Or(env.Get("PATH"), defaultPath))
	for _, folder := range userBinFolders { // at the end, so that a name means the same program as in the image
		if folder = filepath.Join(a.home, folder); !slices.Contains(path, folder) {
			path = append(path, folder)
		}
	}
	env.Set("PATH", strings.Join(path, ":"))
	env.SetDefault("PYTHONUNBUFFERED", "1") // otherwise Python holds back what it prints to a pipe, and a kill loses it
	env.SetDefault(pipVariable, "1")
	if a.capable { // git must not run the hooks of other users as root
		return env
	}
	trustRepositories(&env)
	if a.root {
		// Without capabilities, root can neither become apt's own user nor give files to others.
		if _, err := os.Stat(a.aptSettings); err == nil {
			env.SetDefault("APT_CONFIG", a.aptSettings)
		}
		env.SetDefault("TAR_OPTIONS", "--no-same-owner")
	}
	return env
}

// npmPrefixIn lets a user other than root install global packages. It decides for each command, because a template or
// an earlier command may have installed nvm or another Node.js.
func npmPrefixIn(home string) func(process.Environment) process.Environment {
	return func(env process.Environment) process.Environment {
		if _, err := os.Stat(filepath.Join(home, ".nvm")); err == nil || hasNPMPrefix(env) {
			return nil
		}
		return process.Environment{"NPM_CONFIG_PREFIX=" + filepath.Join(home, ".local")}
	}
}

// trustRepositories has git accept repositories of other users. Volumes and the image's folders belong to root, and the sandbox has no other
// user to distrust. These variables are for a git that does not read the /etc/gitconfig that User.AddTo writes.
func trustRepositories(env *process.Environment) {
	count, _ := strconv.Atoi(env.Get("GIT_CONFIG_COUNT"))
	env.Set(fmt.Sprintf("GIT_CONFIG_KEY_%d", count), "safe.directory")
	env.Set(fmt.Sprintf("GIT_CONFIG_VALUE_%d", count), "*")
	env.Set("GIT_CONFIG_COUNT", strconv.Itoa(count+1))
}

// hasNPMPrefix reports whether the image or the class has chosen where npm installs global packages, or the default will do.
func hasNPMPrefix(env process.Environment) bool {
	chosen := slices.ContainsFunc(env, func(variable string) bool {
		name, _, _ := strings.Cut(strings.ToUpper(variable), "=")
		return name == "NPM_CONFIG_PREFIX" || name == "NVM_DIR" // nvm fails if a prefix is set
	})
	files := []string{filepath.Join(env.Get("HOME"), ".npmrc"), env.Get("NPM_CONFIG_USERCONFIG"), env.Get("NPM_CONFIG_GLOBALCONFIG")}
	if node, err := process.LookPath("node", env.Get("PATH"), "/"); err == nil {
		prefix := filepath.Dir(filepath.Dir(node))
		chosen = chosen || filesystem.Writable(filepath.Join(prefix, "lib"))
		files = append(files, filepath.Join(prefix, "etc/npmrc"), "/etc/npmrc")
	}
	return chosen || slices.ContainsFunc(files, func(file string) bool { return npmPrefixSetting.Match(filesystem.ReadSettings(file)) })
}

// HomeFolder returns HOME if that can be written, else the temporary folder, else nothing. Container runtimes give a user who is not in
// /etc/passwd the read-only HOME "/".
func HomeFolder() string {
	for _, folder := range []string{os.Getenv("HOME"), os.TempDir()} {
		if os.MkdirAll(folder, 0o755) == nil && filesystem.Writable(folder) {
			return folder
		}
	}
	return ""
}

// DefaultRunner prepares the container for commands, and returns the Runner of the default user. The Image is
// nil without full root.
func (o Config) DefaultRunner(ofClaim, ofE2B *Variables) (*process.Runner, *build.Image, error) {
	if o.FullRoot {
		settings, err := o.prepareFullRoot()
		if err != nil {
			return nil, nil, err
		}
		return settings.NewRunner(ofClaim, ofE2B), settings.image(o.UID), nil
	}
	if o.User != "" || o.UID != nil || o.Sudo {
		return nil, nil, errors.New("--user, --uid and --sudo need --full-root: add it, or leave them out")
	}
	workdir, err := makeWorkdir(o.Workdir)
	if err != nil {
		return nil, nil, err
	}
	return NewRunner(workdir, ofClaim, ofE2B), nil, nil
}

func makeWorkdir(path string) (string, error) {
	workdir, err := filepath.Abs(path)
	if err == nil {
		err = os.MkdirAll(workdir, 0o755)
	}
	if err != nil {
		return "", fmt.Errorf("making the working folder: %w: give --workdir a folder on a writable volume", err)
	}
	return workdir, nil
}

// OnlyInSandbox returns no file outside a sandbox, where it would be shared with other servers.
func OnlyInSandbox(file string) string {
	if os.Getpid() != 1 {
		return ""
	}
	return file
}
