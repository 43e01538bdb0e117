package workspace

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/dirfd"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/manifestfile"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/relpath"
)

// plan is all that is needed to finish a promotion. It is the first line of its file, and each step is a further one.
type plan struct {
	Project string `json:"project"`
	Number  int64  `json:"number"`
	Digest  string `json:"digest"`
	// Directory is empty for an undo and a push. BaseRevision is the revision of its manifest that the plan was made
	// from.
	Directory    string `json:"directory,omitempty"`
	BaseRevision string `json:"baseRevision,omitempty"`
	omissions
	// Supersedes is the ID of the undecided proposal whose changes the plan contains.
	Supersedes string `json:"supersedes,omitempty"`
	// ProjectExists is false if the promotion creates the project.
	ProjectExists bool `json:"projectExists,omitempty"`

	steps []*step // sorted by path, so a directory comes before what it holds

	// Only the process that made the plan knows these.
	base    manifestfile.Header
	earlier map[string]*dirfd.State // the changes of the proposal that it supersedes
	skipped map[string]error
}

// step changes one path of the project.
type step struct {
	Path string `json:"path"`
	// Slot names the step's files in newDir and wasDir.
	Slot   int         `json:"slot"`
	Before dirfd.State `json:"before,omitzero"`
	After  dirfd.State `json:"after,omitzero"`
	// Conflict says why the path stays as it is. New content then goes beside it.
	Conflict string `json:"conflict,omitempty"`
	// Merged is true if After combines the changes of both sides.
	Merged bool `json:"merged,omitempty"`

	// These are found out while the step is placed.
	applied bool
	beside  string
	// Only the process that made the plan knows these.
	base   dirfd.State
	undoes *step  // the step that this one takes back
	merged []byte // the content of After, for a diff
}

func (s *step) slotName() string { return strconv.Itoa(s.Slot) }

func readPlan(home dirfd.Dir) (*plan, error) {
	p := &plan{}
	return p, manifestfile.ReadLines(home, planFile, p, func(s *step) { p.steps = append(p.steps, s) })
}

// planner makes a plan. It writes nothing but the staged files, and for a preview nothing at all.
type planner struct {
	*promotion
	source     dirfd.Dir // see sourcePath
	staged     dirfd.Dir
	project    dirfd.Cursor
	texts      *texts // of the base
	began      int64  // by the volume's clock, before anything was read
	candidates []candidate
	slots      int

	ignoredCount   int32
	ignoredSummary []task.Change

	// earlier has the changes of the work directory's undecided proposal. A new proposal must contain all of them, so
	// undecided has their paths, and those of their parents.
	earlier   map[string]*dirfd.State
	undecided map[string]bool
	// proposal describes the source if that is one. selected is nil unless only a part of it is to be approved.
	proposal proposalHeader
	selected map[string]bool

	merging     sync.Mutex // The pod has memory for only one merge of a million lines.
	mergedBytes atomic.Int64
	mutex       sync.Mutex // guards the rest while the stagers run
	base        *manifestfile.Manifest
	quotas      *quotas
	steps       map[string]*step
	skipped     map[string]error
}

func (p *promotion) newPlanner(project dirfd.Dir) *planner {
	return &planner{
		promotion: p, source: dirfd.NoDir, project: dirfd.Cursor{Root: project}, undecided: map[string]bool{},
		base: manifestfile.New(), quotas: newQuotas(p.Limits), steps: map[string]*step{}, skipped: map[string]error{},
	}
}

func (p *planner) close() {
	p.source.Close()
	p.project.Close()
	p.texts.close()
}

// sourcePath returns the directory that holds the new content.
func (p *promotion) sourcePath() string {
	switch {
	case p.Undo != "":
		return path.Join(homeOf(p.Undo), wasDir)
	case p.Proposal != "":
		return path.Join(homeOf(p.Proposal), filesDir)
	}
	return p.Directory
}

// makePlan returns the plan, and the manifest of its source that holds after it.
func (p *promotion) makePlan(ctx context.Context, staged dirfd.Dir, began int64) (*plan, *manifestfile.Manifest, error) {
	project, err := p.volume.Open(p.Content, p.Project)
	if err != nil && !faults.IsMissing(err) {
		return nil, nil, projectNotWritable(err)
	}
	defer project.Close()
	pl := p.newPlanner(project)
	defer pl.close()
	pl.staged = staged
	pl.began = began
	if err := pl.run(ctx); err != nil {
		return nil, nil, err
	}
	made := &plan{
		Project: p.Project, Number: p.Number, Directory: cmp.Or(p.Directory, pl.proposal.Directory),
		BaseRevision: pl.base.Revision, ProjectExists: project != dirfd.NoDir,
		steps: pl.sortedSteps(), base: pl.base.Header, earlier: pl.earlier, skipped: pl.skipped,
	}
	made.Digest = made.digest()
	if p.Preview { // A reviewer also learns what the proposal lacks.
		made.omissions = pl.proposal.omissions
	}
	made.add(pl.skipped)
	made.IgnoredCount += pl.ignoredCount
	made.Ignored = append(made.Ignored, pl.ignoredSummary...)
	if pl.earlier != nil {
		made.Supersedes = p.Earlier
	}
	pl.base.Header = manifestfile.NewHeader(p.Project, project)
	pl.base.ProjectExisted = made.needsProject()
	pl.base.Texts = made.base.Texts
	return made, pl.base, nil
}

// needsProject is false if the project does not exist and nothing would go into it. An empty one would hide that it was renamed.
func (p *plan) needsProject() bool { return p.ProjectExists || len(p.steps) > 0 }

