// Package fairshare limits how much may be held at once, so that no holder can take all of it from the others. It never lets anybody wait.
package fairshare

import "sync"

// Limit is a number of slots. A holder gets another slot only while more are free than it holds. One holder therefore
// gets at most half of the slots, and only a holder that has none can take the last.
type Limit[Holder comparable] struct {
	slots int
	// guaranteed is how many a holder gets even if none are free.
	guaranteed int

	mu    sync.Mutex
	taken int
	by    map[Holder]int
}

// New returns a limit with this many slots.
func New[Holder comparable](slots int) *Limit[Holder] {
	return &Limit[Holder]{slots: slots, by: map[Holder]int{}}
}

// NewWithGuarantee returns a limit under which each holder can have the guaranteed number, even beyond the total. Use it where holders are
// addresses, since a few of them together could otherwise lock out all others.
func NewWithGuarantee[Holder comparable](slots, guaranteed int) *Limit[Holder] {
	return &Limit[Holder]{slots: slots, guaranteed: guaranteed, by: map[Holder]int{}}
}

// Take takes a slot, and reports whether there was one for this holder.
func (l *Limit[Holder]) Take(holder Holder) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.by[holder] >= max(l.slots-l.taken, l.guaranteed) {
		return false
	}
	l.by[holder]++
	l.taken++
	return true
}

// Return returns a slot that the holder has taken.
func (l *Limit[Holder]) Return(holder Holder) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.taken--
	if l.by[holder]--; l.by[holder] == 0 {
		delete(l.by, holder)
	}
}
