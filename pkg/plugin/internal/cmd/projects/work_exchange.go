package projects

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"github.com/gofrs/flock"
	"github.com/moby/sys/atomicwriter"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/folder"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/poll"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

// exchange is the folder while no other run may push or pull. The project is only a mirror of the folder, except for
// approved changes that have not been written yet.
type exchange struct {
	*folder.Folder
	progress *terminal.Progress
	// pushed names the version of a push that the folder has just recorded.
	pushed string
}

// locked calls do with the folder.
func (o *workOptions) locked(ctx context.Context, do func(context.Context, exchange) error) error {
	progress := terminal.NewProgress(o.ErrOut)
	defer progress.Show("")
	lock := flock.New(filepath.Join(o.folder.state, "folder.lock"))
	defer func() { _ = lock.Unlock() }()
	if locked, _ := lock.TryLock(); !locked {
		progress.Show("Waiting for another run in this folder")
		if _, err := lock.TryLockContext(ctx, poll.Interval/10); err != nil {
			return err
		}
	}
	local, err := folder.OpenWithState(o.folder.path, filepath.Join(o.folder.state, "files.json"))
	if err != nil {
		return err
	}
	defer local.Close()
	reportProgress(local, o.cluster.Clock, "Transferred", progress)
	return do(ctx, exchange{Folder: local, progress: progress})
}

// pushFolder makes the project equal to the folder.
func (o *workOptions) pushFolder(ctx context.Context, e exchange) error {
	if err := o.pullApproved(ctx, e); err != nil {
		return err
	}
	e.progress.Show("Reading the folder")
	push, err := e.NewPush(ctx)
	if err != nil {
		return err
	}
	push.RemoveIgnored()
	if len(push.Changes) == 0 {
		return nil
	}
	e.progress.Show(fmt.Sprintf("Sending the folder (changed files: %d)", len(push.Changes)))
	project := o.folder.project
	status, err := o.cluster.Sandboxes(o.timeout).Push(ctx, project.Name,
		v1alpha1.PromotionOptions{Conflicts: v1alpha1.ConflictsOverwrite},
		sandboxclient.Exchange{Send: push.Send, Receive: push.Receive},
		sandboxclient.WithUID(project.UID), showObstacles(e.progress))
	if err != nil {
		return err
	}
	e.progress.Show("")
	for _, change := range status.Changes {
		if change.Action == task.ActionSkipped {
			o.printChange(change.Action, change.Path, change.Note)
		}
	}
	if err := push.Record(); err != nil {
		return err
	}
	e.pushed = status.Version
	return o.pullApproved(ctx, e) // an approval may have come just before the push
}

// pullApproved writes the changes that were approved since the last exchange, by this command or by any other means.
func (o *workOptions) pullApproved(ctx context.Context, e exchange) error {
	var versions v1alpha1.ProjectVersionList
	err := o.cluster.Objects.List(ctx, &versions, client.InNamespace(o.cluster.Namespace),
		client.MatchingFields{"spec.project": o.folder.project.Spec.Path})
	if err != nil {
		return err
	}
	seenFile := filepath.Join(o.folder.state, "version")
	stored, _ := os.ReadFile(seenFile) // without it, the project is taken for unknown
	n := findNews(versions.Items, string(stored), e.pushed, o.folder.user)
	if n.differs {
		if err := o.pull(ctx, e, n); err != nil {
			return err
		}
	}
	return atomicwriter.WriteFile(seenFile, strconv.AppendInt(nil, n.latest, 10), 0o600)
}

// pull either writes the project's changes, or lets the next push undo them.
func (o *workOptions) pull(ctx context.Context, e exchange, n news) error {
	e.progress.Show("Fetching the project's changes")
	pull, err := e.NewPull(ctx)
	if err != nil {
		return err
	}
	defer pull.Discard()
	status, err := o.cluster.Sandboxes(o.timeout).Pull(ctx, o.folder.project.Name,
		sandboxclient.Exchange{Send: pull.Send, Receive: pull.Receive},
		sandboxclient.WithUID(o.folder.project.UID), showObstacles(e.progress))
	e.progress.Show("")
	switch {
	case status.Reason == v1alpha1.ReasonProjectNotFound:
		fmt.Fprintln(o.ErrOut, "Warning: the volume has lost the folder's project, with any changes that were approved.")
		return pull.Decline()
	case err != nil:
		return err
	case !n.approved:
		return pull.Decline()
	}
	changes, err := pull.Changes()
	if err != nil {
		return err
	}
	if n.explains(changes) {
		return o.write(pull)
	}
	for _, change := range changes {
		o.printChange(change.Action, change.Path)
	}
	const unexplained = "folder's project has these changes, which you have not approved"
	if !o.canAsk() {
		return fmt.Errorf("the %s: accept or discard them with %s in a terminal", unexplained, o.resumeCommand())
	}
	answer, err := o.input.Ask(ctx, o.ErrOut, "The "+unexplained+". Write them into the folder?", "yes", "no")
	switch {
	case err != nil:
		return err
	case answer == "no":
		return pull.Decline()
	}
	return o.write(pull)
}

// write never overwrites a file that the user has changed.
func (o *workOptions) write(pull *folder.Pull) error {
	pull.MayRemoveMost = true
	changes, err := pull.Apply(v1alpha1.ConflictsKeepBoth)
	for _, change := range changes {
		o.printChange(change.Action, change.Path, change.Note)
		o.conflicted = o.conflicted || change.Action == task.ActionConflict
	}
	if errors.Is(err, folder.ErrConflicts) {
		return fmt.Errorf("nothing was written, because files are in the way: move them, and run %s", o.resumeCommand())
	}
	if err == nil && len(changes) > 0 {
		fmt.Fprintf(o.ErrOut, "Written to the folder: %s.\n", figuresOfChanges(changes))
	}
	return err
}
