//go:build e2e

package kubernetes

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"kaasd/internal/credstore"
	"kaasd/test/harness"
)

const (
	deployDir = "../../../deploy"
	chart     = deployDir + "/helm/kaasd"

	credentialsSecret = "kaasd-credentials"
	scramAuth         = "authentication: {type: scram-sha-512}"
)

// release is the chart, installed as "kaasd" in a namespace of its own.
type release struct {
	*cluster
	t         testing.TB
	namespace string
	userAPI   string // group/version of the KafkaUser resources
	sync      *pod
}

// install runs helm install in a namespace that enforces the restricted Pod Security Standard.
func (c *cluster) install(t testing.TB, namespace string, flags ...string) *release {
	r := &release{cluster: c, t: t, namespace: namespace, userAPI: "kaasd.io/v1alpha1"}
	must(t, c.request(http.MethodPost, "/api/v1/namespaces", "metadata: {name: "+namespace+", labels: {pod-security.kubernetes.io/enforce: restricted}}", nil))
	must(t, c.request(http.MethodPost, r.path("v1", "serviceaccounts"), "metadata: {name: default}", nil))
	harness.Run(t, c.helm(t, append([]string{"install", "kaasd", chart, "--namespace", namespace}, flags...)...))
	return r
}

func (r *release) path(apiVersion, resource string) string {
	if apiVersion == "v1" {
		return "/api/v1/namespaces/" + r.namespace + "/" + resource
	}
	return "/apis/" + apiVersion + "/namespaces/" + r.namespace + "/" + resource
}

func (r *release) startSync() {
	r.sync = r.newPod("deployments/kaasd-sync")
	r.sync.start("kaasd-sync ready")
}

func (r *release) startBroker() *pod {
	p := r.newPod("statefulsets/kaasd")
	p.env = append(p.env, "KAASD_LOG_DISK_RESERVE=0")
	p.start("kaasd ready")
	return p
}

// applyUser creates or replaces a KafkaUser. spec holds YAML fields in flow style.
func (r *release) applyUser(name, spec string) {
	r.t.Helper()
	body := fmt.Sprintf("apiVersion: %s\nkind: KafkaUser\nmetadata: {name: %s, labels: {strimzi.io/cluster: main}}\nspec: {%s}", r.userAPI, name, spec)
	must(r.t, r.request(http.MethodPatch, r.path(r.userAPI, "kafkausers/"+name), body, nil))
}

func (r *release) delete(apiVersion, resource string) {
	r.t.Helper()
	must(r.t, r.request(http.MethodDelete, r.path(apiVersion, resource), "", nil))
}

// awaitCondition waits until the current generation of a user has a condition that
// starts with want, in the form "Type=Status Reason: message".
func (r *release) awaitCondition(name, want string) {
	r.t.Helper()
	type condition struct{ Type, Status, Reason, Message string }
	var user struct {
		Metadata struct{ Generation int }
		Status   struct {
			ObservedGeneration int
			Conditions         []condition
		}
	}
	err := r.sync.WaitUntil(func() bool {
		must(r.t, r.get(r.path(r.userAPI, "kafkausers/"+name), &user))
		return user.Status.ObservedGeneration == user.Metadata.Generation && slices.ContainsFunc(user.Status.Conditions, func(c condition) bool {
			return strings.HasPrefix(c.Type+"="+c.Status+" "+c.Reason+": "+c.Message, want)
		})
	})
	if err != nil {
		r.t.Fatalf("%s: got %+v, want %s: %v", name, user, want, err)
	}
}

type secret struct {
	Metadata struct{ ResourceVersion string }
	Data     map[string][]byte
}

func (r *release) secret(name string) (s secret) {
	r.t.Helper()
	must(r.t, r.get(r.path("v1", "secrets/"+name), &s))
	return s
}

func (r *release) applySecret(name string, data map[string][]byte) {
	r.t.Helper()
	body, err := json.Marshal(map[string]any{"apiVersion": "v1", "kind": "Secret", "metadata": map[string]string{"name": name}, "data": data})
	must(r.t, err)
	must(r.t, r.request(http.MethodPatch, r.path("v1", "secrets/"+name), string(body), nil))
}

func (r *release) configMap(name string) map[string]string {
	var configMap struct{ Data map[string]string }
	must(r.t, r.get(r.path("v1", "configmaps/"+name), &configMap))
	return configMap.Data
}

// credentials parses the Secret as the broker does.
func (r *release) credentials() *credstore.Snapshot {
	r.t.Helper()
	snapshot, _, err := credstore.Parse(r.secret(credentialsSecret).Data["credentials.json"])
	must(r.t, err)
	return snapshot
}
