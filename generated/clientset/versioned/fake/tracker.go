package fake

// This file is written by hand. hack/update-codegen.sh makes the generated constructors use it.

import (
	"cmp"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/testing"
)

// guessingTracker adapts our resources to client-go's trackers, which guess a resource's name from its kind. Where that
// guess is wrong, they could otherwise neither create an object nor find one that was passed to the constructor.
type guessingTracker struct{ testing.ObjectTracker }

type resource = schema.GroupVersionResource

var wrongGuesses = map[string]string{"sandboxes": "sandboxs", "sandboxkeys": "sandboxkeies"}

func guessed(r resource) resource {
	r.Resource = cmp.Or(wrongGuesses[r.Resource], r.Resource)
	return r
}

func (t guessingTracker) Get(r resource, ns, name string, opts ...metav1.GetOptions) (runtime.Object, error) {
	return t.ObjectTracker.Get(guessed(r), ns, name, opts...)
}

func (t guessingTracker) Create(r resource, obj runtime.Object, ns string, opts ...metav1.CreateOptions) error {
	return t.ObjectTracker.Create(guessed(r), obj, ns, opts...)
}

func (t guessingTracker) Update(r resource, obj runtime.Object, ns string, opts ...metav1.UpdateOptions) error {
	return t.ObjectTracker.Update(guessed(r), obj, ns, opts...)
}

func (t guessingTracker) Patch(r resource, obj runtime.Object, ns string, opts ...metav1.PatchOptions) error {
	return t.ObjectTracker.Patch(guessed(r), obj, ns, opts...)
}

func (t guessingTracker) Apply(r resource, obj runtime.Object, ns string, opts ...metav1.PatchOptions) error {
	return t.ObjectTracker.Apply(guessed(r), obj, ns, opts...)
}

func (t guessingTracker) List(r resource, kind schema.GroupVersionKind, ns string,
	opts ...metav1.ListOptions) (runtime.Object, error) {
	return t.ObjectTracker.List(guessed(r), kind, ns, opts...)
}

func (t guessingTracker) Delete(r resource, ns, name string, opts ...metav1.DeleteOptions) error {
	return t.ObjectTracker.Delete(guessed(r), ns, name, opts...)
}

func (t guessingTracker) Watch(r resource, ns string, opts ...metav1.ListOptions) (watch.Interface, error) {
	return t.ObjectTracker.Watch(guessed(r), ns, opts...)
}
