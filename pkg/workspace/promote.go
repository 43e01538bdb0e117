package workspace

import (
	"cmp"
	"context"
	"encoding/json"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/dirfd"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/manifestfile"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/relpath"
)

// What lies in a promotion's own directory.
const (
	newDir       = "new"      // the content that is still to be placed
	wasDir       = "was"      // what the project held, for an undo
	manifestFile = "manifest" // the work directory's next manifest
	planFile     = "plan"     // if it exists, the promotion is committed
	doneFile     = "done"     // the final result
	partialFile  = "partial"  // the plan or the result, while it is written
)

var (
	errLocked      = faults.Refuse(task.ReasonFileError, "another promotion into the project is still running: wait for it to end")
	errAbandoned   = faults.Refuse(task.ReasonAbandoned, "the promotion was abandoned before it changed the project: request it again")
	errTooSlow     = faults.Refuse(task.ReasonTooLarge, "comparing and copying took too long, and nothing was changed: exclude large directories")
	errPlanChanged = faults.Refuse(task.ReasonPlanChanged, "files have changed since the preview, so nothing was promoted: preview again")
)

type promotion struct {
	task.Promote
	volume dirfd.Volume
	home   dirfd.Dir // its own directory
	peer   Peer
}

func (peer Peer) promote(ctx context.Context, v dirfd.Volume, t task.Promote) result {
	p := &promotion{Promote: t, volume: v, home: dirfd.NoDir, peer: peer}
	p.Directory = cmp.Or(p.Propose, p.Directory)
	if err := p.validate(); err != nil {
		return failure(err)
	}
	if p.Push {
		p.Proposal = p.ID
	}
	run := p.runLocked
	if t.Preview {
		run = p.preview
	}
	r, err := run(ctx)
	if err != nil {
		r = failure(explainDeadline(err))
		r.Answer.Again = faults.Is(err, errLocked, context.Canceled) || !t.Preview && p.mayBeCommitted()
	}
	return r
}

func explainDeadline(err error) error {
	if faults.Is(err, context.DeadlineExceeded) {
		return errTooSlow
	}
	return err
}

func (p *promotion) validate() error {
	isID := func(id string) bool { return relpath.DirectlyIn(task.Promotions+"/"+id, task.Promotions) }
	switch {
	case !relpath.IsProject(p.Project) || p.Content != "" && !relpath.ValidPath(p.Content):
		return faults.InvalidTask("%q in %q cannot be a project", p.Project, p.Content)
	case !isID(p.ID) && !p.Preview:
		return faults.InvalidTask("%q cannot be the ID of a promotion", p.ID)
	case p.FinishOnly:
		return nil
	case p.IgnoreFrom != "" && !strings.HasPrefix(p.Project+"/", p.IgnoreFrom+"/"):
		return faults.InvalidTask("the project is not in %q", p.IgnoreFrom)
	case p.Earlier != "" && !isID(p.Earlier), strings.Contains(p.Expect, "/"):
		return faults.InvalidTask("it has a path in place of an ID or a digest")
	case countTrue(p.Directory != "", p.Undo != "", p.Proposal != "", p.Push, p.Pull) != 1:
	case relpath.IsWorkDirectory(p.Directory), isID(p.Undo), isID(p.Proposal), p.Push && !p.Preview, p.Pull && p.Preview:
		return nil
	}
	return faults.InvalidTask("it must name either the directory of a sandbox or a session, or a promotion to undo, " +
		"or a proposal, or be a push or a pull")
}

func countTrue(conditions ...bool) int {
	return len(slices.DeleteFunc(conditions, func(holds bool) bool { return !holds }))
}

// mayBeCommitted is false only if there is certainly no plan.
func (p *promotion) mayBeCommitted() bool {
	home, err := p.volume.Open(p.Content, homeOf(p.ID))
	if err != nil {
		return !faults.IsAbsent(err)
	}
	defer home.Close()
	found, err := home.Has(planFile)
	return found || err != nil
}

