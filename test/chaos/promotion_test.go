package chaos

import (
	"context"
	"os"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const halfOfFiles = editedFiles / 2

// promotionState is what the store and the volume show of a promotion.
type promotionState struct {
	phase v1alpha1.PromotionPhase
	// begun says that it has a directory, committed that its plan is there, and done that its result is.
	begun, committed, done bool
	// staged counts the files that wait in that directory, and placed the edited files that the project has.
	staged, placed int
}

// promotionPhases say how a promotion is stopped in each phase, and the state that proves it.
var promotionPhases = []struct {
	name  string
	stop  func(*promotion)
	state promotionState
}{
	{"waiting", (*promotion).stopWaiting, promotionState{phase: v1alpha1.PromotionWaiting}},
	{"started", (*promotion).stopStarted, promotionState{phase: v1alpha1.PromotionRunning, begun: true}},
	{"staging", (*promotion).stopStaging, promotionState{phase: v1alpha1.PromotionRunning, begun: true, staged: halfOfFiles}},
	{"placing", (*promotion).stopPlacing,
		promotionState{phase: v1alpha1.PromotionRunning, begun: true, committed: true, staged: halfOfFiles + 1, placed: halfOfFiles}},
	{"answered", (*promotion).stopAnswered,
		promotionState{phase: v1alpha1.PromotionRunning, begun: true, committed: true, done: true, placed: editedFiles}},
}

// victims are what is killed at once: the leader, the pod's process, the pod's object.
type victims struct {
	name                    string
	leader, process, object bool
}

// The short form plays only the first.
var promotionVictims = []victims{
	{name: "leader and pod", leader: true, process: true, object: true},
	{name: "leader and process", leader: true, process: true},
	{name: "leader", leader: true},
	{name: "process", process: true},
	{name: "object", object: true},
}

// There is one server, so that no other can take a promotion further while the test stops it.
func TestPromotion_KilledInEachPhase_CompletedOnce(t *testing.T) {
	w := newWorkspace(t, 1)
	sandbox, directory := w.acquire(t, "editor", projectSandbox)
	all := promotionVictims[:1]
	if *rounds > 0 {
		all = slices.Repeat(promotionVictims, *rounds)
	}
	for _, killed := range all {
		for _, phase := range promotionPhases {
			if phase.state.done && killed.process && !killed.object {
				continue // The process has ended.
			}
			passed := t.Run(phase.name+", "+killed.name, func(t *testing.T) {
				p := &promotion{workspace: w, t: t, leader: w.servers.List[0], claim: sandbox.Name, directory: directory}
				w.edit(t, directory)
				phase.stop(p)
				p.killIn(phase.state, killed)
			})
			require.True(t, passed, "the next promotion would build on this one")
		}
	}
}

// promotion is one sync of an edit.
type promotion struct {
	*workspace
	t                         *testing.T
	leader                    *framework.Server
	claim, directory, version string
	// process is that of the pod, and stands at the breakpoint. It is nil if it has answered.
	process    *os.Process
	breakpoint *breakpoint
}

// killIn proves the phase, kills, and checks how the promotion ends.
func (p *promotion) killIn(state promotionState, killed victims) {
	require.Equal(p.t, state, p.stateIn(state.phase))
	if !state.committed {
		require.Equal(p.t, afterEdit(p.edits-1), p.read(p.t, project), "the project before the commit point")
	}
	first := p.volume.Path(project, editedFile(0))
	before, err := os.Stat(first)
	require.NoError(p.t, err)
	p.kill(killed)
	p.requirePromotedOnce(p.t)
	after, err := os.Stat(first)
	require.NoError(p.t, err)
	require.Equal(p.t, state.placed > 0, os.SameFile(before, after), "whether a file stayed in its place after the kill")
	framework.Eventually(p.t, framework.FailoverTimeout, "the claim names the version", func(ctx context.Context) (*v1alpha1.SandboxClaim, error) {
		return p.Sandbox.SandboxV1alpha1().SandboxClaims(p.namespace).Get(ctx, p.claim, metav1.GetOptions{})
	}, func(claim *v1alpha1.SandboxClaim) bool { return claim.Status.LastSyncedVersion == p.version })
}

func (p *promotion) kill(killed victims) {
	if killed.leader {
		require.NoError(p.t, p.leader.Kill())
	}
	if killed.process && p.process != nil {
		require.NoError(p.t, p.process.Kill())
	}
	if killed.object {
		require.NoError(p.t, p.deletePod(p.t.Context(), task.CommandPromote))
	}
	if killed.leader {
		require.NoError(p.t, p.leader.Start(p.t.Context()))
	}
	require.NoError(p.t, syscall.Kill(p.leader.PID(), syscall.SIGCONT))
	if killed.object && p.process != nil {
		awaitExit(p.t, p.process)
	}
	p.breakpoint.remove()
}

// stateIn waits until the store has the version in a phase, and looks at the volume.
func (p *promotion) stateIn(phase v1alpha1.PromotionPhase) promotionState {
	inPhase := func(v v1alpha1.ProjectVersion) bool { return v.Name == p.version && v.Status.Phase == phase }
	all := p.awaitVersions(p.t, p.version+" is "+string(phase), func(all []v1alpha1.ProjectVersion) bool { return slices.ContainsFunc(all, inPhase) })
	id := string(all[slices.IndexFunc(all, inPhase)].UID)
	has := func(name string) bool {
		_, err := os.Stat(p.volume.Path(task.Promotions, id, name))
		return err == nil
	}
	state := promotionState{phase: phase, begun: has("new"), committed: has("plan"), done: has("done")}
	if state.begun {
		state.staged = len(p.read(p.t, task.Promotions+"/"+id+"/new"))
	}
	files, edited := p.read(p.t, project), afterEdit(p.edits)
	for i := range editedFiles {
		if files[editedFile(i)] == edited[editedFile(i)] {
			state.placed++
		}
	}
	return state
}

// sync asks for a promotion, and does not wait for it.
func (p *promotion) sync(how v1alpha1.PromotionOptions) {
	body := &v1alpha1.SandboxSync{Spec: v1alpha1.SandboxSyncSpec{PromotionOptions: how, WaitSeconds: ptr.To[int32](0)}}
	answer, err := p.Sandbox.SandboxV1alpha1().SandboxClaims(p.namespace).Sync(p.t.Context(), p.claim, body, metav1.CreateOptions{})
	require.NoError(p.t, err)
	p.version = answer.Status.Version
}

// syncUntil starts a promotion, and stops it when it opens a file.
func (p *promotion) syncUntil(how v1alpha1.PromotionOptions, file ...string) {
	p.breakpoint = setBreakpoint(p.t, task.CommandPromote, p.volume.Path(file...))
	p.sync(how)
	p.process = p.breakpoint.await(p.t)
}

// stopWaiting puts the promotion in line behind a preview, whose pod is the one to be killed.
func (p *promotion) stopWaiting() {
	p.syncUntil(v1alpha1.PromotionOptions{Preview: true}, task.ManifestOf(p.directory))
	p.sync(v1alpha1.PromotionOptions{})
}

func (p *promotion) stopStarted() {
	p.syncUntil(v1alpha1.PromotionOptions{}, task.ManifestOf(p.directory))
}

func (p *promotion) stopStaging() {
	p.syncUntil(v1alpha1.PromotionOptions{}, p.directory, editedFile(halfOfFiles))
}

// stopPlacing touches a file of the project that has been compared. Placing opens only such files, to compare them again.
func (p *promotion) stopPlacing() {
	p.syncUntil(v1alpha1.PromotionOptions{}, p.directory, editedFile(editedFiles-1))
	touched, staging := p.volume.Path(project, editedFile(halfOfFiles)), p.breakpoint
	require.NoError(p.t, os.Chtimes(touched, time.Time{}, time.Now()))
	p.breakpoint = setBreakpoint(p.t, task.CommandPromote, touched)
	staging.remove()
	p.process = p.breakpoint.await(p.t)
}

// stopAnswered stops the leader, and lets the pod run to its end.
func (p *promotion) stopAnswered() {
	p.stopStaging()
	p.stateIn(v1alpha1.PromotionRunning)
	require.NoError(p.t, syscall.Kill(p.leader.PID(), syscall.SIGSTOP))
	p.breakpoint.remove()
	p.awaitPod(p.t, task.CommandPromote, "the pod has answered", func(pod *corev1.Pod) bool { return pod.Status.Phase == corev1.PodSucceeded })
	p.process = nil
}
