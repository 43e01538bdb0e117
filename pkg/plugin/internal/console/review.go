package console

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/diff"
)

const (
	// maxReviews and reviewTTL bound the diffs that are kept in memory.
	maxReviews = 20
	reviewTTL  = 8 * time.Hour

	busyComparing = "Comparing files…"
)

var (
	errReviewGone = errors.New("this review has expired: start a new one from the sandbox or the project")
	errUnseen     = errors.New("nothing was changed, because some changes are not shown: leave them out, " +
		"or tick the box to apply them")
)

// promoteFunc is a method of the client that requests a ProjectVersion.
type promoteFunc func(
	*sandboxclient.Client, context.Context, string, v1alpha1.PromotionOptions, ...sandboxclient.SyncOption,
) (v1alpha1.SandboxSyncStatus, error)

// subject is what a review is about: a sandbox's changes, a proposal, or the undo or retry of a version.
type subject struct {
	Heading, Project string
	// Verb labels the button that applies the changes.
	Verb string
	// Back is the page where the review was started.
	Back string
	// OfSandbox is true if the sandbox's later promotions will include what this review leaves out.
	OfSandbox bool
	// Approve and Reject are set for a proposal.
	Approve, Reject *button

	source  metav1.Object
	promote promoteFunc
	// inherited is what the server leaves out if nothing else is given.
	inherited []string
}

// review is a preview with its diff.
type review struct {
	subject
	Path    string
	Exclude []string
	Status  v1alpha1.SandboxSyncStatus
	Diff    diff.Diff
	// applied keeps a second click from reporting that the files have changed.
	applied atomic.Bool
	chosen  atomic.Pointer[decision]
}

// Chosen returns what the person has entered so far about a proposal.
func (r *review) Chosen() decision { return ptr.Deref(r.chosen.Load(), decision{}) }

// HasChanges reports whether applying the review would do anything.
func (r *review) HasChanges() bool {
	return slices.ContainsFunc(r.Diff.Files, func(f diff.File) bool { return f.Action != task.ActionSkipped })
}

// Applied reports whether the review's changes are in the project.
func (r *review) Applied() bool { return r.applied.Load() }

// MaxExcluded returns how many paths can be left out.
func (*review) MaxExcluded() int { return validation.MaxExcluded }

// CanExclude reports whether the API accepts a path as an entry of exclude.
func (*review) CanExclude(path string) bool {
	return len(path) <= validation.MaxExcludedLength && !strings.Contains(path, "*")
}

func (c *Console) reviewClaim(r *http.Request, claim *v1alpha1.SandboxClaim) (outcome, error) {
	return c.preview(r.Context(), nil, subject{
		Heading: "Changes of " + claim.Name, Project: claim.Spec.TargetPath, Verb: "Promote", Back: pathOf("sandboxes", claim), OfSandbox: true,
		source: claim, promote: (*sandboxclient.Client).Sync,
	})
}

func (c *Console) reviewVersion(r *http.Request) (outcome, error) {
	version := &v1alpha1.ProjectVersion{}
	if err := c.getShown(r, version); err != nil {
		return outcome{path: "/projects"}, err
	}
	of := subject{Project: version.Spec.Project, Back: "/projects", source: version}
	switch r.PathValue("kind") {
	case "undo":
		of.Heading, of.Verb, of.promote = fmt.Sprint("Undo version ", version.Spec.Number), "Undo", (*sandboxclient.Client).Undo
	case "retry":
		of.Heading, of.Verb, of.promote = fmt.Sprint("Retry version ", version.Spec.Number), "Promote", (*sandboxclient.Client).Retry
		of.inherited = version.Spec.Exclude
	case "review":
		of = c.proposalSubject(r.Context(), version)
	default:
		return outcome{path: of.Back}, errors.New("a version can only be reviewed, undone or retried")
	}
	return c.preview(r.Context(), nil, of)
}

func (c *Console) call(ctx context.Context, promote promoteFunc, source metav1.Object, how v1alpha1.PromotionOptions,
	options ...sandboxclient.SyncOption) (v1alpha1.SandboxSyncStatus, error) {
	helper := sandboxclient.New(c.Actions, source.GetNamespace())
	helper.Deadline, helper.Clock = 5*time.Minute, c.Clock
	return promote(helper, ctx, source.GetName(), how, append(options, sandboxclient.WithUID(source.GetUID()))...)
}

