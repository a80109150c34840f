package kube

import (
	"context"

	"go.uber.org/zap"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"
)

// informer caches the objects of one type.
type informer[T runtime.Object] struct {
	cache.Controller
	store cache.Store
}

// newInformer returns an informer that calls prepare on each object before it caches it,
// and wakes s afterwards.
func newInformer[T runtime.Object](s *Syncer, source *cache.ListWatch, example T, prepare func(T)) informer[T] {
	store, controller := cache.NewInformerWithOptions(cache.InformerOptions{
		ListerWatcher: source,
		ObjectType:    example,
		Transform: func(object any) (any, error) {
			if typed, ok := object.(T); ok {
				prepare(typed)
			}
			return object, nil
		},
		Handler: cache.ResourceEventHandlerFuncs{
			AddFunc:    func(any) { s.wake() },
			UpdateFunc: func(any, any) { s.wake() },
			DeleteFunc: func(any) { s.wake() },
		},
	})
	return informer[T]{controller, store}
}

// objects returns the cached objects, which the caller must not modify.
func (i informer[T]) objects() []T {
	var objects []T
	for _, object := range i.store.List() {
		objects = append(objects, object.(T))
	}
	return objects
}

// observed counts failed requests, tracks the watches in health, and calls withdrawn if the
// resource is no longer served. client-go logs failures and lists again, except that it
// silently retries a watch whose connection is refused.
func (s *Syncer) observed(source *cache.ListWatch, health *watchHealth, withdrawn func()) *cache.ListWatch {
	return &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
			list, err := source.ListWithContext(ctx, o)
			if err != nil {
				s.metrics.errors.Inc()
			}
			if apierrors.IsNotFound(err) {
				withdrawn()
			}
			return list, err
		},
		WatchFuncWithContext: func(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) {
			w, err := source.WatchWithContext(ctx, o)
			switch {
			case err == nil:
				w = health.track(w)
				s.wake() // passes are suspended without a watch
			case apierrors.IsNotFound(err):
				withdrawn()
			case utilnet.IsConnectionRefused(err):
				s.reportError("cannot reach the API server", zap.Error(err))
			}
			return w, err
		},
	}
}
