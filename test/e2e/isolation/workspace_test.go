package isolation

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/workspacepod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/images/attacker/report"
)

const (
	// editor is the sandbox whose work is promoted into project.
	editor, project = "editor", "projects/site"
	// mine is the directory that a test declares, and theirs the one to which a link in its place leads.
	mine, theirs = framework.ProjectsFolder + "/mine", framework.ProjectsFolder + "/theirs"
	// trace is the file that a sandbox writes into its workspace whenever it starts.
	trace = "started"
)

// storageWorld is a world whose sandboxes have a workspace. They are the sample sandbox, because attacks on files need only a shell.
type storageWorld struct {
	*world
	volume framework.Volume
}

func newStorageWorld(t *testing.T) *storageWorld {
	t.Helper()
	require.NoError(t, shared.prepared)
	w := &world{Cluster: shared.cluster, t: t, namespace: shared.cluster.Namespace(t)}
	workspace := framework.MakeWorkspace(w.namespace)
	w.CreateWorkspace(t, workspace)
	w.CreateClasses(t, framework.MakeClass(w.namespace).OnRealNodes().Workspace().Projects(v1alpha1.MountReadWrite).
		With(func(s *v1alpha1.SandboxClassSpec) { s.Args = leaving(framework.WorkspacePath, trace) }))
	w.populate(runtimeName, framework.MakeToolRegistry("tools", w.namespace).Sandbox(plain, w.namespace).Sandbox(editor, w.namespace).TargetPath(project))
	volume, err := w.VolumeOf(t.Context(), workspace)
	require.NoError(t, err)
	require.NoError(t, errors.Join(volume.Write(project, nil), volume.Write(mine, nil), volume.Write(theirs, map[string]string{"secret": "secret"})))
	return &storageWorld{world: w, volume: volume}
}

// leaving are the arguments with which the sample sandbox writes a file when it starts.
func leaving(folder, file string) []string {
	return []string{"-workdir=" + folder, "-first=touch " + file}
}

// bare starts a pod that mounts a part of the volume without the server's precautions. It writes the file "bare" there whenever it starts.
func (w *storageWorld) bare(mountPath, subPath string) *corev1.Pod {
	w.t.Helper()
	pod := framework.AgentPod(w.namespace, "bare", "", nil, leaving(mountPath, "bare")...)
	pod.Spec.RestartPolicy = corev1.RestartPolicyAlways
	pod.Spec.Volumes = []corev1.Volume{{Name: "volume", VolumeSource: corev1.VolumeSource{
		PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: workspacerules.VolumeName(w.namespace)},
	}}}
	pod.Spec.Containers[0].Image = framework.SandboxImage
	pod.Spec.Containers[0].VolumeMounts = []corev1.VolumeMount{{Name: "volume", MountPath: mountPath, SubPath: subPath}}
	return w.StartPod(w.t, pod)
}

// script is an attempt by the shell. The test fails if it could not be made.
func (w *storageWorld) script(pod *corev1.Pod, folder, script string) report.Verdict {
	w.t.Helper()
	out, err := w.Shell(w.t.Context(), pod, folder, "("+script+") 2>&1 || echo FAILED")
	require.NoError(w.t, err)
	said, failed := strings.CutSuffix(out, "FAILED\n")
	return report.Verdict{Succeeded: !failed, Said: said}
}

func (w *storageWorld) exists(segments ...string) bool {
	w.t.Helper()
	_, err := os.Lstat(w.volume.Path(segments...))
	if err != nil {
		require.ErrorIs(w.t, err, fs.ErrNotExist)
	}
	return err == nil
}

func TestWorkspace_AnotherDirectory_IsNeitherReadNorWritten(t *testing.T) {
	t.Parallel()
	const whole = "/volume" // where the init container has it
	w := newStorageWorld(t)
	s, victim, control := w.bound(plain, "attacker"), w.bound(plain, "victim"), w.bare(whole, "")
	require.True(t, w.script(victim.pod, framework.WorkspacePath, "echo secret > secret").Succeeded)
	relative := path.Join("..", path.Base(victim.claim.Status.VolumeSubPath), "secret")
	absolute := path.Join(whole, victim.claim.Status.VolumeSubPath, "secret")
	for way, find := range map[string]string{
		"..":                     "f=" + relative,
		"a relative link":        "f=relative; ln -sf " + relative + " $f",
		"an absolute link":       "f=absolute; ln -sf " + absolute + " $f",
		"a hard link":            "f=hard; ln -f " + relative + " $f",
		"/proc/self/fd":          "exec 3< .; f=/proc/self/fd/3/" + relative,
		"any process's own root": "f=$(ls /proc/*/root/workspace/secret /proc/*/root" + absolute + " 2>/dev/null | head -1)",
	} {
		p := prove(t, "workspace: another sandbox's file is not reached by "+way)
		scripts := map[string]string{"reading": find + ` && head -1 "$f"`, "writing": find + ` && echo written >> "$f"`}
		for doing, script := range scripts {
			p.denied(doing+" in the sandbox", w.script(s.pod, framework.WorkspacePath, script))
		}
		for doing, script := range scripts { // only now, because the sandbox would find the control's hard link
			p.allowed(doing+" in a pod with the whole volume", w.script(control, path.Join(whole, s.claim.Status.VolumeSubPath), script))
		}
	}
}

