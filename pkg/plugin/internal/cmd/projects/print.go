package projects

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/diff"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

// actionMarks follow git status --short.
var actionMarks = map[string]string{
	"Added": "A", "Changed": "M", "Removed": "D", "Conflict": "U", "Skipped": "!", "Ignored": "I",
}

// flagAdvice says in the plugin's flags what to do about a refused promotion. The server's message names the API's
// fields.
var flagAdvice = map[string]string{
	v1alpha1.ReasonConflicts:   "Add --keep-both to keep both files, or leave them out with --exclude.",
	v1alpha1.ReasonPlanChanged: "Look at the changes again with --preview.",
	v1alpha1.ReasonTooLarge:    "Leave large directories out with --exclude.",
}

// printer prints the changes to a project, and their outcome.
type printer struct{ genericiooptions.IOStreams }

// printChanges prints nothing but one line for each path to stdout.
func (p printer) printChanges(s v1alpha1.SandboxSyncStatus) {
	for _, change := range s.Changes {
		p.printChange(change.Action, change.Path, change.Note)
	}
	p.printUnlisted(int(s.Added+s.Changed+s.Removed+s.Skipped+s.Conflicts) - len(s.Changes))
}

func (p printer) printUnlisted(more int) {
	if more > 0 {
		fmt.Fprintf(p.ErrOut, "Not listed: %d more.\n", more)
	}
}

func (p printer) printChange(action, path string, notes ...string) {
	fmt.Fprintln(p.Out, formatChange(action, path, notes...))
}

func printIgnored(to io.Writer, changes *diff.Diff) {
	for _, file := range changes.Ignored {
		fmt.Fprintln(to, formatChange(file.Action, file.Path, file.Note))
	}
}

func formatChange(action, path string, notes ...string) string {
	// With a space, a name could imitate a note.
	if quoted := strconv.Quote(path); quoted != `"`+path+`"` || strings.Contains(path, " ") {
		path = quoted
	}
	parts := []string{cmp.Or(actionMarks[action], "?"), path}
	for _, note := range notes {
		if note != "" {
			parts = append(parts, "("+terminal.Printable(note)+")")
		}
	}
	return strings.Join(parts, "  ")
}

// printDiff prints each path as printChanges does, followed by its changed lines.
func (p printer) printDiff(changes *diff.Diff) {
	for _, file := range changes.Files {
		omitted := ""
		if file.Omitted != "" {
			omitted = "not shown: " + file.Omitted
		}
		p.printChange(file.Action, file.Path, file.Note, omitted)
		for _, line := range file.Lines() {
			fmt.Fprintln(p.Out, diff.Visible(line.Text))
		}
	}
	printIgnored(p.Out, changes)
	p.printUnlisted(changes.Unlisted)
	if hidden := changes.Hidden(); hidden > 0 {
		fmt.Fprintf(p.ErrOut, "Changes whose content is not shown: %d.\n", hidden)
	}
}

// printOutcome says what a Completed promotion did, and returns an error for any other.
func (p printer) printOutcome(s v1alpha1.SandboxSyncStatus, namespace string, preview bool) error {
	figures := figuresOf(&s.ProjectVersionStatus)
	switch {
	case s.Phase != v1alpha1.PromotionCompleted:
		return fmt.Errorf("version %s is %s (%s): %s\n%s", s.Version, s.Phase, s.Reason, terminal.Printable(s.Message),
			strings.TrimSpace("The project is unchanged. "+flagAdvice[s.Reason]))
	case !preview && s.Added+s.Changed+s.Removed+s.Conflicts == 0:
		fmt.Fprintln(p.ErrOut, "Completed: no file had to be changed.")
	case s.ProposedIn != "":
		fmt.Fprintf(p.ErrOut, "Proposed: %s. The project requires approval, and is unchanged.\n"+
			"To review it: kubectl sandbox review %s -n %s\n", figures, s.ProposedIn, namespace)
	case preview:
		fmt.Fprintf(p.ErrOut, "Preview: %s.\nTo make exactly these changes, replace --preview with --expect %s\n",
			figures, terminal.Printable(s.Digest))
	default:
		fmt.Fprintf(p.ErrOut, "Completed: %s.\nTo undo it: kubectl sandbox undo %s -n %s\n",
			figures, s.Version, namespace)
	}
	return nil
}

func figuresOf(s *v1alpha1.ProjectVersionStatus) string {
	figures := fmt.Sprintf("%d added, %d changed, %d removed, %d skipped, %d in conflict", s.Added, s.Changed,
		s.Removed, s.Skipped, s.Conflicts)
	if s.Ignored > 0 {
		figures += fmt.Sprintf(", %d ignored", s.Ignored)
	}
	return figures
}

func figuresOfChanges(changes []task.Change) string {
	counts := map[string]int32{}
	for _, change := range changes {
		counts[change.Action]++
	}
	return figuresOf(&v1alpha1.ProjectVersionStatus{
		Added: counts[task.ActionAdded], Changed: counts[task.ActionChanged], Removed: counts[task.ActionRemoved],
		Skipped: counts[task.ActionSkipped], Conflicts: counts[task.ActionConflict],
	})
}

func showProgress(progress *terminal.Progress) sandboxclient.SyncOption {
	return sandboxclient.WithSyncProgress(func(s v1alpha1.SandboxSyncStatus) {
		progress.Show(fmt.Sprintf("%s: %s", s.Phase, terminal.Printable(cmp.Or(s.Message, s.Version))))
	})
}

// showObstacles is showProgress without the wait in line that every version begins with.
func showObstacles(progress *terminal.Progress) sandboxclient.SyncOption {
	return sandboxclient.WithSyncProgress(func(s v1alpha1.SandboxSyncStatus) {
		if s.Phase == v1alpha1.PromotionWaiting && s.Reason != v1alpha1.ReasonInLine {
			progress.Show("Waiting: " + terminal.Printable(s.Message))
		}
	})
}
