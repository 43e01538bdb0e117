package chaos

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

var workspaceFaults = flag.Duration("workspace-faults", 0, "for how long servers and workspace pods are killed at random; 0 is 20s, or 10m with -rounds")

// faultsLast is for how long the killers begin new turns.
func faultsLast() time.Duration {
	if *rounds > 0 {
		return cmp.Or(*workspaceFaults, 10*time.Minute)
	}
	return cmp.Or(*workspaceFaults, 20*time.Second)
}

const (
	// removalPromise is how soon the directories of ended Sandboxes must be gone.
	removalPromise = 2 * time.Minute
	// longestCalm bounds the random pause before a server is killed, and longestRun for how long a process works before it is.
	longestCalm, longestRun = 4 * time.Second, 20 * time.Millisecond
)

// churn is a workspace in which sandboxes come and go.
type churn struct {
	*workspace
	// staying has the directories that must keep their files, and counts what has happened. The workspace's mutex guards both.
	staying map[string]bool
	counts  map[string]int
}

func TestWorkspace_KilledAtRandom_OnlyDirectoriesOfEndedSandboxesGo(t *testing.T) {
	c := &churn{workspace: newWorkspace(t, replicas), staying: map[string]bool{}, counts: map[string]int{}}
	for _, unowned := range []string{task.Sandboxes, task.Sessions, task.Promotions, path.Dir(project)} {
		c.fillToStay(t, unowned+"/unowned", "directories that no object owns")
	}
	_, live := c.acquire(t, "live", scratchSandbox)
	c.fillToStay(t, live, "directories of live Sandboxes")

	var calm atomic.Bool
	began := time.Now()
	agents := repeat(t, calm.Load, map[string]step{"scratch": c.useScratch, "sessions": c.useSession, "project": c.useProject})
	repeat(t, func() bool { return time.Since(began) > faultsLast() }, map[string]step{
		"servers": c.killServers, "promote pods": c.killPods(task.CommandPromote), "remove pods": c.killPods(task.CommandRemove),
	}).Wait()
	calm.Store(true)
	ended := time.Now()
	agents.Wait()
	require.False(t, t.Failed())

	framework.Eventually(t, removalPromise-time.Since(ended), "nothing is left of what has ended", c.leftovers,
		func(left []string) bool { return len(left) == 0 })
	for directory := range c.staying {
		assert.Equal(t, filesOf(directory), c.read(t, directory))
	}
	c.requirePromotedOnce(t)
	t.Logf("faults for %s; nothing was left %s later", seconds(ended.Sub(began)), seconds(time.Since(ended)))
	for _, what := range slices.Sorted(maps.Keys(c.counts)) {
		t.Logf("%5d %s", c.counts[what], what)
	}
}

// step is what an agent or a killer does in one turn.
type step func(t *testing.T, turn int)

// repeat takes each step again and again, beside the others, until it is enough or the test has failed.
func repeat(parent *testing.T, enough func() bool, steps map[string]step) *sync.WaitGroup {
	var running sync.WaitGroup
	for name, take := range steps {
		running.Go(func() {
			parent.Run(name, func(t *testing.T) {
				for turn := 0; turn == 0 || !enough() && !parent.Failed(); turn++ {
					take(t, turn)
				}
			})
		})
	}
	return &running
}

func (c *churn) count(what string) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.counts[what]++
}

// filesOf are enough files for a kill to interrupt their removal.
func filesOf(directory string) map[string]string {
	files := map[string]string{}
	for i := range 200 {
		files[fmt.Sprintf("%d/%d", i%10, i)] = directory
	}
	return files
}

func (c *churn) fillToStay(t *testing.T, directory, what string) {
	require.NoError(t, c.volume.Write(directory, filesOf(directory)))
	c.count("intact: " + what)
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.staying[directory] = true
}

// end releases a sandbox, and waits until its claim has gone.
func (c *churn) end(t *testing.T, sandbox *sandboxclient.Sandbox) {
	retry(t, "the claim is released", sandbox.Release)
	framework.Eventually(t, faultTimeout, "the claim has gone", func(ctx context.Context) (*v1alpha1.SandboxClaimList, error) {
		return c.Sandbox.SandboxV1alpha1().SandboxClaims(c.namespace).List(ctx, metav1.ListOptions{FieldSelector: "metadata.name=" + sandbox.Name})
	}, func(claims *v1alpha1.SandboxClaimList) bool { return len(claims.Items) == 0 })
}

func (c *churn) useScratch(t *testing.T, turn int) {
	sandbox, directory := c.acquire(t, fmt.Sprintf("scratch-%d", turn), scratchSandbox)
	require.NoError(t, c.volume.Write(directory, filesOf(directory)))
	c.end(t, sandbox)
	c.count("removed: directories of ended Sandboxes")
}

// useSession has a session end and come back. Every other one has its record deleted in between. It then gets a new directory of
// the same name, which a late removal would destroy.
func (c *churn) useSession(t *testing.T, turn int) {
	session := fmt.Sprintf("session-%d", turn)
	sandbox, directory := c.acquire(t, session, sessionSandbox)
	wanted := filesOf(directory)
	require.NoError(t, c.volume.Write(directory, wanted))
	c.end(t, sandbox)
	if turn%2 == 0 {
		retry(t, "the record is deleted", func(ctx context.Context) error {
			return client.IgnoreNotFound(c.Sandbox.SandboxV1alpha1().WorkspaceDirectories(c.namespace).Delete(ctx, sandbox.Name, metav1.DeleteOptions{}))
		})
		clear(wanted)
		c.count("removed: directories of deleted records")
	}
	sandbox, _ = c.acquire(t, session, sessionSandbox)
	require.Equal(t, wanted, c.read(t, directory))
	c.fillToStay(t, directory, "directories of sessions")
	c.end(t, sandbox)
}

