package projects

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/gofrs/flock"
	"github.com/moby/sys/atomicwriter"
	authenticationv1 "k8s.io/api/authentication/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
)

// workFolder is the current folder, and its project. Each user, machine and path has a project of its own.
type workFolder struct {
	path, user string
	project    *v1alpha1.SandboxProject
	// state is the local directory with all that the plugin remembers of the project.
	state string
	// handle and toolPort are those of the runtime's sandbox with projects.
	handle, toolPort string
}

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// openWorkFolder creates the project if the folder has none.
func openWorkFolder(ctx context.Context, c *cluster.Client, runtime string) (_ *workFolder, err error) {
	w := &workFolder{}
	config, err := os.UserConfigDir()
	if err != nil {
		return nil, err
	}
	config = filepath.Join(config, "omnia-sandboxes")
	machine, err := machineID(config)
	if err != nil {
		return nil, err
	}
	if w.path, err = currentFolder(config); err != nil {
		return nil, err
	}
	parent, err := w.findSandbox(ctx, c, runtime)
	if err != nil {
		return nil, err
	}
	self := &authenticationv1.SelfSubjectReview{}
	if err := c.Objects.Create(ctx, self); err != nil {
		return nil, err
	}
	w.user = self.Status.UserInfo.Username
	readable := lifecycle.NamePart(notInName.ReplaceAllString(strings.ToLower(filepath.Base(w.path)), "-"), 24)
	name := strings.Trim(readable+"-"+lifecycle.NameDigits(10, parent, w.user, machine, w.path), "-")
	w.project = &v1alpha1.SandboxProject{
		ObjectMeta: metav1.ObjectMeta{Namespace: c.Namespace, Name: name},
		Spec: v1alpha1.SandboxProjectSpec{
			Path: path.Join(parent, name), RequireApproval: true, Gitignore: true, Merge: true,
		},
	}
	if err = c.Get(ctx, name, w.project); apierrors.IsNotFound(err) {
		err = c.Objects.Create(ctx, w.project)
	}
	if apierrors.IsAlreadyExists(err) { // another run has just created it
		err = c.Get(ctx, name, w.project)
	}
	if err != nil {
		return nil, err
	}
	w.state = filepath.Join(config, string(w.project.UID))
	return w, os.MkdirAll(w.state, 0o700)
}

// currentFolder refuses a folder that contains the user's home or the plugin's own state, and with them keys.
func currentFolder(config string) (string, error) {
	folder, err := os.Getwd()
	if err == nil {
		folder, err = filepath.EvalSymlinks(folder)
	}
	home, _ := os.UserHomeDir()
	for _, private := range []string{home, config} {
		private, _ = filepath.EvalSymlinks(private)
		if relative, err := filepath.Rel(folder, private); err == nil && filepath.IsLocal(relative) {
			return "", fmt.Errorf("the sandbox would get a copy of %s: run this command in a project's folder", private)
		}
	}
	return folder, err
}

// machineID returns a random ID that is kept in the directory. A laptop's host name changes with its network.
func machineID(directory string) (string, error) {
	if err := os.MkdirAll(directory, 0o700); err != nil {
		return "", err
	}
	file := filepath.Join(directory, "id")
	lock := flock.New(file + ".lock")
	if err := lock.Lock(); err != nil {
		return "", err
	}
	defer func() { _ = lock.Unlock() }()
	id, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		id = []byte(rand.Text())
		err = atomicwriter.WriteFile(file, id, 0o600)
	}
	return string(id), err
}

// findSandbox returns the directory in which the runtime keeps its projects.
func (w *workFolder) findSandbox(ctx context.Context, c *cluster.Client, runtime string) (string, error) {
	setUp := fmt.Sprintf("kubectl sandbox init --work --image IMAGE --api API --apply -n %s", c.Namespace)
	_, registry, err := lookup.RuntimeAndRegistry(ctx, c, runtime)
	if apierrors.IsNotFound(err) {
		return "", fmt.Errorf("namespace %s has no AgentRuntime %s: choose another with -n or --runtime, or run %s",
			c.Namespace, runtime, setUp)
	} else if err != nil {
		return "", err
	}
	for _, declared := range registry.Spec.Sandboxes {
		ref := sandboxspec.ClassOf(declared)
		object, class := lookup.EmptyClass(ref)
		if err := c.Get(ctx, ref.Name, object); client.IgnoreNotFound(err) != nil {
			return "", err
		}
		if port, found := class.ToolPort(); found && class.Projects != nil && declared.TargetPath != "" {
			w.handle = declared.Name + "/default"
			w.toolPort = port.Name
			return declared.TargetPath, nil
		}
	}
	return "", fmt.Errorf("AgentRuntime %s has no sandbox with a targetPath and a class with projects: run %s",
		runtime, setUp)
}