func (p *promotion) preview(ctx context.Context) (result, error) {
	if p.FinishOnly {
		return result{}, errAbandoned
	}
	if p.Pull {
		return result{}, p.pull(ctx)
	}
	planned, _, err := p.makePlan(ctx, dirfd.NoDir, 0)
	if err != nil {
		return result{}, err
	}
	if p.Proposal != "" {
		p.recordReview(planned)
	}
	r := planned.report()
	if p.DiffFor != "" {
		changes, err := p.diff(ctx, planned)
		if err != nil {
			return result{}, err
		}
		r.Details.Offer = &task.Offer{Diff: changes, Recipient: p.DiffFor}
	}
	return r, nil
}

// runLocked returns the final result as it is stored, or the error that kept it from storing one.
func (p *promotion) runLocked(ctx context.Context) (result, error) {
	promotions, err := p.volume.Ensure(p.Content, task.Promotions)
	if err != nil {
		return result{}, err
	}
	defer promotions.Close()
	if p.home, err = promotions.Ensure(p.ID); err != nil {
		return result{}, faults.VolumeNotWritable(err)
	}
	defer p.home.Close()
	lock, lockErr := promotions.Lock("."+dirfd.Checksum(p.Project)+".lock", unix.LOCK_NB)
	if lockErr == nil {
		defer dirfd.Release(lock)
	} else if faults.Is(lockErr, unix.EWOULDBLOCK) {
		lockErr = errLocked
	}
	if r, err := readResult(p.home); !faults.IsMissing(err) { // A final result holds whoever has the lock by now.
		return r, err
	} else if lockErr != nil {
		return result{}, lockErr
	}

	planned, err := readPlan(p.home)
	resumed := !faults.IsMissing(err)
	if !resumed && p.proposes() {
		return p.runProposal(ctx)
	}
	if !resumed {
		if planned, err = p.commit(ctx); err != nil && !faults.Is(err, context.Canceled) && !p.mayBeCommitted() {
			return p.giveUp(context.WithoutCancel(ctx), planned, err)
		}
	}
	if err != nil {
		return result{}, err
	}
	return p.finish(context.WithoutCancel(ctx), planned, resumed)
}

func (p *promotion) runProposal(ctx context.Context) (result, error) {
	r, err := p.propose(ctx)
	if err == nil {
		r, err = p.conclude(r)
	}
	if err == nil || faults.Is(err, context.Canceled) {
		return r, err
	}
	// If the result was stored after all, it names a proposal that is about to be discarded.
	if err := p.home.Unlink(doneFile); err != nil {
		return result{}, err
	}
	return p.giveUp(context.WithoutCancel(ctx), nil, err)
}

// stagePlan makes the plan, with its new content in newDir. It also returns the source's next manifest.
func (p *promotion) stagePlan(ctx context.Context) (*plan, *manifestfile.Manifest, error) {
	if p.FinishOnly {
		return nil, nil, errAbandoned
	}
	if err := p.discardStaged(ctx); err != nil {
		return nil, nil, err
	}
	if p.Reject {
		return p.planRejection()
	}
	dirs := dirfd.Cursor{Root: p.home}
	defer dirs.Close()
	if _, err := dirs.Ensure(wasDir); err != nil {
		return nil, nil, err
	}
	staged, err := dirs.Ensure(newDir)
	if err != nil {
		return nil, nil, err
	}
	created, err := staged.Self()
	if err != nil {
		return nil, nil, err
	}
	if p.Push {
		return p.stagePush(ctx, staged, created.Ctime)
	}
	return p.makePlan(ctx, staged, created.Ctime)
}

// commit stages the changes and stores their plan. If it refuses a plan, it returns that too.
func (p *promotion) commit(ctx context.Context) (*plan, error) {
	planned, next, err := p.stagePlan(ctx)
	if err != nil {
		return nil, err
	}
	if err := p.checkExpected(planned); err != nil {
		return planned, err
	}
	if err := planned.refuseConflicts(); err != nil && !p.KeepBoth {
		return planned, err
	}
	if err := cmp.Or(p.stageManifest(ctx, planned, next), ctx.Err()); err != nil {
		return nil, err
	}
	return planned, p.publish(planFile, planned, planned.steps)
}

func (p *promotion) stageManifest(ctx context.Context, planned *plan, next *manifestfile.Manifest) error {
	if planned.Directory == "" {
		return nil
	}
	current, err := p.isBaseCurrent(planned)
	switch {
	case err != nil:
	case p.Proposal != "" && !current: // A proposal outlives its directory.
		return nil
	case p.Proposal != "":
		next, err = p.decidedManifest(planned, next)
	case !current: // The directory was being removed while it was read, so the agent did not remove what it lacked.
		err = p.directoryGone()
	}
	if err == nil && p.Merge && !p.Reject {
		err = p.saveTexts(ctx, planned.Directory, next)
	}
	if err != nil {
		return err
	}
	return manifestfile.WriteLines(p.home, manifestFile, next.Header, next.Encode)
}

