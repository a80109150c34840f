package kube

import (
	"bytes"
	"encoding/json"
	"maps"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// The API types are declared here because k8s.io/api takes long to compile and
// unstructured objects take several times the memory.

const userKind = "KafkaUser"

// kafkaUser is a KafkaUser of any API group. Spec and Status stay raw, so that one
// malformed resource cannot fail the decoding of a list.
type kafkaUser struct {
	metav1.TypeMeta
	metav1.ObjectMeta `json:"metadata"`
	Spec              json.RawMessage `json:"spec"`
	Status            json.RawMessage `json:"status"`

	// Set by prepare, and immutable afterwards.
	spec    userSpec
	specErr error
	status  userStatus
}

// DeepCopyObject implements runtime.Object.
func (u *kafkaUser) DeepCopyObject() runtime.Object {
	c := *u
	c.ObjectMeta, c.Spec, c.Status = *u.ObjectMeta.DeepCopy(), bytes.Clone(u.Spec), bytes.Clone(u.Status)
	return &c
}

// prepare parses a resource before it is cached, and drops unused metadata.
func (u *kafkaUser) prepare() {
	u.ManagedFields, u.Annotations, u.Labels = nil, nil, nil
	u.spec, u.specErr = parseSpec(u.Spec)
	if json.Unmarshal(u.Status, &u.status) != nil {
		u.status = userStatus{} // absent or malformed; the next update replaces it
	}
}

// secret is a core/v1 Secret.
type secret struct {
	metav1.TypeMeta
	metav1.ObjectMeta `json:"metadata"`
	Data              map[string][]byte `json:"data"`

	endpoint *endpoint // set by trim, and immutable afterwards
}

// The label of the Secrets that kaasd-sync creates.
const (
	managedByLabel = "app.kubernetes.io/managed-by"
	managerName    = "kaasd-sync"
)

func newSecret(name string, data map[string][]byte) *secret {
	return &secret{
		APIVersion: "v1", Kind: "Secret",
		Name: name, Labels: map[string]string{managedByLabel: managerName},
		Data: data,
	}
}

// DeepCopyObject implements runtime.Object.
func (s *secret) DeepCopyObject() runtime.Object {
	c := &secret{s.TypeMeta, *s.ObjectMeta.DeepCopy(), maps.Clone(s.Data), s.endpoint}
	for key, value := range c.Data {
		c.Data[key] = bytes.Clone(value)
	}
	return c
}

func (s *secret) managed() bool { return s.Labels[managedByLabel] == managerName }

// trim drops unused metadata and empties the values that are too long for a password.
func (s *secret) trim() {
	if s.endpoint == nil { // an informer can transform an object twice
		s.endpoint = s.readEndpoint()
	}
	s.ManagedFields, s.Annotations = nil, nil
	for key, value := range s.Data {
		if len(value) > maxPasswordSize {
			s.Data[key] = nil
		}
	}
}

// list is the response to a list request.
type list[T runtime.Object] struct {
	metav1.TypeMeta
	metav1.ListMeta `json:"metadata"`
	Items           []T `json:"items"`
}

// DeepCopyObject implements runtime.Object.
func (l *list[T]) DeepCopyObject() runtime.Object {
	c := &list[T]{TypeMeta: l.TypeMeta, ListMeta: *l.ListMeta.DeepCopy()}
	for _, item := range l.Items {
		c.Items = append(c.Items, item.DeepCopyObject().(T))
	}
	return c
}
