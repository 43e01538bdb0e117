package scenario

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/hack/image"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/workspacepod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

const (
	project = "projects/bench"

	changedFiles, changedFileSize = 1000, 8 << 10
	promotionTurns                = 5

	shellPod, shellImage = "shell", "sandbox.omnia/sandbox-tools-shell:dev"
)

// projectFile is the path of a project's file. A directory has 50.
func projectFile(i int) string {
	return fmt.Sprintf("src/component-%03d/package-%04d/source-file-%06d.go", i/2500, i/50, i)
}

// writeFiles gives the first files of a directory random content. It flushes them, so that nothing that is measured has to.
func (v onVolume) writeFiles(ctx context.Context, directory string, files, size int) error {
	content := make([]byte, size)
	for i := range files {
		_, _ = rand.Read(content) // It never fails.
		if err := errors.Join(ctx.Err(), v.volume.Write(directory, map[string]string{projectFile(i): string(content)})); err != nil {
			return err
		}
	}
	syscall.Sync()
	return nil
}

// workingCopy is a sandbox that began as a copy of the project.
type workingCopy struct {
	onVolume
	claim, directory string
}

func (v onVolume) acquireCopy(ctx context.Context) (workingCopy, error) {
	got, err := v.acquire(ctx, v.agent, "editor", withProject)
	if err != nil {
		return workingCopy{}, err
	}
	return workingCopy{v, got.ClaimName, path.Join(task.Sandboxes, v.sandboxOf(got.ClaimUID))}, nil
}

// sync promotes as an agent does, and says how long that took. It fails unless so many files were changed.
func (w workingCopy) sync(ctx context.Context, changed int) (time.Duration, error) {
	agent, began := sandboxclient.New(w.agent.SandboxV1alpha1(), w.namespace), time.Now()
	agent.Deadline = workspacepod.Deadline
	status, err := agent.Sync(ctx, w.claim, v1alpha1.PromotionOptions{})
	if err == nil && int(status.Changed) != changed {
		err = fmt.Errorf("a sync of %d changed files says: %s", changed, status.Message)
	}
	return time.Since(began), err
}

// promotions measures the promotion of changed files beside copies of them.
func (v onVolume) promotions(ctx context.Context) (report.Section, error) {
	section := report.Section{ID: "promotion", Title: fmt.Sprintf("A promotion of %d changed files of %d KiB", changedFiles, changedFileSize>>10),
		About: "sandbox-tools and busybox's cp take turns in one workspace pod, and are timed there. A promotion is flushed to the disk, and cp " +
			"is not unless sync follows. The sync call is the agent's, with the start and the end of a pod."}
	if err := errors.Join(v.writeFiles(ctx, project, changedFiles, changedFileSize), v.startShell(ctx)); err != nil {
		return section, err
	}
	w, err := v.acquireCopy(ctx)
	if err != nil {
		return section, err
	}
	copyBy := func(script string) func(context.Context, int) (time.Duration, error) {
		return func(ctx context.Context, turn int) (time.Duration, error) {
			return w.timeInShell(ctx, script, w.directory+"/.", fmt.Sprint(turn))
		}
	}
	paths := []measure.Path{
		w.afterEdit("promote", w.promoteInShell),
		w.afterEdit("cp -a into an empty directory", copyBy(`/busybox cp -a $1 copy-$2`)),
		w.afterEdit("cp -a over the old files", copyBy(`/busybox cp -a $1 replaced`)),
		w.afterEdit("cp -a into an empty one && sync -f", copyBy(`/busybox cp -a $1 flushed-$2; /busybox sync -f .`)),
		w.afterEdit("the whole sync call", func(ctx context.Context, _ int) (time.Duration, error) { return w.sync(ctx, changedFiles) }),
	}
	times, err := measure.InTurns(ctx, 1, v.turns(promotionTurns), paths...)
	if err != nil {
		return section, err
	}
	twice := targets{p50: report.AtMost(2)}
	section.Rows = slices.Concat(
		beside("promote, beside a new copy", times[0], paths[1].Name, times[1], twice),
		beside("promote, beside a replacing copy", times[0], paths[2].Name, times[2], twice),
		beside("promote, beside a flushed copy", times[0], paths[3].Name, times[3], targets{}),
		alone(paths[4].Name, times[4]))
	return section, nil
}

// afterEdit changes all files before each turn.
func (w workingCopy) afterEdit(name string, take func(context.Context, int) (time.Duration, error)) measure.Path {
	return measure.Path{Name: name, Take: func(ctx context.Context, turn int) (time.Duration, error) {
		if err := w.writeFiles(ctx, w.directory, changedFiles, changedFileSize); err != nil {
			return 0, err
		}
		return take(ctx, turn)
	}}
}

// startShell starts a workspace pod that has busybox too, and waits for commands.
func (v onVolume) startShell(ctx context.Context) error {
	busybox, err := v.DebianProgram(ctx, "busybox-static", "busybox")
	if err != nil {
		return err
	}
	spec := image.Spec{Reference: shellImage, Files: map[string]string{"/busybox": busybox}}
	if err := v.LoadImages(ctx, map[string]image.Spec{"./cmd/sandbox-tools": spec}); err != nil {
		return err
	}
	volume, err := v.Kube.CoreV1().PersistentVolumeClaims(v.namespace).Get(ctx, workspacerules.VolumeName(v.namespace), metav1.GetOptions{})
	if err != nil {
		return err
	}
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: v.namespace, Name: shellPod},
		Spec: workspacepod.Pod(volume, shellImage, workspacepod.Job{Command: task.CommandPromote}).Spec}
	shell := &pod.Spec.Containers[0]
	shell.Command, shell.Args = []string{"/busybox", "sleep", "1d"}, nil
	shell.WorkingDir = shell.VolumeMounts[0].MountPath + strings.TrimPrefix(v.volume.Content, v.volume.Root)
	return v.StartPods(ctx, pod)
}

// inShell runs a script in the workspace's content, and returns what it printed.
func (v onVolume) inShell(ctx context.Context, script string, args ...string) (string, error) {
	return v.Kubectl(ctx, append([]string{"exec", "--namespace", v.namespace, shellPod, "--", "/busybox", "sh", "-ec", script, "sh"}, args...)...)
}

// timeInShell times a script inside the pod, because kubectl exec takes longer than the script.
func (v onVolume) timeInShell(ctx context.Context, script string, args ...string) (time.Duration, error) {
	out, err := v.inShell(ctx, `began=$EPOCHREALTIME; `+script+`; echo $began $EPOCHREALTIME`, args...)
	if err != nil {
		return 0, err
	}
	var began, ended float64
	if _, err := fmt.Sscan(out, &began, &ended); err != nil {
		return 0, fmt.Errorf("reading two times from %q: %w", out, err)
	}
	return time.Duration((ended - began) * float64(time.Second)), nil
}

func (w workingCopy) promoteInShell(ctx context.Context, turn int) (time.Duration, error) {
	promote, _ := json.Marshal(task.Promote{Project: project, ID: numbered("turn", turn), Directory: w.directory}) // It has only texts and numbers.
	took, err := w.timeInShell(ctx, `/sandbox-tools promote --volume=. --task="$1" >/dev/null`, string(promote))
	text, readErr := w.inShell(ctx, "/busybox cat /dev/termination-log")
	var answer task.Answer
	if json.Unmarshal([]byte(text), &answer) != nil || answer.Changed != changedFiles {
		return 0, errors.Join(fmt.Errorf("a promotion of %d changed files answers %q", changedFiles, text), err, readErr)
	}
	return took, err
}