// isBaseCurrent reports whether the work directory is still there, with the manifest that the plan was made from.
func (p *promotion) isBaseCurrent(planned *plan) (bool, error) {
	d, err := p.volume.Open(p.Content, planned.Directory)
	if err != nil {
		return false, faults.Ignore(err, unix.ENOENT, unix.ENOTDIR)
	}
	d.Close()
	manifests, err := p.volume.Ensure(p.Content, manifestfile.DirectoryOf(planned.Directory))
	if err != nil {
		return false, err
	}
	defer manifests.Close()
	header, err := manifestfile.ReadHeader(manifests, path.Base(planned.Directory))
	return err == nil && header.Revision == planned.BaseRevision, err
}

// finish does all that follows the commit point.
func (p *promotion) finish(ctx context.Context, planned *plan, resumed bool) (result, error) {
	if resumed { // The earlier run may have been killed before the plan's name was durable.
		if err := p.home.Flush("."); err != nil {
			return result{}, err
		}
	}
	if err := p.place(ctx, planned, resumed); err != nil {
		return result{}, projectNotWritable(err)
	}
	if err := p.rebase(planned); err != nil {
		return result{}, err
	}
	if p.Push {
		if err := p.discardProposal(ctx); err != nil {
			return result{}, err
		}
	}
	return p.conclude(planned.report())
}

// rebase installs the next manifest, unless an earlier run has done that or somebody has written a newer one.
func (p *promotion) rebase(planned *plan) error {
	if staged, err := p.home.Has(manifestFile); !staged {
		return err
	}
	if current, err := p.isBaseCurrent(planned); !current {
		return err
	}
	manifests, err := p.volume.Open(p.Content, manifestfile.DirectoryOf(planned.Directory))
	if err != nil {
		return err
	}
	defer manifests.Close()
	return p.home.Rename(manifestFile, manifests, path.Base(planned.Directory))
}

// giveUp ends a promotion that is not committed. The staged files go first, which makes room for the result on a full volume.
func (p *promotion) giveUp(ctx context.Context, refused *plan, cause error) (r result, err error) {
	if refused != nil {
		r = refused.report()
		r.Answer.Supersedes = ""
	}
	r.fail(explainDeadline(cause))
	if err := p.discardStaged(ctx); err != nil {
		return result{}, err
	}
	return p.conclude(r)
}

func (p *promotion) discardStaged(ctx context.Context) error {
	return cmp.Or(p.home.RemoveAll(ctx, newDir), p.home.Rmdir(wasDir), p.home.Unlink(manifestFile),
		p.home.Unlink(partialFile), p.discardProposal(ctx))
}

func (p *promotion) conclude(r result) (result, error) {
	r.fit()
	return r, p.publish(doneFile, r, nil)
}

func readResult(home dirfd.Dir) (r result, err error) {
	err = manifestfile.ReadLines[step](home, doneFile, &r, nil)
	return r, err
}

// publish writes a file that gets its name only when it is durable, together with all that was written before it.
func (p *promotion) publish(name string, header any, steps []*step) error {
	err := manifestfile.WriteLines(p.home, partialFile, header, func(lines *json.Encoder) error {
		for _, s := range steps {
			if err := lines.Encode(s); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return cmp.Or(err, p.home.Unlink(partialFile))
	}
	if err := p.home.FlushAll(); err != nil {
		return err
	}
	if err := p.home.Rename(partialFile, p.home, name); err != nil {
		return err
	}
	return p.home.Flush(".")
}

// readManifestOf loads the manifest of a work directory.
func (p *promotion) readManifestOf(directory string, into *manifestfile.Manifest) error {
	manifests, err := p.volume.Open(p.Content, manifestfile.DirectoryOf(directory))
	if err != nil {
		return faults.Ignore(err, unix.ENOENT)
	}
	defer manifests.Close()
	return faults.Ignore(into.Read(manifests, path.Base(directory), p.Project), unix.ENOENT)
}
