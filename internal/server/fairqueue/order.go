package fairqueue

import (
	"cmp"
	"slices"
	"sync"
)

// order decides which item a free worker gets. It is the storage of client-go's queue.
//
// Each namespace offers its oldest item of the highest priority. The worker goes to the offered priority that has the
// fewest workers, or in a tie to the higher one. Among the namespaces that offer this priority, it goes to the one that
// has the fewest workers, or in a tie to the one that has waited longest.
//
// Priorities are not strict between namespaces, because a tenant can cause any amount of urgent work. They are not
// ignored either: a new leader has unimportant work for every namespace, which must not delay a new claim.
type order[T comparable] struct {
	namespaceOf func(T) string

	mu sync.Mutex
	// requested has the priority of each item that was added since a worker last got it.
	requested map[T]int
	// running has the priority of each item that a worker has.
	running map[T]int
	// waiting has the items that a worker could get, by namespace, and offers has those namespaces.
	waiting map[string]*lines[T]
	offers  *lines[string]

	// length is the number of waiting items. The lock of client-go's queue guards it.
	length int
}

func newOrder[T comparable](namespaceOf func(T) string) *order[T] {
	return &order[T]{
		namespaceOf: namespaceOf, requested: map[T]int{}, running: map[T]int{},
		waiting: map[string]*lines[T]{}, offers: newLines[string](),
	}
}

// request sets the priority for the next Push or Touch of an item.
func (o *order[T]) request(item T, priority int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if earlier, found := o.requested[item]; !found || priority > earlier {
		o.requested[item] = priority
	}
}

func (o *order[T]) isRequested(item T) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	_, found := o.requested[item]
	return found
}

func (o *order[T]) runsWith(item T) (priority int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.running[item]
}

func (o *order[T]) finish(item T) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.running, item)
}

func (o *order[T]) lenOf(namespace string) int {
	o.mu.Lock()
	defer o.mu.Unlock()
	if items := o.waiting[namespace]; items != nil {
		return len(items.positions)
	}
	return 0
}

// Len returns how many items wait.
func (o *order[T]) Len() int { return o.length }

// Push adds an item that does not wait yet.
func (o *order[T]) Push(item T) {
	o.length++
	o.Touch(item)
}

// Touch gives a waiting item the priority that was requested.
func (o *order[T]) Touch(item T) {
	o.mu.Lock()
	defer o.mu.Unlock()
	namespace := o.namespaceOf(item)
	if o.waiting[namespace] == nil {
		o.waiting[namespace] = newLines[T]()
	}
	o.waiting[namespace].raise(item, o.requested[item])
	o.offers.raise(namespace, o.requested[item])
}

// Pop removes the next item.
func (o *order[T]) Pop() T {
	o.mu.Lock()
	defer o.mu.Unlock()
	namespace, priority := o.next()
	items := o.waiting[namespace]
	item := items.best(priority, func(T) int { return 0 })
	items.remove(item)
	o.offers.remove(namespace)
	if left := items.priorities(); len(left) > 0 {
		o.offers.raise(namespace, left[0])
	} else {
		delete(o.waiting, namespace)
	}
	o.length--
	delete(o.requested, item)
	o.running[item] = priority
	return item
}

// next returns the offer that a free worker takes.
func (o *order[T]) next() (namespace string, priority int) {
	ofPriority := map[int]int{}
	ofNamespace := map[string]int{}
	for item, priority := range o.running {
		ofPriority[priority]++
		ofNamespace[o.namespaceOf(item)]++
	}
	priority = slices.MinFunc(o.offers.priorities(), func(a, b int) int {
		return cmp.Compare(ofPriority[a], ofPriority[b])
	})
	return o.offers.best(priority, func(namespace string) int { return ofNamespace[namespace] }), priority
}
