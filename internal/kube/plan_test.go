package kube

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"kaasd/internal/credstore"
	"kaasd/internal/input/clientfile"
)

const (
	tlsSpec       = `{"authentication":{"type":"tls"}}`
	generatedSpec = `{"authentication":{"type":"scram-sha-512"}}`
	namedSpec     = `{"authentication":{"type":"scram-sha-256","password":{"valueFrom":{"secretKeyRef":{"name":"passwords","key":"key"}}}}}`
)

// fixture is a planner with the objects that it sees.
type fixture struct {
	t       *testing.T
	planner planner
	users   map[string]*kafkaUser
	secrets map[string]*secret
	file    file
}

func newFixture(t *testing.T) *fixture {
	c := &fixture{t: t, planner: planner{credentialsSecret: "credentials", maxSize: maxFileSize}, users: map[string]*kafkaUser{}, secrets: map[string]*secret{}}
	c.setPassword("first")
	return c
}

func (c *fixture) setPassword(password string) {
	c.secrets["passwords"] = &secret{Data: map[string][]byte{"key": []byte(password)}}
	c.secrets["passwords"].trim()
}

func (c *fixture) apply(name, spec string) *kafkaUser {
	u := &kafkaUser{Name: name, UID: types.UID(name), Generation: 1, Spec: []byte(spec)}
	u.prepare()
	c.users[name] = u
	return u
}

// plan runs the planner and checks that Kubernetes and the broker accept the file.
func (c *fixture) plan() *plan {
	c.t.Helper()
	p := c.planner.plan(slices.Collect(maps.Values(c.users)), c.secrets, c.file)
	text := p.file.encode()
	if _, _, err := credstore.Parse(text); err != nil || len(text) > c.planner.maxSize {
		c.t.Fatalf("got a file of %d bytes, error %v:\n%s", len(text), err, text)
	}
	c.file, _ = decodeFile(text)
	return p
}

// reasons plans and returns the reason of each Ready condition.
func (c *fixture) reasons() map[string]string {
	reasons := map[string]string{}
	for _, o := range c.plan().outcomes {
		reasons[o.user.Name] = "pending"
		if o.entry != nil || o.problem != nil {
			reasons[o.user.Name] = o.readyCondition().Reason
		}
	}
	return reasons
}

func TestSaltChangesOnlyWithThePassword(t *testing.T) {
	c := newFixture(t)
	u := c.apply("alice", namedSpec)
	salt := func() []byte { return c.plan().file["alice"].Scram.Salt }
	first := salt()
	c.planner.keys = nil // a restart
	u.spec.quotas.Produce = 1
	if !bytes.Equal(salt(), first) {
		t.Error("a restart and a new quota changed the salt")
	}
	if c.setPassword(""); !bytes.Equal(salt(), first) {
		t.Error("an empty password replaced the keys")
	}
	if c.setPassword("second"); bytes.Equal(salt(), first) {
		t.Error("a new password kept the salt")
	}
}

func TestPasswordSources(t *testing.T) {
	c := newFixture(t)
	for _, name := range []string{"owned", "recreated", "restored", "unrelated"} {
		c.secrets[name] = newPasswordSecret(name, "kaasd.io/v1alpha1", c.apply(name, generatedSpec), clientfile.Login{})
	}
	c.users["recreated"].UID = "new"
	c.secrets["restored"].OwnerReferences = nil
	c.secrets["unrelated"].ObjectMeta = metav1.ObjectMeta{}
	c.apply("new", generatedSpec)
	c.apply("credentials", generatedSpec)
	c.apply("oversized", namedSpec)
	c.setPassword(string(make([]byte, maxPasswordSize+1)))
	c.apply("missing", namedSpec).spec.password.name = "absent"
	c.apply("terminating", generatedSpec).DeletionTimestamp = &metav1.Time{}
	want := map[string]string{
		"owned": reasonApplied, "restored": reasonApplied, "new": "pending",
		"recreated": reasonSecretConflict, "unrelated": reasonSecretConflict, "credentials": reasonSecretConflict,
		"oversized": reasonPasswordUnavailable, "missing": reasonPasswordUnavailable,
	}
	if diff := cmp.Diff(want, c.reasons()); diff != "" {
		t.Errorf("reasons (-want +got):\n%s", diff)
	}
}

func TestRestartAppliesChangedUsersFirst(t *testing.T) {
	c := newFixture(t)
	for i := range maxDerivations + 1 {
		c.apply(fmt.Sprint("user-", i), namedSpec).status.ObservedGeneration = 1
	}
	if first, second := c.plan(), c.plan(); !first.incomplete || second.incomplete {
		t.Fatalf("incomplete = %t, %t, want true, false", first.incomplete, second.incomplete)
	}
	c.planner.keys = nil
	c.apply("zoe", namedSpec)
	if got, want := len(c.plan().file), len(c.users); got != want {
		t.Errorf("the first plan after a restart has %d users, want %d", got, want)
	}
}

// Under random edits near the size limit, an entry changes only to what its own valid
// resource asks for, and disappears only with that resource.
func TestUsersAreIndependent(t *testing.T) {
	c, random := newFixture(t), rand.New(rand.NewPCG(1, 2))
	c.planner.maxSize = 500
	specs := []string{tlsSpec, `{}`, `{"quotas":{"producerByteRate":1,"consumerByteRate":2}}`, `{"quotas":1}`}
	seen := map[string]bool{}
	for step := range 500 {
		name := fmt.Sprint("user-", random.IntN(12))
		if c.apply(name, specs[random.IntN(len(specs))]); random.IntN(5) == 0 {
			delete(c.users, name)
		}
		before, want := c.file, file{}
		for name, reason := range c.reasons() {
			seen[reason] = true
			if spec := c.users[name].spec; reason == reasonApplied {
				want[name] = &entry{Username: name, AuthType: spec.authType, Quotas: spec.quotas, TLSCN: map[string]string{"tls": name}[spec.authType]}
			} else if before[name] != nil {
				want[name] = before[name]
			}
		}
		if diff := cmp.Diff(string(want.encode()), string(c.file.encode())); diff != "" {
			t.Fatalf("step %d (-want +got):\n%s", step, diff)
		}
	}
	if !seen[reasonApplied] || !seen[reasonInvalidSpec] || !seen[reasonSecretTooLarge] {
		t.Errorf("the edits reached only %v", seen)
	}
}

func TestStatusChangesOnlyWithTheOutcome(t *testing.T) {
	c := newFixture(t)
	u := c.apply("alice", namedSpec)
	u.status = c.plan().outcomes[0].status(time.Unix(0, 0))
	if later := c.plan().outcomes[0].status(time.Unix(60, 0)); !later.equal(u.status) {
		t.Errorf("got %v, want %v", later, u.status)
	}
	clear(c.secrets)
	want := []condition{{"Ready", "False", reasonPasswordUnavailable,
		`Secret "passwords" does not exist; the previous credentials and quotas stay active`, "1970-01-01T00:02:00Z"}}
	if diff := cmp.Diff(want, c.plan().outcomes[0].status(time.Unix(120, 0)).Conditions); diff != "" {
		t.Errorf("conditions (-want +got):\n%s", diff)
	}
}
