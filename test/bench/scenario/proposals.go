package scenario

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

const (
	reviewedFiles, proposedFiles = 20_000, 10
	proposalTurns                = 9
	// sourceLines makes a text file of about 4 KiB.
	sourceLines = 100
)

// proposals measures a proposal and its approval beside a sync of the same sandbox that needs neither.
func (v onVolume) proposals(ctx context.Context) (report.Section, error) {
	section := report.Section{ID: "proposal", Title: fmt.Sprintf("A proposal of %d files in a project of %d",
		proposedFiles, reviewedFiles),
		About: "Each time is a whole call, with the start and the end of a pod. The sync has no SandboxProject. " +
			"The proposal and the approval have one with all three rules."}
	if err := errors.Join(v.writeSources(project, reviewedFiles),
		v.volume.Write(project, map[string]string{".gitignore": "*.pyc\nbuild/\n"})); err != nil {
		return section, err
	}
	var w workingCopy
	err := v.withRules(ctx, func() (err error) {
		w, err = v.acquireCopy(ctx)
		return err
	})
	if err != nil {
		return section, err
	}
	var last approvalTimes
	step := func(name string, of *time.Duration) measure.Path {
		return measure.Path{Name: name, Take: func(ctx context.Context, _ int) (time.Duration, error) {
			err := w.withRules(ctx, func() error { return w.proposeAndApprove(ctx, &last) })
			return *of, err
		}}
	}
	plain := measure.Path{Name: "a sync without rules",
		Take: func(ctx context.Context, _ int) (time.Duration, error) { return w.editAndSync(ctx) }}
	times, err := measure.InTurns(ctx, 1, v.turns(proposalTurns), plain, step("a proposal", &last.proposal),
		step("its approval", &last.approval))
	if err != nil {
		return section, err
	}
	twice := targets{p50: report.AtMost(2)}
	section.Rows = slices.Concat(
		beside("a proposal", times[1], plain.Name, times[0], twice),
		beside("its approval", times[2], plain.Name, times[0], twice),
		[]report.Row{{What: "what a proposal keeps", Measure: "size", Unit: report.MiB,
			Value: float64(last.kept) / (1 << 20)}})
	return section, nil
}

// writeSources gives the first files of a directory new text.
func (v onVolume) writeSources(directory string, files int) error {
	defer syscall.Sync()
	for i := range files {
		text := strings.Repeat(fmt.Sprintf("line of file %06d, as of %d\n", i, time.Now().UnixMicro()), sourceLines)
		if err := v.volume.Write(directory, map[string]string{projectFile(i): text}); err != nil {
			return err
		}
	}
	return nil
}

// withRules gives the project a SandboxProject for the time of one call.
func (v onVolume) withRules(ctx context.Context, call func() error) error {
	rules := &v1alpha1.SandboxProject{
		ObjectMeta: metav1.ObjectMeta{Namespace: v.namespace, Name: "bench"},
		Spec:       v1alpha1.SandboxProjectSpec{Path: project, RequireApproval: true, Gitignore: true, Merge: true},
	}
	if err := v.Client.Create(ctx, rules); err != nil {
		return err
	}
	return errors.Join(call(), v.Client.Delete(ctx, rules))
}

func (w workingCopy) editAndSync(ctx context.Context) (time.Duration, error) {
	if err := errors.Join(w.writeSources(w.directory, proposedFiles), desynchronize(ctx)); err != nil {
		return 0, err
	}
	return w.sync(ctx, proposedFiles)
}

type approvalTimes struct {
	proposal, approval time.Duration
	// kept is the size of the proposal's directory.
	kept int64
}

func (w workingCopy) proposeAndApprove(ctx context.Context, into *approvalTimes) (err error) {
	if into.proposal, err = w.editAndSync(ctx); err != nil {
		return err
	}
	pending, err := w.Sandbox.SandboxV1alpha1().ProjectVersions(w.namespace).List(ctx,
		metav1.ListOptions{FieldSelector: "status.proposal.state=Pending"})
	if err != nil || len(pending.Items) != 1 {
		return errors.Join(errors.New("the sync has not left exactly one proposal"), err)
	}
	proposal := &pending.Items[0]
	into.kept, err = sizeOf(w.volume.Path(task.Promotions, string(proposal.UID)))
	if err := errors.Join(err, desynchronize(ctx)); err != nil {
		return err
	}
	began := time.Now()
	status, err := w.Caller(w.namespace).Approve(ctx, proposal.Name,
		v1alpha1.PromotionOptions{Expect: proposal.Status.Digest})
	into.approval = time.Since(began)
	if err == nil && status.Changed != proposedFiles {
		err = fmt.Errorf("the approval of %d files says: %s", proposedFiles, status.Message)
	}
	return err
}

func sizeOf(directory string) (size int64, err error) {
	err = filepath.Walk(directory, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && info.Mode().IsRegular() {
			size += info.Size()
		}
		return err
	})
	return size, err
}