func (p *planner) run(ctx context.Context) (err error) {
	switch {
	case p.Undo != "":
		err = p.reverse()
	case p.Proposal != "":
		err = p.openProposal()
	default:
		err = p.openWork()
	}
	if err == nil && p.Undo == "" {
		err = p.walkSource(ctx)
	}
	if err != nil {
		return err
	}
	if p.projectHasGone() {
		return p.projectGone()
	}
	if err := p.stageAll(ctx); err != nil {
		return err
	}
	if err := p.settleParents(); err != nil {
		return projectNotWritable(err)
	}
	if err := p.settleRemovedDirectories(ctx); err != nil {
		return projectNotWritable(err)
	}
	if err := p.checkWritable(); err != nil {
		return projectNotWritable(err)
	}
	if len(p.undecided) > 0 && !p.Preview {
		return p.carryUnread(ctx)
	}
	return nil
}

func (p *planner) sortedSteps() []*step {
	return slices.SortedFunc(maps.Values(p.steps), func(a, b *step) int { return cmp.Compare(a.Path, b.Path) })
}

// settleParents makes sure that each new path will have a directory to go to, or is a conflict.
func (p *planner) settleParents() error {
	known := map[string]bool{".": true}
	for _, s := range p.sortedSteps() {
		if s.Before.Kind != dirfd.KindNone {
			continue
		}
		if ok, err := p.provideDirectory(path.Dir(s.Path), known); err != nil {
			return err
		} else if !ok {
			s.Conflict = conflictBlocked
		}
	}
	return nil
}

// provideDirectory reports whether the project will have that directory. One that somebody removed gets a step, so that an undo
// removes it again.
func (p *planner) provideDirectory(at string, known map[string]bool) (ok bool, err error) {
	if s := p.steps[at]; s != nil {
		return s.Conflict == "" && s.After.Kind == dirfd.KindDir, nil
	}
	if ok, found := known[at]; found {
		return ok, nil
	}
	if ok, err := p.provideDirectory(path.Dir(at), known); !ok {
		return false, err
	}
	if _, err = p.project.Open(at); faults.IsMissing(err) {
		p.steps[at] = &step{Path: at, Slot: p.slots, After: dirfd.State{Kind: dirfd.KindDir, Mode: dirfd.DirMode}}
		p.slots++
		return true, nil
	}
	known[at] = err == nil
	return known[at], faults.Ignore(err, unix.ENOTDIR, unix.ELOOP)
}

// settleRemovedDirectories keeps each directory that will still hold something. That is a conflict only if a file is to take its place.
func (p *planner) settleRemovedDirectories(ctx context.Context) error {
	for _, s := range slices.Backward(p.sortedSteps()) {
		if s.Before.Kind != dirfd.KindDir || s.Conflict != "" {
			continue
		}
		emptied := false
		d, err := p.project.Open(s.Path)
		if err == nil {
			emptied, err = d.All(ctx, func(name string) bool {
				child := p.steps[path.Join(s.Path, name)]
				return child != nil && child.Conflict == "" && child.After.Kind == dirfd.KindNone
			})
		}
		switch {
		case err != nil && !faults.IsAbsent(err):
			return err
		case emptied:
		case s.After.IsLeaf():
			s.Conflict = conflictNotEmpty
		default:
			delete(p.steps, s.Path)
		}
	}
	return nil
}

// checkWritable finds what would stop the plan half way, while it can still be refused.
func (p *planner) checkWritable() error {
	if p.project.Root == dirfd.NoDir {
		return p.checkCreatable()
	}
	var checked string
	var parent dirfd.State
	for _, s := range p.sortedSteps() {
		if s.Conflict != "" && !s.After.IsLeaf() {
			continue
		}
		if at := path.Dir(s.Path); at != checked {
			var err error
			if parent, err = p.checkNearest(&p.project, at); err != nil {
				return err
			}
			checked = at
		}
		if parent.Mode&unix.S_ISVTX != 0 && parent.Foreign && s.Before.Foreign && s.Conflict == "" {
			return fmt.Errorf("replacing %s, which another user owns in a sticky directory: %w", relpath.Quote(s.Path), unix.EPERM)
		}
	}
	return nil
}

func (p *planner) checkCreatable() error {
	root, err := dirfd.OpenVolume(p.volume)
	if err != nil {
		return err
	}
	defer root.Close()
	tree := &dirfd.Cursor{Root: root}
	defer tree.Close()
	_, err = p.checkNearest(tree, path.Join(p.Content, p.Project))
	return err
}

// checkNearest checks that files can be moved into a directory, or into the nearest one above it that exists, and returns its state.
func (p *planner) checkNearest(tree *dirfd.Cursor, at string) (dirfd.State, error) {
	d, err := tree.Open(at)
	if err != nil && !faults.IsAbsent(err) {
		return dirfd.State{}, err
	}
	if err = d.CheckWritable(); p.Preview {
		err = faults.Ignore(err, unix.EROFS) // A preview may have the volume read-only.
	}
	self, selfErr := d.Self()
	source, sourceErr := p.source.Self()
	if err = cmp.Or(err, selfErr, sourceErr); err == nil && self.ID.Device != source.ID.Device {
		err = faults.Refuse(task.ReasonProjectNotWritable, "%s is on another file system: move it to the workspace volume, or exclude it", relpath.Quote(d.Path))
	}
	return self, err
}

// projectNotWritable explains an error of the project's files, if a link or a permission caused it.
func projectNotWritable(err error) error {
	switch {
	case faults.IsBlocked(err):
		return faults.Refuse(task.ReasonProjectNotWritable, "the project's path contains a link or a file (%v): replace it with a directory", err)
	case faults.IsDenied(err) || faults.Is(err, unix.EROFS):
		return faults.Refuse(task.ReasonProjectNotWritable, "user 65532 may not change the project (%v): allow it with chown or chmod", err)
	}
	return err
}