// preview makes a new review, and leads to it.
func (c *Console) preview(ctx context.Context, exclude []string, of subject) (outcome, error) {
	made, err := c.newReview(ctx, exclude, of)
	if err != nil {
		return outcome{path: of.Back}, err
	}
	return outcome{path: made.Path}, nil
}

func (c *Console) newReview(ctx context.Context, exclude []string, of subject) (made *review, err error) {
	if len(exclude) == 0 {
		exclude = of.inherited
	}
	id := rand.Text()
	made = &review{subject: of, Path: "/reviews/" + id, Exclude: exclude}
	how := v1alpha1.PromotionOptions{Preview: true, Exclude: exclude}
	if made.Status, err = c.call(ctx, of.promote, of.source, how, sandboxclient.WithDiff(&made.Diff)); err != nil {
		return nil, err
	}
	c.reviews.Add(id, made, reviewTTL)
	return made, nil
}

func (c *Console) findReview(r *http.Request) (*review, error) {
	found, ok := c.reviews.Get(r.PathValue("id"))
	if !ok {
		return nil, errReviewGone
	}
	return found.(*review), nil
}

func (c *Console) showReview(r *http.Request) (view, error) {
	shown, err := c.findReview(r)
	return view{Template: "review", Title: "Review", Section: "/projects", Frozen: true, Data: shown}, err
}

// submitReview applies exactly the changes that were shown. If the person has chosen other files to leave out, it previews again instead.
func (c *Console) submitReview(r *http.Request) (outcome, error) {
	shown, err := c.findReview(r)
	if err != nil {
		return outcome{path: "/projects"}, err
	}
	if shown.Approve != nil {
		return c.decide(r, shown)
	}
	exclude := slices.Compact(slices.Sorted(slices.Values(r.PostForm["exclude"])))
	apply := r.PostFormValue("do") == "apply"
	if apply && sets.New(exclude...).Equal(sets.New(shown.Exclude...)) {
		return c.apply(r, shown)
	}
	result, err := c.preview(r.Context(), exclude, shown.subject)
	if err != nil {
		return outcome{path: shown.Path}, err
	}
	if apply {
		result.notice.Text = "Nothing was changed yet, because you chose other files to leave out. Here is the new preview."
	}
	return result, nil
}

func (c *Console) apply(r *http.Request, shown *review) (outcome, error) {
	if shown.Applied() {
		return outcome{path: "/projects", notice: notice{Text: "These changes were already applied."}}, nil
	}
	if shown.Diff.Hidden() > 0 && r.PostFormValue("unseen") != "accept" {
		return outcome{path: shown.Path}, errUnseen
	}
	how := v1alpha1.PromotionOptions{Expect: shown.Status.Digest, Exclude: shown.Exclude, Conflicts: conflictsIn(r)}
	status, err := c.call(r.Context(), shown.promote, shown.source, how, sandboxclient.AtMostOnce())
	if status.Reason == v1alpha1.ReasonPlanChanged {
		err = errors.New("nothing was changed, because the files are no longer those of this review: preview again")
	}
	if err != nil {
		return outcome{path: shown.Path}, explainConflicts(status, err)
	}
	shown.applied.Store(true)
	if status.ProposedIn != "" {
		text := fmt.Sprintf("%s requires approval, so the changes are in proposal %s.", shown.Project,
			status.ProposedIn)
		return outcome{path: "/", notice: notice{Text: text}}, nil
	}
	return outcome{path: "/projects", notice: notice{Text: describeUpdate(shown.Project, status)}}, nil
}

func conflictsIn(form *http.Request) v1alpha1.ConflictPolicy {
	if form.PostFormValue("conflicts") == "keep" {
		return v1alpha1.ConflictsKeepBoth
	}
	return ""
}

func explainConflicts(status v1alpha1.SandboxSyncStatus, err error) error {
	if status.Phase == v1alpha1.PromotionRefused && status.Reason == v1alpha1.ReasonConflicts {
		return errors.New("nothing was changed, because there are conflicts: leave those files out, " +
			"or choose to keep both versions")
	}
	return err
}

func describeUpdate(project string, status v1alpha1.SandboxSyncStatus) string {
	text := fmt.Sprintf("%s was updated: %d added, %d changed, %d removed.", project, status.Added, status.Changed,
		status.Removed)
	if status.Conflicts > 0 {
		text += fmt.Sprintf(" Files in conflict, whose new version was saved beside the project's: %d.", status.Conflicts)
	}
	return text
}
