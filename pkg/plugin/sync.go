package plugin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/diff"
)

// actionMarks follow git status --short.
var actionMarks = map[string]string{
	"Added": "A", "Changed": "M", "Removed": "D", "Conflict": "U", "Skipped": "!", "Ignored": "I",
}

// flagAdvice says in the plugin's flags what to do about a refused promotion. The server's message names the API's fields.
var flagAdvice = map[string]string{
	v1alpha1.ReasonConflicts:   "Add --keep-both to keep both files, or leave them out with --exclude.",
	v1alpha1.ReasonPlanChanged: "Look at the changes again with --preview.",
	v1alpha1.ReasonTooLarge:    "Leave large directories out with --exclude.",
}

const keepBothUsage = "If a file was changed on both sides, keep the project's version and save the other next to it"

// promoteFunc is the client's Sync, Undo or Retry.
type promoteFunc func(*sandboxclient.Client, context.Context, string, v1alpha1.PromotionOptions, ...sandboxclient.SyncOption) (v1alpha1.SandboxSyncStatus, error)

func (p *plugin) syncCommand() *cobra.Command {
	return p.promotionCommand((*sandboxclient.Client).Sync, &cobra.Command{
		Use: "sync CLAIM", Short: "Promote a sandbox's changes into its project", ValidArgsFunction: p.complete(p.claimNames),
	})
}

func (p *plugin) undoCommand() *cobra.Command {
	return p.promotionCommand((*sandboxclient.Client).Undo, &cobra.Command{
		Use: "undo VERSION", Short: "Undo a promotion; kubectl get pver lists them", ValidArgsFunction: p.complete(p.versionNames),
	})
}

func (p *plugin) retryVersionCommand() *cobra.Command {
	return p.promotionCommand((*sandboxclient.Client).Retry, &cobra.Command{
		Use: "retry-version VERSION", Short: "Retry a failed or refused promotion", ValidArgsFunction: p.complete(p.versionNames),
	})
}

// promotionCommand adds to a command what sync, undo and retry-version have in common.
func (p *plugin) promotionCommand(promote promoteFunc, cmd *cobra.Command) *cobra.Command {
	var (
		how      v1alpha1.PromotionOptions
		keepBoth bool
		withDiff bool
		timeout  time.Duration
	)
	cmd.Flags().BoolVar(&how.Preview, "preview", false, "Only list what would change")
	cmd.Flags().BoolVar(&withDiff, "diff", false, "With --preview, also print the changed lines")
	cmd.Flags().StringVar(&how.Expect, "expect", "", "Change nothing unless the changes are still those of the preview with this `DIGEST`")
	cmd.Flags().BoolVar(&keepBoth, "keep-both", false, keepBothUsage)
	cmd.Flags().StringArrayVar(&how.Exclude, "exclude", nil, "Leave out this `PATH`, or this name at any depth; may be repeated")
	timeoutFlag(cmd, &timeout)
	cmd.Long = cmd.Short +
		".\n\nEach line is a path: A added, M changed, D removed, U changed on both sides, ! skipped, I ignored."
	cmd.Args = arguments(1, 1)
	cmd.RunE = p.connected(func(cmd *cobra.Command, args []string) error {
		if cmd.Flags().Changed("expect") && how.Expect == "" { // a script's empty variable must not promote what nobody has seen
			return errors.New("--expect is empty: give it the digest that --preview prints")
		}
		if withDiff && !how.Preview {
			return errors.New("--diff shows the changes of a preview: add --preview")
		}
		if keepBoth {
			how.Conflicts = v1alpha1.ConflictsKeepBoth
		}
		progress := p.newProgress()
		options := []sandboxclient.SyncOption{sandboxclient.AtMostOnce(), showProgress(progress)}
		var changes diff.Diff
		if withDiff {
			options = append(options, sandboxclient.WithDiff(&changes))
		}
		status, err := promote(p.helper(timeout), cmd.Context(), args[0], how, options...)
		progress.show("")
		switch {
		case withDiff && status.Phase == v1alpha1.PromotionCompleted:
			if err != nil {
				return err
			}
			p.printDiff(&changes)
			return p.printOutcome(status, how.Preview)
		case status.Phase.Ended():
			p.printChanges(status)
			return p.printOutcome(status, how.Preview)
		}
		if cmd.Context().Err() != nil { // exitCode says nothing after Ctrl-C, but the promotion goes on
			fmt.Fprintln(p.ErrOut, printable(err.Error()))
		}
		return err
	})
	return cmd
}

