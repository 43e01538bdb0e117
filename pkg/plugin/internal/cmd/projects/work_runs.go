package projects

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gofrs/flock"
	"github.com/moby/sys/atomicwriter"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/apimachinery/pkg/util/rand"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/program"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

const runSuffix = ".run"

// run is one program of kubectl sandbox work, in a sandbox whose session has the run's name. Its record is a local
// file, because a command line may hold secrets. The process that is attached has the lock.
type run struct {
	program.State
	name, file string
	lock       *flock.Flock
}

// lockRun returns nil if another process has the run.
func lockRun(directory, name string) (*run, error) {
	r := &run{name: name, file: filepath.Join(directory, name+runSuffix)}
	r.lock = flock.New(r.file + ".lock")
	if locked, err := r.lock.TryLock(); !locked {
		return nil, err
	}
	return r, nil
}

func newRun(directory string, command []string, hasTerminal bool) (*run, error) {
	r, err := lockRun(directory, "work-"+rand.String(8))
	if r == nil {
		return nil, fmt.Errorf("recording the run in %s: %w", directory, err)
	}
	r.State = program.State{Command: command, Terminal: hasTerminal}
	return r, r.save()
}

func (r *run) save() error {
	encoded, _ := json.Marshal(r.State) // strings cannot fail
	return atomicwriter.WriteFile(r.file, encoded, 0o600)
}

func (r *run) load() error {
	encoded, err := os.ReadFile(r.file)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(encoded, &r.State); err != nil {
		return fmt.Errorf("reading %s: %w: delete that file", r.file, err)
	}
	return nil
}

func (r *run) unlock() { _ = r.lock.Unlock() }

// remove ignores errors, because the next command removes the record of a run without a sandbox.
func (r *run) remove() {
	_ = os.Remove(r.file)
	r.unlock()
	_ = os.Remove(r.lock.Path())
}

// waiting is a run to which nobody is attached, or the proposal of a run that has ended.
type waiting struct {
	name, description string
	run               *run
}

// findWaiting returns what waits in the folder. It locks the runs.
func (o *workOptions) findWaiting(ctx context.Context) (found []waiting, err error) {
	entries, err := os.ReadDir(o.folder.state)
	if err != nil {
		return nil, err
	}
	detached := map[string]*run{}
	for _, entry := range entries {
		if name, isRun := strings.CutSuffix(entry.Name(), runSuffix); isRun {
			if detached[name], err = lockRun(o.folder.state, name); err != nil {
				return nil, err
			}
		}
	}
	claims, err := lookup.Claims(ctx, o.cluster, client.MatchingFields{"spec.agentRuntimeRef.name": o.runtime})
	if err != nil {
		return nil, err
	}
	ago := func(at time.Time) string { return duration.HumanDuration(o.cluster.Clock.Since(at)) + " ago" }
	live := map[string]bool{}
	for i := range claims {
		claim := &claims[i]
		live[claim.Name] = lifecycle.Live(claim.Status.Phase, claim.DeletionTimestamp != nil) && !lifecycle.Ends(claim)
		r := detached[claim.Spec.SessionID]
		if r == nil || !live[claim.Name] {
			continue
		}
		if err := r.load(); err != nil {
			return nil, err
		}
		delete(detached, r.name)
		command := lifecycle.Clip(terminal.Printable(strings.Join(r.Command, " ")), 80)
		found = append(found, waiting{r.name, "started " + ago(claim.CreationTimestamp.Time) + ": " + command, r})
	}
	for _, ended := range detached {
		if ended != nil {
			ended.remove()
		}
	}
	proposals, err := pendingProposals(ctx, o.cluster, o.folder.project.Spec.Path)
	for i := range proposals {
		if p := &proposals[i]; !live[p.Spec.ClaimRef.Name] {
			description := "proposed " + ago(p.Status.EndedAt.Time) + ": " + figuresOf(&p.Status)
			found = append(found, waiting{name: p.Name, description: description})
		}
	}
	return found, err
}

// choose returns the run or the proposal to continue; neither if the command is to be started.
func (o *workOptions) choose(ctx context.Context, command []string) (_ *run, proposal string, _ error) {
	all, err := o.findWaiting(ctx)
	if err != nil {
		return nil, "", err
	}
	chosen, err := o.chooseAmong(ctx, all, command)
	for _, w := range all {
		if w.run != nil && w != chosen {
			w.run.unlock()
		}
	}
	if chosen.run != nil {
		return chosen.run, "", nil
	}
	return nil, chosen.name, err
}

func (o *workOptions) chooseAmong(ctx context.Context, all []waiting, command []string) (waiting, error) {
	choices := slices.DeleteFunc(slices.Clone(all), func(w waiting) bool {
		switch {
		case o.resume != "":
			return w.name != o.resume
		case w.run != nil && w.run.Terminal && !o.hasTerminal(): // it would wait for keys for ever
			return true
		case len(command) == 0:
			return false
		case w.run == nil:
			return o.isNew || !o.canAsk()
		}
		return o.isNew || w.run.IsCutShort() || !slices.Equal(w.run.Command, command)
	})
	switch {
	case len(choices) == 0 && o.resume != "":
		o.list(all)
		return waiting{}, fmt.Errorf("--resume is %q, but no such run or proposal waits in this folder", o.resume)
	case len(choices) == 0 && len(all) > 0:
		fmt.Fprintf(o.ErrOut, "Runs and proposals that also wait: %d. To see them in a terminal: %s\n",
			len(all), o.resumeCommand())
		return waiting{}, nil
	case len(choices) == 0:
		return waiting{}, nil
	case len(choices) == 1 && (choices[0].run != nil || o.resume != "" || len(command) == 0):
		return choices[0], nil
	}
	answers := o.list(choices)
	if !o.canAsk() {
		return waiting{}, errors.New("several wait in this folder: choose one with --resume NAME, or add --new")
	}
	if len(command) > 0 {
		answers = append(answers, "new")
	}
	answer, err := o.input.Ask(ctx, o.ErrOut, "Which one do you want to continue?", answers...)
	if err != nil || answer == "new" {
		return waiting{}, err
	}
	return choices[slices.Index(answers, answer)], nil
}

// list prints a numbered list, and returns the numbers.
func (o *workOptions) list(all []waiting) (numbers []string) {
	for i, w := range all {
		numbers = append(numbers, strconv.Itoa(i+1))
		fmt.Fprintf(o.ErrOut, "%d  %s  %s\n", i+1, w.name, w.description)
	}
	return numbers
}
