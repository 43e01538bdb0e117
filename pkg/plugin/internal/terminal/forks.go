package terminal

import (
	"fmt"
	"sync"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// ForkProgress merges the answers of concurrent acquires into one line.
type ForkProgress struct {
	count int

	mu    sync.Mutex
	line  *Progress
	bound int
	// followed is the claim whose wait is shown. Showing each in turn would make the line flicker.
	followed string
}

// NewForkProgress returns a ForkProgress that shows count forks on line.
func NewForkProgress(line *Progress, count int) *ForkProgress {
	return &ForkProgress{line: line, count: count}
}

// Update shows an answer to one of the acquires.
func (f *ForkProgress) Update(answer v1alpha1.SandboxAcquireStatus) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case answer.Phase == v1alpha1.PhaseBound:
		f.bound++
		f.followed = ""
		f.line.Show(fmt.Sprintf("Forks ready: %d of %d", f.bound, f.count))
	case f.followed == "" || f.followed == answer.ClaimName:
		f.followed = answer.ClaimName
		f.line.Show(fmt.Sprintf("Forks ready: %d of %d. %s (%s): %s",
			f.bound, f.count, answer.Phase, answer.Reason, answer.Message))
	}
}
