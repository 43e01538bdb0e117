package environment

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"strconv"
	"syscall"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/tarshim"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/systemtrust"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/users"
)

const (
	// NodeAddressesVariable has the addresses of the pod's node, with commas. Package hostobjects sets it.
	NodeAddressesVariable = "SANDBOX_NODE_ADDRESSES"
	// FullRootFile has the fullRoot of the running tool server, for Exec.
	FullRootFile = "/dev/shm/.sandbox-full-root"
	// nmapVariable makes nmap scan with ordinary sockets. As root it otherwise quits, because it gets no raw socket.
	nmapVariable = "NMAP_UNPRIVILEGED"
)

// ImageUsers are the users of this container.
var ImageUsers = users.Database{Root: "/"}

// fullRoot is what a tool server with full root has decided at its start.
type fullRoot struct {
	// User is the default user.
	User *users.User
	// Home is empty unless the image or the class sets HOME, which then applies to the default user.
	Home string
	// Workdir is the working folder, and ContainerDir is where the container runtime starts a process.
	Workdir, ContainerDir string
	// E2BWorkdir is the default user's home, if Workdir is only the image's choice and the user is not root.
	E2BWorkdir string
	// Evaluations is that of the Options.
	Evaluations bool
	// TarIgnoresOwners is true if the image cannot have the shim of package tarshim.
	TarIgnoresOwners bool
	// SystemBundle is the image's file of trusted certificates, if it gets those of the egress proxy.
	SystemBundle string
	// TransparentNetwork is true if the tool server is the name server.
	TransparentNetwork bool

	// removeUser is nil if the image has the default user.
	removeUser func() error
}

// prepareFullRoot gives the container what Docker would, and the default user.
func (o Config) prepareFullRoot() (*fullRoot, error) {
	if os.Getuid() != 0 {
		return nil, fmt.Errorf("--full-root needs the uid 0, and this process has %d: run it as root", os.Getuid())
	}
	withholdInheritedFiles()
	if err := makeTemporaryFolder("/tmp"); err != nil {
		return nil, err
	}
	if !o.Evaluations { // Docker leaves it as the image has it
		makeSticky("/tmp")
	}
	user, removeUser, err := ImageUsers.EnsureReversibly(o.User, o.UID)
	if err != nil {
		return nil, err
	}
	if err := user.Check(); err != nil {
		return nil, err
	}
	settings := &fullRoot{User: user, Home: chosenHome(), Evaluations: o.Evaluations, removeUser: removeUser}
	settings.TransparentNetwork = o.NameServer != nil
	if err := settings.chooseWorkdir(o.Workdir); err != nil {
		return nil, err
	}
	env := process.Environment(os.Environ())
	if o.Evaluations && tarshim.HasFewIDs() {
		settings.TarIgnoresOwners = !tarshim.Install(cmp.Or(env.Get("PATH"), defaultPath), ToolsPath+"/sandbox-tools")
	}
	configureWget(&env)
	prepared := AptSettingsFile()
	var kept []string
	if o.hasTransparentProxy() {
		settings.SystemBundle = systemtrust.Find("/").Bundle()
		kept = connectionVariables(env, filepath.Dir(prepared))
	} else if usesConnections(env, prepared) {
		writeAptSettings(AptSettingsOfImage, aptSettingsWithFullRoot(string(filesystem.ReadSettings(prepared)), env))
		kept = connectionVariables(env, filepath.Dir(prepared))
	}
	if settings.TransparentNetwork {
		kept = append(kept, nmapVariable)
	}
	if !o.Evaluations {
		kept = append(kept, pipVariable)
	}
	if o.Sudo {
		who := fmt.Sprint("#", user.UID) // with a number, # does not begin a comment
		if removeUser != nil {           // a template may have given that number to another user
			who = strconv.Quote(user.Name)
		}
		if err := grantSudo(SudoersFile, who, kept); err != nil {
			return nil, fmt.Errorf("letting %s run sudo: %w", user.Name, err)
		}
	}
	settings.store(OnlyInSandbox(FullRootFile))
	return settings, os.Chdir("/") // /proc/1/cwd must not be a way into a folder whose parent is private
}

// withholdInheritedFiles keeps what the container runtime has left open for root from reaching the commands of others.
func withholdInheritedFiles() {
	open, _ := os.ReadDir("/proc/self/fd") // without /proc, the search for local callers fails
	for _, entry := range open {
		if fd, err := strconv.Atoi(entry.Name()); err == nil && fd > syscall.Stderr {
			syscall.CloseOnExec(fd)
		}
	}
}

// chosenHome returns HOME, unless that is only what a container runtime sets for root.
func chosenHome() string {
	home := os.Getenv("HOME")
	if root, err := ImageUsers.Lookup("0"); home == "/" || err == nil && home == root.Home {
		return ""
	}
	return home
}

// chooseWorkdir takes the default user's home if neither the class nor the image has a working folder. For E2B's SDKs,
// the image's does not count.
func (f *fullRoot) chooseWorkdir(ofClass string) (err error) {
	if f.ContainerDir, err = os.Getwd(); err != nil {
		return fmt.Errorf("finding the image's working folder: %w", err)
	}
	if ofClass == "" {
		f.Workdir = f.ContainerDir
		home := f.homeOf(f.User)
		if info, err := os.Stat(home); err != nil || !info.IsDir() || f.User.UID == 0 {
			return nil //nolint:nilerr // a user need not have a home
		}
		if f.Workdir == "/" {
			f.Workdir = home
		} else {
			f.E2BWorkdir = home
		}
		return nil
	}
	_, missing := os.Stat(ofClass)
	if f.Workdir, err = makeWorkdir(ofClass); err != nil || missing == nil {
		return err
	}
	return os.Chown(f.Workdir, int(f.User.UID), int(f.User.GID))
}

func (f *fullRoot) homeOf(user *users.User) string {
	if f.Home != "" && user.UID == f.User.UID {
		return filesystem.Absolute("/", f.Home)
	}
	return filesystem.Absolute("/", user.Home)
}

func (f *fullRoot) store(file string) {
	if file == "" {
		return
	}
	encoded, _ := json.Marshal(f) // strings and numbers cannot fail
	if err := filesystem.Replace(file, bytes.NewReader(encoded), 0o600); err != nil {
		log.Printf("sandbox-tools exec will not switch to the default user: %v", err)
	}
}

// LoadFullRoot returns nil in a sandbox without full root.
func LoadFullRoot(file string) *fullRoot {
	var settings fullRoot
	if json.Unmarshal(filesystem.ReadOwn(file), &settings) != nil || settings.User == nil {
		return nil
	}
	return &settings
}
