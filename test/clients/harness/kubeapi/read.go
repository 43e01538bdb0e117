package kubeapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/watch"
)

// typeFor returns an empty object of the kind that a request expects, which is PartialObjectMetadata for some clients.
func (res *resource) typeFor(r *http.Request, suffix string) *object {
	kind := res.kind
	if strings.Contains(r.Header.Get("Accept"), "as=PartialObjectMetadata") {
		kind = metav1.SchemeGroupVersion.WithKind("PartialObjectMetadata")
	}
	return &object{Object: map[string]any{"apiVersion": kind.GroupVersion().String(), "kind": kind.Kind + suffix}}
}

// present returns a copy of a stored object for a response.
func (res *resource) present(r *http.Request, stored *object) *object {
	out := stored.DeepCopy()
	maps.Copy(out.Object, res.typeFor(r, "").Object)
	return out
}

func (res *resource) get(r *http.Request) (any, error) {
	res.store.Lock()
	defer res.store.Unlock()
	_, stored, err := res.find(r)
	if err != nil {
		return nil, err
	}
	return res.present(r, stored), nil
}

// selectorOf returns a function that reports whether an object matches a request's namespace and selectors.
func selectorOf(r *http.Request) (func(*object) bool, error) {
	namespace := r.PathValue("namespace")
	byLabel, labelErr := labels.Parse(r.FormValue("labelSelector"))
	byField, fieldErr := fields.ParseSelector(r.FormValue("fieldSelector"))
	return func(o *object) bool {
		if o == nil || namespace != "" && namespace != o.GetNamespace() {
			return false
		}
		values := fields.Set{}
		for _, required := range byField.Requirements() {
			path := strings.Split(required.Field, ".")
			if value, found, _ := unstructured.NestedFieldNoCopy(o.Object, path...); found {
				values[required.Field] = fmt.Sprint(value)
			}
		}
		return byField.Matches(values) && byLabel.Matches(labels.Set(o.GetLabels()))
	}, errors.Join(labelErr, fieldErr)
}

func (res *resource) listOrWatch(w http.ResponseWriter, r *http.Request) {
	matches, err := selectorOf(r)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	all, version := res.store.list(res.kind.GroupKind())
	items := []*object{}
	for _, stored := range all {
		if matches(stored) {
			items = append(items, res.present(r, stored))
		}
	}
	if r.FormValue("watch") == "true" {
		res.watch(w, r, matches, items, version)
		return
	}
	list := res.typeFor(r, "List")
	list.SetResourceVersion(strconv.Itoa(version))
	list.Object["items"] = items
	constant(list).ServeHTTP(w, r)
}

// watch streams changes until the client leaves. current holds the matching objects at the given resourceVersion.
func (res *resource) watch(w http.ResponseWriter, r *http.Request, matches func(*object) bool, current []*object,
	version int) {
	w.Header().Set("Content-Type", "application/json")
	send := func(event watch.EventType, o *object) {
		_ = json.NewEncoder(w).Encode(map[string]any{"type": event, "object": o}) // the request's context ends too
	}
	wantsList := r.FormValue("sendInitialEvents") == "true"
	if from, _ := strconv.Atoi(r.FormValue("resourceVersion")); from > 0 && !wantsList {
		current, version = nil, from
	}
	for _, o := range current {
		send(watch.Added, o)
	}
	if wantsList {
		bookmark := res.typeFor(r, "")
		bookmark.SetResourceVersion(strconv.Itoa(version))
		bookmark.SetAnnotations(map[string]string{metav1.InitialEventsAnnotationKey: "true"})
		send(watch.Bookmark, bookmark)
	}
	for {
		changes, more := res.store.since(version)
		for _, c := range changes {
			version++
			if c.key.kind != res.kind.GroupKind() {
				continue
			}
			switch before, after := matches(c.before), matches(c.after); {
			case before && after:
				send(watch.Modified, res.present(r, c.after))
			case after:
				send(watch.Added, res.present(r, c.after))
			case before:
				last := res.present(r, c.before)
				last.SetResourceVersion(strconv.Itoa(version))
				send(watch.Deleted, last)
			}
		}
		_ = http.NewResponseController(w).Flush()
		select {
		case <-more:
		case <-r.Context().Done():
			return
		}
	}
}
