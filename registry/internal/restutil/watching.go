package restutil

import (
	"context"
	"fmt"

	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/client-go/tools/cache"
)

// WatchSource is a registry, whose watch cache serves lists and watches.
type WatchSource interface {
	rest.Lister
	rest.Watcher
}

// ListWatch lists and watches the objects that the selector selects. A watch reports an object that is no longer selected as deleted.
func ListWatch(source WatchSource, selector fields.Selector) *cache.ListWatch {
	convert := func(in metav1.ListOptions) (*metainternalversion.ListOptions, error) {
		out := &metainternalversion.ListOptions{}
		if err := metainternalversion.Convert_v1_ListOptions_To_internalversion_ListOptions(&in, out, nil); err != nil {
			return nil, fmt.Errorf("converting list options: %w", err)
		}
		out.FieldSelector = selector
		return out, nil
	}
	return &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, in metav1.ListOptions) (runtime.Object, error) {
			options, err := convert(in)
			if err != nil {
				return nil, err
			}
			return source.List(ctx, options)
		},
		WatchFuncWithContext: func(ctx context.Context, in metav1.ListOptions) (watch.Interface, error) {
			options, err := convert(in)
			if err != nil {
				return nil, err
			}
			events, err := source.Watch(ctx, options)
			if err != nil {
				return nil, err
			}
			return watch.Filter(events, unwrapped), nil
		},
	}
}

// StopWatch ends a watch of Objects. It takes the events that are on their way, because the goroutine of watch.Filter would wait for that for ever.
func StopWatch(events watch.Interface) {
	events.Stop()
	for range events.ResultChan() {
	}
}

// unwrapped gives the event with the object itself. The watch cache sends it in a wrapper, to encode it only once for all watchers.
func unwrapped(event watch.Event) (watch.Event, bool) {
	if wrapper, ok := event.Object.(runtime.CacheableObject); ok {
		event.Object = wrapper.GetObject()
	}
	return event, true
}
