package projects

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"github.com/gofrs/flock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/files/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/folder"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/poll"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

// exchange is the folder while no other run may push or pull. The project is only a mirror of the folder, except for
// approved changes that have not been written yet.
type exchange struct {
	*folder.Folder
	progress *terminal.Progress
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
	return do(ctx, exchange{local, progress})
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
	pushed := &v1alpha1.ProjectVersion{}
	if err := o.cluster.Get(ctx, status.Version, pushed); err != nil {
		return err
	}
	return o.setSeen(pushed.Spec.Number)
}

// news describes the versions that have changed the project since the folder's last exchange.
type news struct {
	// latest is the number of the last one, and zero if there is none.
	latest int64
	// approved is true if any is not a push, and the folder remembers its last exchange.
	approved bool
	// ownChanges is the most paths that the user's own approvals and undos have changed. It is zero if anything else
	// has also changed the project.
	ownChanges int
}

func (o *workOptions) seenFile() string { return filepath.Join(o.folder.state, "version") }

func (o *workOptions) setSeen(number int64) error {
	return replaceFile(o.seenFile(), strconv.AppendInt(nil, number, 10))
}

func (o *workOptions) findNews(ctx context.Context) (n news, err error) {
	stored, _ := os.ReadFile(o.seenFile())
	seen, forgotten := strconv.ParseInt(string(stored), 10, 64)
	var versions v1alpha1.ProjectVersionList
	err = o.cluster.Objects.List(ctx, &versions, client.InNamespace(o.cluster.Namespace),
		client.MatchingFields{"spec.project": o.folder.project.Spec.Path})
	if err != nil {
		return n, err
	}
	mixed := false
	for i := range versions.Items {
		v := &versions.Items[i]
		if v.Spec.Number <= seen || !lifecycle.Undoable(v) {
			continue
		}
		n.latest = max(n.latest, v.Spec.Number)
		if v.Spec.Cause != v1alpha1.CausePush {
			n.approved = forgotten == nil
			n.ownChanges += int(v.Status.Added + v.Status.Changed + v.Status.Removed + v.Status.Conflicts)
		}
		mixed = mixed || v.Spec.Cause == v1alpha1.CausePush || v.Spec.Caller != o.folder.user
	}
	if mixed {
		n.ownChanges = 0
	}
	if forgotten != nil && n.latest == 0 { // a new project
		err = o.setSeen(0)
	}
	return n, err
}

// pullApproved writes the changes that were approved since the last exchange, by this command or by any other means.
func (o *workOptions) pullApproved(ctx context.Context, e exchange) error {
	n, err := o.findNews(ctx)
	if err != nil || n.latest == 0 {
		return err
	}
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
	if err != nil && status.Reason != v1alpha1.ReasonProjectNotFound {
		return err
	}
	wanted := n.approved
	if wanted {
		if wanted, err = o.confirmPull(ctx, pull, n.ownChanges); err != nil {
			return err
		}
	}
	if wanted {
		err = o.write(pull)
	} else {
		err = pull.Decline()
	}
	if err != nil {
		return err
	}
	return o.setSeen(n.latest)
}

// confirmPull asks before it lets a pull change more than the user has approved. Any approver can change the project,
// and a volume can lose its files.
func (o *workOptions) confirmPull(ctx context.Context, pull *folder.Pull, approved int) (bool, error) {
	changes, err := pull.Changes()
	if err != nil || len(changes) <= approved {
		return true, err
	}
	for _, change := range changes {
		o.printChange(change.Action, change.Path)
	}
	if !o.canAsk() {
		return false, fmt.Errorf("the folder's project has these changes, which you have not approved: "+
			"accept or discard them with %s in a terminal", o.resumeCommand())
	}
	answer, err := o.input.Ask(ctx, o.ErrOut, "The folder's project has these changes, which you have not approved. "+
		"Write them into the folder?", "yes", "no")
	return answer == "yes", err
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