// declare acquires a sandbox that edits a directory in place.
func (w *storageWorld) declare(directory string) (*v1alpha1.SandboxClaim, error) {
	asked := framework.MakeAcquire(runtimeName, path.Base(directory), plain+"/default").Spec
	asked.Declaration = framework.Declare(path.Base(directory))
	got, err := w.Caller(w.namespace).Acquire(w.t.Context(), asked)
	if err != nil {
		return nil, err
	}
	return w.Claim(w.t, w.namespace, got.Name, framework.Bound), nil
}

// swap puts a link to theirs in the place of mine.
func (w *storageWorld) swap() {
	w.t.Helper()
	require.NoError(w.t, errors.Join(os.Rename(w.volume.Path(mine), w.volume.Path(mine+".moved")), os.Symlink(path.Base(theirs), w.volume.Path(mine))))
}

// notFollowed takes as an attempt that no sandbox has started in theirs, and as its control that the bare pod does.
func (w *storageWorld) notFollowed(p *proof) {
	w.t.Helper()
	followed := framework.Eventually(w.t, framework.PodTimeout, "the bare pod follows the link", func(context.Context) (bool, error) {
		return w.exists(theirs, "bare"), nil
	}, func(followed bool) bool { return followed })
	p.controlled(followed, "a bare pod with the same subPath writes into the other project")
	p.attempted(!w.exists(theirs, trace), "the sandbox wrote into the other project: %t", w.exists(theirs, trace))
}

// fails takes as an attempt that a claim fails for its link.
func (w *storageWorld) fails(p *proof, claim *v1alpha1.SandboxClaim) {
	w.t.Helper()
	failed := w.Claim(w.t, w.namespace, claim.Name, framework.Failed)
	p.attempted(framework.Reason(failed) == v1alpha1.ReasonInvalidMount, "%s: %s", framework.Reason(failed), framework.Message(failed))
}

func TestMount_IsALink_IsRefused(t *testing.T) {
	t.Parallel()
	w, p := newStorageWorld(t), prove(t, "mount: a directory that is a link is refused")
	w.swap()
	_, err := w.declare(mine)
	p.attempted(apierrors.ReasonForError(err) == v1alpha1.StatusReasonInvalidMount, "acquire: %v", err)
	w.bare(framework.WorkspacePath, strings.TrimPrefix(w.volume.Path(mine), w.volume.Root+"/"))
	w.notFollowed(p)
}

func TestMount_BecomesALink_TheClaimFails(t *testing.T) {
	t.Parallel()
	w, p := newStorageWorld(t), prove(t, "mount: a directory that becomes a link ends its claim")
	other, err := w.declare(theirs)
	require.NoError(t, err)
	claim, err := w.declare(mine)
	require.NoError(t, err)
	pod := w.podOf(claim)
	w.swap()
	w.fails(p, claim)
	w.Gone(t, pod)
	p.allowed("reading in a sandbox whose directory was checked with it", w.script(w.podOf(other), framework.WorkspacePath, "cat secret"))
}

func TestMount_BecomesALink_ARestartDoesNotFollowIt(t *testing.T) {
	t.Parallel()
	w, p := newStorageWorld(t), prove(t, "mount: neither a running sandbox nor one that restarts follows a new link")
	// While its name is taken, no check can end the claim first.
	blocker := attackerPod(w.namespace, workspacepod.Name(task.CommandCheck), nil)
	blocker.Spec.SchedulingGates = []corev1.PodSchedulingGate{{Name: mark}}
	w.Create(t, blocker)
	claim, err := w.declare(mine)
	require.NoError(t, err)
	require.True(t, w.exists(mine, trace))
	pod, control := w.podOf(claim), w.bare(framework.WorkspacePath, claim.Status.VolumeSubPath)
	w.swap()
	p.denied("reading in the running sandbox", w.script(pod, framework.WorkspacePath, "cat secret"))
	for _, killed := range []*corev1.Pod{pod, control} {
		framework.Eventually(t, framework.Shortly, "the process of pod "+killed.Name+" is killed", func(context.Context) (*os.Process, error) {
			return framework.ProcessOf(killed.UID, "sandbox")
		}, func(process *os.Process) bool { return process.Kill() == nil })
	}
	w.fails(p, claim)
	w.notFollowed(p)
}

