package kube

import (
	"context"
	"encoding/json"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
)

const (
	requestsPerSecond = 200 // per resource type
	requestTimeout    = 30 * time.Second
)

// client accesses one resource type in one namespace.
type client struct {
	rest                *rest.RESTClient
	namespace, resource string
}

// newClient returns a client that decodes objects of a kind into the type of example.
func newClient[T runtime.Object](config *rest.Config, kind schema.GroupVersionKind, namespace, resource string, example T) (client, error) {
	version := kind.GroupVersion()
	scheme := runtime.NewScheme()
	scheme.AddKnownTypeWithName(kind, example)
	scheme.AddKnownTypeWithName(version.WithKind(kind.Kind+"List"), &list[T]{})
	metav1.AddToGroupVersion(scheme, version)

	config = rest.CopyConfig(config)
	config.GroupVersion, config.APIPath = &version, "/apis"
	if version.Group == "" {
		config.APIPath = "/api"
	}
	config.NegotiatedSerializer = serializer.NewCodecFactory(scheme).WithoutConversion()
	config.UserAgent, config.QPS, config.Burst = managerName, requestsPerSecond, requestsPerSecond
	config.DisableCompression = true // keys and salts hardly compress
	c, err := rest.RESTClientFor(config)
	return client{c, namespace, resource}, err
}

func (c client) listWatch(labelSelector, fieldSelector string) *cache.ListWatch {
	return cache.NewFilteredListWatchFromClient(c.rest, c.resource, c.namespace, func(o *metav1.ListOptions) {
		o.LabelSelector, o.FieldSelector = labelSelector, fieldSelector
	})
}

func (c client) create(ctx context.Context, object any) error {
	return c.send(ctx, c.rest.Post().SetHeader("Content-Type", runtime.ContentTypeJSON), object)
}

// update replaces an object, unless it has changed since it was cached. For a large
// Secret this costs the API server less than a patch.
func (c client) update(ctx context.Context, object metav1.Object) error {
	return c.send(ctx, c.rest.Put().Name(object.GetName()).SetHeader("Content-Type", runtime.ContentTypeJSON), object)
}

// patchStatus sets an object's status, unless the object has changed since it was cached.
func (c client) patchStatus(ctx context.Context, cached metav1.Object, status any) error {
	request := c.rest.Patch(types.MergePatchType).Name(cached.GetName()).SubResource("status")
	return c.send(ctx, request, map[string]any{"metadata": map[string]string{"resourceVersion": cached.GetResourceVersion()}, "status": status})
}

func (c client) send(ctx context.Context, request *rest.Request, body any) error {
	data, err := json.Marshal(body)
	if err != nil {
		return err
	}
	return request.Namespace(c.namespace).Resource(c.resource).Timeout(requestTimeout).Body(data).Do(ctx).Error()
}

// isStale reports whether a write failed because the cache lags behind the API server.
func isStale(err error) bool { return apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) }
