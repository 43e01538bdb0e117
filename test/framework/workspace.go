package framework

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/workspacepod"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
)

const (
	// WorkspacePath is where a sandbox of a class with Workspace has its directory.
	WorkspacePath = "/workspace"
	// ProjectRole is a mount role of MakeWorkspace: the directory <ProjectsFolder>/<id>, which must exist.
	ProjectRole    = "project"
	ProjectsFolder = "shared"
	// SandboxUser is the user and the group of sandboxes and workspace pods.
	SandboxUser = 65532
)

// MakeWorkspace is a Workspace with storage that owns the namespace of its own name. Where servers have no issuer of
// delegation tokens, the cluster's administrator may declare ProjectRole in it.
func MakeWorkspace(namespace string) *omniav1alpha1.Workspace {
	return &omniav1alpha1.Workspace{ObjectMeta: metav1.ObjectMeta{Name: namespace}, Spec: omniav1alpha1.WorkspaceSpec{
		Namespace:         omniav1alpha1.WorkspaceNamespace{Name: namespace},
		Storage:           &omniav1alpha1.WorkspaceStorage{},
		SandboxMountRoles: []omniav1alpha1.MountRole{{Name: ProjectRole, Path: ProjectsFolder + "/{id}"}},
		RoleBindings:      []omniav1alpha1.RoleBinding{{Groups: []string{"system:masters"}, Role: omniav1alpha1.RoleEditor}},
	}}
}

// Workspace gives the sandboxes a directory at WorkspacePath. On the real node they need ToolsImage.
func (w *ClassWrapper) Workspace() *ClassWrapper {
	if w.spec.Filesystem == nil {
		w.spec.Filesystem = &v1alpha1.Filesystem{}
	}
	w.spec.Filesystem.Workspace = &v1alpha1.WorkspaceMount{MountPath: WorkspacePath}
	return w
}

// Projects lets the sandboxes mount ProjectRole, beside a directory of their own or of their session.
func (w *ClassWrapper) Projects(access v1alpha1.MountAccess) *ClassWrapper {
	w.spec.Mounts = []v1alpha1.ClassMount{{Role: v1alpha1.MountRoleScratch}, {Role: ProjectRole, Access: access}}
	return w
}

// SessionWorkspace lets the sandbox that was added last mount its session's directory.
func (w *ToolRegistryWrapper) SessionWorkspace() *ToolRegistryWrapper {
	w.Spec.Sandboxes[len(w.Spec.Sandboxes)-1].Workspace = v1alpha1.MountRoleSession
	return w
}

// TargetPath names the project that the sandbox that was added last begins as a copy of, and is promoted into.
func (w *ToolRegistryWrapper) TargetPath(project string) *ToolRegistryWrapper {
	w.Spec.Sandboxes[len(w.Spec.Sandboxes)-1].TargetPath = project
	return w
}

// Declare is the declaration of a directory of ProjectRole.
func Declare(id string) *v1alpha1.Declaration {
	return &v1alpha1.Declaration{Mounts: []v1alpha1.DeclaredMount{{Role: ProjectRole, ID: id}}}
}

// CreateWorkspace makes a Workspace and deletes it with the test. Its volume goes with the namespace.
func (c *Cluster) CreateWorkspace(t testing.TB, workspace *omniav1alpha1.Workspace) {
	t.Helper()
	c.CreateUntilEnd(t, workspace)
}

// Volume is a workspace volume, as folders of this machine.
type Volume struct {
	// Root is the volume's own folder. A claim's status.volumeSubPath is relative to it.
	Root string
	// Content is the workspace's content, to which the paths of projects and mounts are relative. It may not exist yet.
	Content string
}

// VolumeOf waits for a Workspace's volume. It creates the PersistentVolumeClaim unless a server has, so that a project can be
// there before the first sandbox.
func (c *Cluster) VolumeOf(ctx context.Context, workspace *omniav1alpha1.Workspace) (Volume, error) {
	claim, err := workspacepod.Volume(workspace, "")
	if err != nil {
		return Volume{}, err
	}
	if err := client.IgnoreAlreadyExists(c.Client.Create(ctx, claim)); err != nil {
		return Volume{}, fmt.Errorf("making the volume of Workspace %s: %w", workspace.Name, err)
	}
	err = wait.PollUntilContextTimeout(ctx, pollInterval, NoticeTimeout, true, func(ctx context.Context) (bool, error) {
		err := c.Client.Get(ctx, client.ObjectKeyFromObject(claim), claim)
		return claim.Status.Phase == corev1.ClaimBound, err
	})
	if err != nil {
		return Volume{}, fmt.Errorf("waiting for PersistentVolumeClaim %s to be bound: %w", claim.Name, err)
	}
	volume, err := c.Kube.CoreV1().PersistentVolumes().Get(ctx, claim.Spec.VolumeName, metav1.GetOptions{})
	if err != nil {
		return Volume{}, err
	}
	if volume.Spec.HostPath == nil {
		return Volume{}, fmt.Errorf("PersistentVolume %s is no folder of this machine: use the local cluster", volume.Name)
	}
	root := volume.Spec.HostPath.Path
	return Volume{Root: root, Content: filepath.Join(root, workspace.Name, claim.Namespace)}, nil
}

// Path is where a path of the workspace's content is on this machine.
func (v Volume) Path(segments ...string) string {
	return filepath.Join(v.Content, filepath.Join(segments...))
}

// Write makes a directory of the workspace's content, and files in it by their paths. All belongs to SandboxUser.
func (v Volume) Write(directory string, files map[string]string) error {
	if err := mkdirOwned(v.Path(directory)); err != nil {
		return err
	}
	for name, text := range files {
		file := v.Path(directory, name)
		err := errors.Join(mkdirOwned(filepath.Dir(file)), os.WriteFile(file, []byte(text), 0o644), os.Chown(file, SandboxUser, SandboxUser))
		if err != nil {
			return err
		}
	}
	return nil
}

// Read gives the texts of all regular files below a directory of the workspace's content, by their paths.
func (v Volume) Read(directory string) (map[string]string, error) {
	files, root := map[string]string{}, os.DirFS(v.Path(directory))
	return files, fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		text, err := fs.ReadFile(root, name)
		files[name] = string(text)
		return err
	})
}

func mkdirOwned(dir string) error {
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return errors.Join(mkdirOwned(filepath.Dir(dir)), os.MkdirAll(dir, 0o755), os.Chown(dir, SandboxUser, SandboxUser))
}

// Caller is the client helper of the cluster's administrator. Its Sync, Undo and Retry wait until the promotion has ended. Its
// Acquire does not dial, because the test's own process is no pod of a runtime.
func (c *Cluster) Caller(namespace string) *sandboxclient.Client {
	caller := sandboxclient.New(c.Sandbox.SandboxV1alpha1(), namespace)
	caller.DialTimeout = 0
	return caller
}