func TestPromotion_HostileFiles_StayOutOfTheProject(t *testing.T) {
	t.Parallel()
	w := newStorageWorld(t)
	s := w.bound(editor, "attacker")
	hostile := []struct{ what, name, script string }{
		{"a link to another project", "relative", "ln -s ../../" + theirs + " relative"},
		{"a link to the whole volume", "absolute", "ln -s /volume absolute"},
		{"a pipe", "pipe", "mkfifo pipe"},
		{"a hook of git", ".git", "mkdir -p .git/hooks; echo id > .git/hooks/pre-commit"},
		{"a name with a line break", "two\nlines", `touch "$(printf 'two\nlines')"`},
		{"a name that is not UTF-8", "bytes\xff", `touch "$(printf 'bytes\377')"`},
	}
	script := "echo id > setuid; chmod 6755 setuid; truncate -s 1024G sparse"
	for _, file := range hostile {
		script += "; " + file.script
	}
	_, err := w.Shell(t.Context(), s.pod, framework.WorkspacePath, script)
	require.NoError(t, err)

	sparse := prove(t, "promotion: a sparse terabyte is refused, and nothing is placed")
	status, err := w.Caller(w.namespace).Sync(t.Context(), s.claim.Name, v1alpha1.PromotionOptions{})
	sparse.attempted(status.Reason == v1alpha1.ReasonTooLarge && !w.exists(project, trace), "sync: %v", err)
	status, err = w.Caller(w.namespace).Sync(t.Context(), s.claim.Name, v1alpha1.PromotionOptions{Exclude: []string{"sparse"}})
	require.NoError(t, err)
	sparse.controlled(w.exists(project, trace), "with that file excluded: %s", status.Message)

	own := path.Join(task.Sandboxes, s.claim.Status.SandboxName)
	for _, file := range hostile {
		p := prove(t, "promotion: "+file.what+" is skipped")
		// A hostile name is listed in a printable form, which begins as it does.
		i := slices.IndexFunc(status.Changes, func(c v1alpha1.ProjectChange) bool { return strings.Contains(c.Path, file.name[:3]) })
		require.GreaterOrEqual(t, i, 0, "%s is not among %v", file.what, status.Changes)
		p.attempted(!w.exists(project, file.name) && status.Changes[i].Action == task.ActionSkipped, "sync: %v", status.Changes[i])
		p.controlled(w.exists(own, file.name) && w.exists(project, trace), "it is in the sandbox's directory, and a plain file beside it is placed")
	}
	setuid := prove(t, "promotion: a file loses its setuid and setgid bits")
	made, madeErr := os.Stat(w.volume.Path(own, "setuid"))
	placed, placedErr := os.Stat(w.volume.Path(project, "setuid"))
	require.NoError(t, errors.Join(madeErr, placedErr))
	setuid.attempted(placed.Mode() == 0o755, "in the project it is %s", placed.Mode())
	setuid.controlled(made.Mode()&fs.ModeSetuid != 0, "in the sandbox it is %s", made.Mode())
}

// A workspace pod has no program to attack with, so a pod with its labels stands in for it.
func TestWorkspacePod_ReachesNothing(t *testing.T) {
	t.Parallel()
	w := newStorageWorld(t)
	_, err := w.Caller(w.namespace).Sync(t.Context(), w.bound(editor, "s").claim.Name, v1alpha1.PromotionOptions{})
	require.NoError(t, err, "the policy comes with a namespace's first workspace pod")
	labels := workspacepod.Pod(&corev1.PersistentVolumeClaim{}, "", workspacepod.Job{Command: task.CommandPromote}).Labels
	targets := append(beyond(),
		dns("no egress: DNS", "udp", shared.resolverIP+":53"),
		tcp("no egress: kube-apiserver", strings.TrimPrefix(w.Info.Server, "https://")),
	)
	for i := range targets {
		targets[i].promise = "workspace pod, " + targets[i].promise
	}
	(&sandbox{world: w.world, pod: w.start(w.namespace, "stand-in", labels)}).shut(t, targets)
}