// useProject has an edit promoted: one by a sync, the next by the sandbox's release.
func (c *churn) useProject(t *testing.T, turn int) {
	sandbox, directory := c.acquire(t, fmt.Sprintf("project-%d", turn), projectSandbox)
	c.edit(t, directory)
	cause := "a release"
	if turn%2 == 1 {
		cause = "a sync"
		_, err := sandbox.Sync(t.Context(), v1alpha1.PromotionOptions{})
		require.NoError(t, err)
		c.requirePromotedOnce(t)
	}
	c.end(t, sandbox)
	c.requirePromotedOnce(t)
	c.count("promoted whole and once: edits, by " + cause)
	c.count("removed: directories of ended Sandboxes")
}

// killServers kills the leader and a follower, and starts them again. In every fourth turn of a long run, another server has to
// take the Lease first.
func (c *churn) killServers(t *testing.T, turn int) {
	for _, role := range []string{"leaders", "followers"} {
		time.Sleep(rand.N(longestCalm))
		holder := framework.Eventually(t, framework.FailoverTimeout, "a server leads", c.LeaseHolder, func(now string) bool { return now != "" })
		inRole := slices.DeleteFunc(slices.Clone(c.servers.List), func(s *framework.Server) bool {
			return (s.LeaseIdentity() == holder) != (role == "leaders")
		})
		victim := inRole[rand.N(len(inRole))]
		require.NoError(t, victim.Kill())
		if role == "leaders" && turn%4 == 3 && faultsLast() >= time.Minute {
			framework.Eventually(t, framework.FailoverTimeout, "another server leads", c.LeaseHolder, func(now string) bool { return now != holder })
			role = "leaders, until another server led"
		}
		require.NoError(t, victim.Start(t.Context()))
		c.count("killed: " + role)
	}
}

// killPods kills the process of one workspace pod, and deletes the object of another. It spares one between turns, so that work ends.
func (c *churn) killPods(command string) step {
	return func(t *testing.T, turn int) {
		atWork := func(do func(*breakpoint, *os.Process)) {
			b := setBreakpoint(t, command, c.volume.Path(task.Sandboxes))
			defer b.remove()
			do(b, b.await(t))
		}
		if turn > 0 {
			atWork(func(b *breakpoint, process *os.Process) {
				b.remove()
				awaitExit(t, process)
			})
		}
		atWork(func(b *breakpoint, process *os.Process) {
			if turn > 0 { // The first kill is a certain one.
				b.remove()
				time.Sleep(rand.N(longestRun))
			}
			if err := process.Kill(); !errors.Is(err, os.ErrProcessDone) {
				require.NoError(t, err)
				c.count("killed: processes of " + command + " pods")
			}
		})
		if turn%2 == 0 {
			atWork(func(*breakpoint, *os.Process) {
				require.NoError(t, client.IgnoreNotFound(c.deletePod(t.Context(), command)))
			})
		} else { // in whatever state it is
			time.Sleep(rand.N(longestCalm))
			retry(t, "a pod is deleted", func(ctx context.Context) error { return c.deletePod(ctx, command) })
		}
		c.count("killed: objects of " + command + " pods")
	}
}

// leftovers lists the directories, manifests and Sandboxes that should be gone. It fails if a version that stays has lost its directory.
func (c *churn) leftovers(ctx context.Context) (left []string, err error) {
	versions, sandboxes := &v1alpha1.ProjectVersionList{}, &v1alpha1.SandboxList{}
	here := client.InNamespace(c.namespace)
	if err := errors.Join(c.Client.List(ctx, versions, here), c.Client.List(ctx, sandboxes, here)); err != nil {
		return nil, err
	}
	manifests := path.Dir(task.ManifestOf(task.Sandboxes + "/any"))
	expected := maps.Clone(c.staying)
	expected[manifests], expected[task.Promotions] = true, true
	for _, version := range versions.Items {
		directory := path.Join(task.Promotions, string(version.UID))
		if _, err := os.Stat(c.volume.Path(directory, "done")); err != nil {
			return nil, fmt.Errorf("looking for the result of %s: %w", version.Name, err)
		}
		expected[directory] = version.DeletionTimestamp == nil
	}
	for _, sandbox := range sandboxes.Items {
		if !expected[path.Join(task.Sandboxes, sandbox.Name)] {
			left = append(left, "Sandbox "+sandbox.Name)
		}
	}
	for _, parent := range []string{task.Sandboxes, manifests, task.Promotions, task.Sessions} {
		entries, err := os.ReadDir(c.volume.Path(parent))
		if err != nil {
			return nil, err
		}
		for _, entry := range entries {
			if name := path.Join(parent, entry.Name()); !expected[name] && !strings.HasSuffix(name, ".lock") { // A project's lock stays.
				left = append(left, name)
			}
		}
	}
	return left, nil
}
