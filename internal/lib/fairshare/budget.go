package fairshare

import (
	"container/list"
	"sync"
)

// Budget shares a capacity by preemption: when it is full, the holder that has most gives way to one that has less. Unlike with a Limit, no group
// of holders can lock out a newcomer.
type Budget[Holder comparable] struct {
	capacity int

	mu       sync.Mutex
	used     int
	sequence uint64
	accounts map[Holder]*account
}

type account struct {
	used    int
	charges list.List // of *charge, oldest first
}

type charge struct {
	size     int
	sequence uint64
	evict    func()
	release  func() // called with the budget's lock
}

// NewBudget returns an empty budget.
func NewBudget[Holder comparable](capacity int) *Budget[Holder] {
	return &Budget[Holder]{capacity: capacity, accounts: map[Holder]*account{}}
}

// Used returns the sum of all charges.
func (b *Budget[Holder]) Used() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used
}

// Take charges a holder. If the budget is full, it preempts holders that have more than this one would, and fails if there are none. evict is
// called if the charge is preempted later, and must not block. release may be called more than once.
func (b *Budget[Holder]) Take(holder Holder, size int, evict func()) (release func(), ok bool) {
	return b.charge(holder, size, evict, func(own *account) (*account, bool) {
		if b.used+size <= b.capacity {
			return nil, true
		}
		if largest := b.largest(); largest != nil && largest.used > own.used+size {
			return largest, true
		}
		return nil, false
	})
}

// Force is like Take, but always succeeds. A holder that has half of the capacity, or the largest part of a full budget, loses its own oldest charge.
func (b *Budget[Holder]) Force(holder Holder, size int, evict func()) (release func()) {
	release, _ = b.charge(holder, size, evict, func(own *account) (*account, bool) {
		switch {
		case own.used > 0 && own.used+size > b.capacity/2:
			return own, true
		case b.used+size > b.capacity:
			return b.largest(), true
		}
		return nil, true
	})
	return release
}

// charge preempts the oldest charge of each account that next returns, until that returns none or refuses.
func (b *Budget[Holder]) charge(holder Holder, size int, evict func(), next func(own *account) (victim *account, ok bool)) (func(), bool) {
	var evicted []*charge
	defer func() { // after the unlock, because evict may release
		for _, c := range evicted {
			c.evict()
		}
	}()
	b.mu.Lock()
	defer b.mu.Unlock()
	own := b.accounts[holder]
	if own == nil {
		own = &account{}
	}
	for {
		victim, ok := next(own)
		if !ok {
			return nil, false
		}
		if victim == nil {
			return b.add(holder, own, &charge{size: size, evict: evict}), true
		}
		oldest := victim.oldest()
		oldest.release()
		evicted = append(evicted, oldest)
	}
}

func (b *Budget[Holder]) add(holder Holder, own *account, c *charge) (release func()) {
	b.sequence++
	c.sequence = b.sequence
	b.accounts[holder] = own
	b.used += c.size
	own.used += c.size
	element := own.charges.PushBack(c)
	c.release = sync.OnceFunc(func() {
		b.used -= c.size
		own.used -= c.size
		own.charges.Remove(element)
		if own.charges.Len() == 0 {
			delete(b.accounts, holder)
		}
	})
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		c.release()
	}
}

// largest returns the account that has most, and among equals the one with the oldest charge. It returns nil if there is none.
func (b *Budget[Holder]) largest() *account {
	var found *account
	for _, a := range b.accounts {
		if found == nil || a.used > found.used || a.used == found.used && a.oldest().sequence < found.oldest().sequence {
			found = a
		}
	}
	return found
}

func (a *account) oldest() *charge { return a.charges.Front().Value.(*charge) }
