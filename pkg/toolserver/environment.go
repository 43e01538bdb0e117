package toolserver

import (
	"cmp"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	defaultPath     = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
	defaultUserName = "sandbox"
)

// userBinFolders are where pip and npm, Go, and cargo install programs for a user.
var userBinFolders = []string{".local/bin", "go/bin", ".cargo/bin"}

var npmPrefixSetting = regexp.MustCompile(`(?m)^\s*prefix\s*=`)

// environment is a list of NAME=value. The last entry of a name counts.
type environment []string

func (e environment) lookup(name string) (string, bool) {
	for _, variable := range slices.Backward(e) {
		if value, found := strings.CutPrefix(variable, name+"="); found {
			return value, true
		}
	}
	return "", false
}

func (e environment) get(name string) string {
	value, _ := e.lookup(name)
	return value
}

func (e *environment) set(name, value string) {
	*e = slices.DeleteFunc(*e, func(variable string) bool { return strings.HasPrefix(variable, name+"=") })
	*e = append(*e, name+"="+value)
}

// setDefault leaves a variable of the image or the class as it is.
func (e *environment) setDefault(name, value string) {
	if _, isSet := e.lookup(name); !isSet {
		e.set(name, value)
	}
}

// account is who runs the commands.
type account struct {
	name, home string
	root       bool
	// aptSettings is the path of the file that Prepare writes.
	aptSettings string
}

// commandEnvironment is the environment of this process, with what common programs need to work in a sandbox.
func commandEnvironment(workdir string) environment {
	who := account{name: defaultUserName, home: cmp.Or(homeFolder(), workdir), root: os.Getuid() == 0, aptSettings: aptSettingsFile()}
	if entry, err := user.LookupId(strconv.Itoa(os.Getuid())); err == nil {
		who.name = entry.Username
	}
	return who.complete(os.Environ())
}

func (a account) complete(env environment) environment {
	env.set("HOME", a.home)
	env.set("USER", cmp.Or(env.get("USER"), a.name))
	env.setDefault("LOGNAME", env.get("USER"))
	path := filepath.SplitList(cmp.Or(env.get("PATH"), defaultPath))
	for _, folder := range userBinFolders { // at the end, so that a name means the same program as in the image
		if folder = filepath.Join(a.home, folder); !slices.Contains(path, folder) {
			path = append(path, folder)
		}
	}
	env.set("PATH", strings.Join(path, ":"))
	trustRepositories(&env)
	if a.root {
		// Without capabilities, root can neither become apt's own user nor give files to others.
		if _, err := os.Stat(a.aptSettings); err == nil {
			env.setDefault("APT_CONFIG", a.aptSettings)
		}
		env.setDefault("TAR_OPTIONS", "--no-same-owner")
		return env
	}
	env.setDefault("PIP_BREAK_SYSTEM_PACKAGES", "1") // Debian's pip refuses even --user, although this user can change nothing else
	if !hasNPMPrefix(env) {
		env.set("NPM_CONFIG_PREFIX", filepath.Join(a.home, ".local"))
	}
	return env
}

// trustRepositories has git accept repositories of other users. Volumes and the image's folders belong to root, and the sandbox has no other
// user to distrust. These variables are for a git that does not read the /etc/gitconfig that User.AddTo writes.
func trustRepositories(env *environment) {
	count, _ := strconv.Atoi(env.get("GIT_CONFIG_COUNT"))
	env.set(fmt.Sprintf("GIT_CONFIG_KEY_%d", count), "safe.directory")
	env.set(fmt.Sprintf("GIT_CONFIG_VALUE_%d", count), "*")
	env.set("GIT_CONFIG_COUNT", strconv.Itoa(count+1))
}

// hasNPMPrefix reports whether the image or the class has chosen where npm installs global packages, or the default will do.
func hasNPMPrefix(env environment) bool {
	chosen := slices.ContainsFunc(env, func(variable string) bool {
		name, _, _ := strings.Cut(strings.ToUpper(variable), "=")
		return name == "NPM_CONFIG_PREFIX" || name == "NVM_DIR" // nvm fails if a prefix is set
	})
	files := []string{filepath.Join(env.get("HOME"), ".npmrc"), env.get("NPM_CONFIG_USERCONFIG"), env.get("NPM_CONFIG_GLOBALCONFIG")}
	if node, err := lookPath("node", env.get("PATH"), "/"); err == nil {
		prefix := filepath.Dir(filepath.Dir(node))
		chosen = chosen || writable(filepath.Join(prefix, "lib"))
		files = append(files, filepath.Join(prefix, "etc/npmrc"), "/etc/npmrc")
	}
	return chosen || slices.ContainsFunc(files, func(file string) bool { return npmPrefixSetting.Match(readSmallFile(file)) })
}

// homeFolder returns HOME if that can be written, else the temporary folder, else nothing. Container runtimes give a user who is not in
// /etc/passwd the read-only HOME "/".
func homeFolder() string {
	for _, folder := range []string{os.Getenv("HOME"), os.TempDir()} {
		if os.MkdirAll(folder, 0o755) == nil && writable(folder) {
			return folder
		}
	}
	return ""
}

func writable(path string) bool { return unix.Access(path, unix.W_OK) == nil }

// Exec replaces this process by a program that has the environment of the tool server's commands. It returns only if that fails.
func Exec(args []string) error {
	workdir, err := os.Getwd()
	if err != nil {
		return err
	}
	env := commandEnvironment(workdir)
	own, _ := loadVariables(variablesFile, false).get() // it fails only if they are awaited
	for _, variable := range own {
		name, value, _ := strings.Cut(variable, "=")
		env.set(name, value)
	}
	program, err := lookPath(args[0], env.get("PATH"), workdir)
	if err != nil {
		return err
	}
	return fmt.Errorf("starting %s: %w", program, syscall.Exec(program, args, env))
}
