package kubeapi

import (
	"strconv"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

type object = unstructured.Unstructured

type key struct {
	kind            schema.GroupKind
	namespace, name string
}

// change is one write. before is nil for a create, and after is nil for a delete.
type change struct {
	key           key
	before, after *object
}

// store keeps all objects and their whole history. A stored object is never modified.
type store struct {
	sync.Mutex
	objects map[key]*object
	// history is indexed by resourceVersion.
	history []change
	// changed is closed and replaced at each write.
	changed chan struct{}
}

func newStore() *store {
	// The history starts with placeholders, because resourceVersion 0 means "any" to clients.
	return &store{objects: map[key]*object{}, history: make([]change, 2), changed: make(chan struct{})}
}

// write stores an object, or removes it if after is nil. The caller holds the lock.
func (s *store) write(k key, after *object) {
	before := s.objects[k]
	if after == nil {
		delete(s.objects, k)
	} else {
		after.SetResourceVersion(strconv.Itoa(len(s.history)))
		s.objects[k] = after
	}
	s.history = append(s.history, change{k, before, after})
	close(s.changed)
	s.changed = make(chan struct{})
}

// list returns the objects of a kind in all namespaces, and the store's current resourceVersion.
func (s *store) list(kind schema.GroupKind) (objects []*object, version int) {
	s.Lock()
	defer s.Unlock()
	for k, stored := range s.objects {
		if k.kind == kind {
			objects = append(objects, stored)
		}
	}
	return objects, len(s.history) - 1
}

// since returns the changes after a resourceVersion, and a channel that is closed when there are more.
func (s *store) since(version int) ([]change, <-chan struct{}) {
	s.Lock()
	defer s.Unlock()
	return s.history[version+1:], s.changed
}
