package projects

import (
	"context"
	"errors"
	"fmt"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/diff"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

var errReviewOutdated = errors.New("nothing was approved, because the result differs from the review with that digest")

// checkSeen refuses an approval that includes changes whose content its review did not show. The plugin keeps nothing
// between commands, so it repeats the review. The digest may be that of the whole proposal, or of the approved part.
func (o *approveOptions) checkSeen(ctx context.Context, proposal string) error {
	fetch := func(part v1alpha1.PromotionOptions) (changes diff.Diff, err error) {
		progress := terminal.NewProgress(o.ErrOut)
		defer progress.Show("")
		_, err = o.cluster.Sandboxes(o.timeout).Review(ctx, proposal, part, sandboxclient.WithDiff(&changes),
			showProgress(progress))
		return changes, err
	}
	reviewed, err := fetch(v1alpha1.PromotionOptions{})
	approved := reviewed
	isPartial := len(o.how.Paths)+len(o.how.Exclude) > 0
	if isPartial && (err != nil || reviewed.Hidden() > 0) { // The paths that are left out may be the cause of either.
		approved, err = fetch(v1alpha1.PromotionOptions{Paths: o.how.Paths, Exclude: o.how.Exclude})
	}
	switch {
	case err != nil:
		return fmt.Errorf("nothing was approved, because the review could not be repeated: %w", err)
	case approved.Digest == o.how.Expect:
		reviewed = approved
	case !isPartial:
		return errReviewOutdated
	}
	if unseen := o.printUnseen(&reviewed, &approved); unseen > 0 {
		return fmt.Errorf("nothing was approved, because the review did not show %d of the changes: "+
			"leave them out, or check them with kubectl sandbox review %s --patch and add --accept-unseen",
			unseen, proposal)
	}
	return nil
}

// printUnseen names the approved changes that a review does not show, and returns their number.
func (p printer) printUnseen(reviewed, approved *diff.Diff) int {
	shown := map[string]bool{}
	for _, file := range reviewed.Files {
		if file.Omitted == "" && file.Action != task.ActionSkipped {
			shown[file.Path] = true
		}
	}
	unseen := approved.Unlisted
	for _, file := range approved.Files {
		if !shown[file.Path] && file.Action != task.ActionSkipped {
			p.printChange(file.Action, file.Path, file.Omitted)
			unseen++
		}
	}
	p.printUnlisted(approved.Unlisted)
	return unseen
}
