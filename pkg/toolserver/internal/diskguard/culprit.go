package diskguard

import (
	"cmp"
	"slices"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

const (
	// slack is how much a command may add to a full disk before it is killed. One that frees space may write a little.
	slack = 4 << 20
	// writerShare is the share of a disk's growth, as a divisor, that a command must have written to be charged for it.
	writerShare = 2
	// chargesWithoutFile is how often a command is charged before it is killed, if it was never seen with a file open on
	// the full disk. It may only have written to another disk at the same time.
	chargesWithoutFile = 3
)

// ledger finds the command that makes a full disk grow. The kernel only tells how much each has written to all disks.
// The zero value is for a disk that has just become full.
type ledger struct {
	excess   int64
	accounts map[any]account
}

type account struct {
	written, charged int64
	charges          int
}

// culprit takes each measurement of a full disk, and returns the command to kill, if any. onDisk reports whether a file
// is on that disk.
func (l *ledger) culprit(excess int64, writers []process.Writer, onDisk func(file string) bool) *process.Writer {
	type suspect struct {
		*process.Writer
		added   int64
		hasFile bool
	}
	growth := excess - l.excess
	accounts := map[any]account{}
	var suspects []suspect
	for i, writer := range writers {
		entry := l.accounts[writer.ID]
		added := writer.Written - entry.written
		if l.accounts != nil && growth > 0 && added >= growth/writerShare {
			suspects = append(suspects, suspect{&writers[i], added, slices.ContainsFunc(writer.Open, onDisk)})
		}
		entry.written = writer.Written
		accounts[writer.ID] = entry
	}
	*l = ledger{excess: excess, accounts: accounts}
	if slices.ContainsFunc(suspects, func(s suspect) bool { return s.hasFile }) {
		suspects = slices.DeleteFunc(suspects, func(s suspect) bool { return !s.hasFile })
	}
	if len(suspects) == 0 {
		return nil
	}
	likeliest := slices.MaxFunc(suspects, func(a, b suspect) int { return cmp.Compare(a.added, b.added) })
	entry := accounts[likeliest.ID]
	entry.charged += min(likeliest.added, growth)
	entry.charges++
	accounts[likeliest.ID] = entry
	if entry.charged > slack && (likeliest.hasFile || entry.charges >= chargesWithoutFile) {
		return likeliest.Writer
	}
	return nil
}
