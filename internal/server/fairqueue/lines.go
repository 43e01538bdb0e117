package fairqueue

import (
	"container/list"
	"maps"
	"slices"
)

// lines has a first-in, first-out list for each priority. An item is in at most one of them.
type lines[T comparable] struct {
	byPriority map[int]*list.List // none is empty
	positions  map[T]position
}

type position struct {
	priority int
	element  *list.Element
}

func newLines[T comparable]() *lines[T] {
	return &lines[T]{byPriority: map[int]*list.List{}, positions: map[T]position{}}
}

// raise puts an item at the end of a priority's line, unless it is in that line or a higher one.
func (l *lines[T]) raise(item T, priority int) {
	if at, found := l.positions[item]; found && at.priority >= priority {
		return
	}
	l.remove(item)
	if l.byPriority[priority] == nil {
		l.byPriority[priority] = list.New()
	}
	l.positions[item] = position{priority, l.byPriority[priority].PushBack(item)}
}

func (l *lines[T]) remove(item T) {
	at, found := l.positions[item]
	if !found {
		return
	}
	delete(l.positions, item)
	line := l.byPriority[at.priority]
	line.Remove(at.element)
	if line.Len() == 0 {
		delete(l.byPriority, at.priority)
	}
}

// priorities returns the priorities that have a line, the highest first.
func (l *lines[T]) priorities() []int {
	out := slices.Sorted(maps.Keys(l.byPriority))
	slices.Reverse(out)
	return out
}

// best returns the first item with the lowest cost in a priority's line. It looks no further than a cost of zero.
func (l *lines[T]) best(priority int, cost func(T) int) T {
	front := l.byPriority[priority].Front()
	best := front.Value.(T)
	for next := front.Next(); next != nil && cost(best) > 0; next = next.Next() {
		if item := next.Value.(T); cost(item) < cost(best) {
			best = item
		}
	}
	return best
}