func showProgress(progress *progress) sandboxclient.SyncOption {
	return sandboxclient.WithSyncProgress(func(s v1alpha1.SandboxSyncStatus) {
		progress.show(fmt.Sprintf("%s: %s", s.Phase, printable(cmp.Or(s.Message, s.Version))))
	})
}

// printChanges prints nothing but one line for each path to stdout.
func (p *plugin) printChanges(s v1alpha1.SandboxSyncStatus) {
	for _, change := range s.Changes {
		p.printChange(change.Action, change.Path, change.Note)
	}
	p.printUnlisted(int(s.Added+s.Changed+s.Removed+s.Skipped+s.Conflicts) - len(s.Changes))
}

func (p *plugin) printUnlisted(more int) {
	if more > 0 {
		fmt.Fprintf(p.ErrOut, "Not listed: %d more.\n", more)
	}
}

func (p *plugin) printChange(action, path string, notes ...string) {
	fmt.Fprintln(p.Out, formatChange(action, path, notes...))
}

func printIgnored(to io.Writer, changes *diff.Diff) {
	for _, file := range changes.Ignored {
		fmt.Fprintln(to, formatChange(file.Action, file.Path, file.Note))
	}
}

func formatChange(action, path string, notes ...string) string {
	if quoted := strconv.Quote(path); quoted != `"`+path+`"` || strings.Contains(path, " ") { // with a space, a name could imitate a note
		path = quoted
	}
	parts := []string{cmp.Or(actionMarks[action], "?"), path}
	for _, note := range notes {
		if note != "" {
			parts = append(parts, "("+printable(note)+")")
		}
	}
	return strings.Join(parts, "  ")
}

// printDiff prints each path as printChanges does, followed by its changed lines.
func (p *plugin) printDiff(changes *diff.Diff) {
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
func (p *plugin) printOutcome(s v1alpha1.SandboxSyncStatus, preview bool) error {
	figures := figuresOf(&s.ProjectVersionStatus)
	switch {
	case s.Phase != v1alpha1.PromotionCompleted:
		return fmt.Errorf("version %s is %s (%s): %s\n%s", s.Version, s.Phase, s.Reason, printable(s.Message),
			strings.TrimSpace("The project is unchanged. "+flagAdvice[s.Reason]))
	case !preview && s.Added+s.Changed+s.Removed+s.Conflicts == 0:
		fmt.Fprintln(p.ErrOut, "Completed: no file had to be changed.")
	case s.ProposedIn != "":
		fmt.Fprintf(p.ErrOut, "Proposed: %s. The project requires approval, and is unchanged.\n"+
			"To review it: kubectl sandbox review %s -n %s\n", figures, s.ProposedIn, p.namespace)
	case preview:
		fmt.Fprintf(p.ErrOut, "Preview: %s.\nTo make exactly these changes, replace --preview with --expect %s\n", figures, printable(s.Digest))
	default:
		fmt.Fprintf(p.ErrOut, "Completed: %s.\nTo undo it: kubectl sandbox undo %s -n %s\n", figures, s.Version, p.namespace)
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

// printable quotes a text with a character that could control the terminal, forge a line, or reverse the writing direction.
func printable(text string) string {
	if !utf8.ValidString(text) || strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsPrint(r) }) {
		return strconv.Quote(text)
	}
	return text
}

func (p *plugin) versionNames(ctx context.Context) (names []string, err error) {
	var versions v1alpha1.ProjectVersionList
	err = p.objects.List(ctx, &versions, client.InNamespace(p.namespace))
	for i := range versions.Items {
		if !versions.Items[i].Spec.Preview {
			names = append(names, versions.Items[i].Name)
		}
	}
	return names, err
}
