package toolserver

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/cgroup"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/process"
)

const (
	defaultPath     = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
	defaultUserName = "sandbox"
)

// userBinFolders are where pip and npm, Go, and cargo install programs for a user.
var userBinFolders = []string{".local/bin", "go/bin", ".cargo/bin"}

var npmPrefixSetting = regexp.MustCompile(`(?m)^\s*prefix\s*=`)

// account is who runs the commands.
type account struct {
	name, home string
	root       bool
	// aptSettings is the path of the file that Prepare writes.
	aptSettings string
}

// newRunner returns what builds the commands of a sandbox.
func newRunner(workdir string, ofClaim, ofE2B *variables) *process.Runner {
	env := commandEnvironment(workdir)
	files := &filesystem.Files{Workdir: workdir, Home: env.Get("HOME")}
	added := func() (process.Environment, error) {
		own, err := ofClaim.get()
		return slices.Concat(ofE2B.missingFrom(env), own), err
	}
	return &process.Runner{Files: files, Env: env, Variables: added}
}

// commandEnvironment is the environment of this process, with what common programs need to work in a sandbox.
func commandEnvironment(workdir string) process.Environment {
	who := account{name: defaultUserName, home: cmp.Or(homeFolder(), workdir), root: os.Getuid() == 0, aptSettings: aptSettingsFile()}
	if entry, err := user.LookupId(strconv.Itoa(os.Getuid())); err == nil {
		who.name = entry.Username
	}
	env := who.complete(os.Environ())
	limitWorkers(&env, cpuLimit(cgroup.Open(os.DirFS("/")), env), runtime.NumCPU())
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
	trustRepositories(&env)
	env.SetDefault("PYTHONUNBUFFERED", "1") // otherwise Python holds back what it prints to a pipe, and a kill loses it
	if a.root {
		// Without capabilities, root can neither become apt's own user nor give files to others.
		if _, err := os.Stat(a.aptSettings); err == nil {
			env.SetDefault("APT_CONFIG", a.aptSettings)
		}
		env.SetDefault("TAR_OPTIONS", "--no-same-owner")
		return env
	}
	env.SetDefault("PIP_BREAK_SYSTEM_PACKAGES", "1") // Debian's pip refuses even --user, although this user can change nothing else
	if !hasNPMPrefix(env) {
		env.Set("NPM_CONFIG_PREFIX", filepath.Join(a.home, ".local"))
	}
	return env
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

// homeFolder returns HOME if that can be written, else the temporary folder, else nothing. Container runtimes give a user who is not in
// /etc/passwd the read-only HOME "/".
func homeFolder() string {
	for _, folder := range []string{os.Getenv("HOME"), os.TempDir()} {
		if os.MkdirAll(folder, 0o755) == nil && filesystem.Writable(folder) {
			return folder
		}
	}
	return ""
}

// Exec replaces this process by a program that has the environment of the tool server's commands. It returns only if that fails.
func Exec(args []string) error {
	workdir, err := os.Getwd()
	if err != nil {
		return err
	}
	runner := newRunner(workdir, loadVariables(variablesFile, false), loadVariables(e2bVariablesFile, false))
	// Runner.Command would refuse a folder that this process is in, but could not enter by its path.
	env, _ := runner.Environment() // they are not awaited
	program, err := process.LookPath(args[0], env.Get("PATH"), workdir)
	if err != nil {
		return err
	}
	unique := (&exec.Cmd{Env: env}).Environ()
	return fmt.Errorf("starting %s: %w", program, syscall.Exec(program, args, unique))
}
