package kube

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"kaasd/internal/credstore"
)

const (
	readOrders = `[{"operations":["Read"],"resource":{"name":"orders","type":"topic"}}]`
	simple     = `{"type":"simple","acls":` + readOrders + `}`
)

// restricted returns the spec of a SCRAM user with a quota.
func restricted(authorization string, rate int) string {
	return fmt.Sprintf(`{"authorization":%s,"quotas":{"producerByteRate":%d},%s`, authorization, rate, namedSpec[1:])
}

func TestACLsFollowTheResource(t *testing.T) {
	c := newFixture(t)
	c.planner.authorizer = true
	for _, step := range []struct{ authorization, reason, acls, header string }{
		{simple, reasonApplied, readOrders, `{"version":2,`},
		{`{"type":"simple","acls":[{}]}`, reasonInvalidSpec, readOrders, `{"version":2,`},
		{`null`, reasonApplied, "", `{"version":1,`},
	} {
		c.apply("alice", restricted(step.authorization, 1))
		reason := c.reasons()["alice"]
		if text := string(c.file.encode()); reason != step.reason || string(c.file["alice"].ACLs) != step.acls || !strings.HasPrefix(text, step.header) {
			t.Errorf("got %s and %s, want %+v", reason, text, step)
		}
	}
}

func TestUnenforcedACLsGrantNoLoginAndRevokeNone(t *testing.T) {
	large := `{"type":"simple","acls":` + strings.Replace(readOrders, "orders", strings.Repeat("x", 2000), 1) + `}`
	for _, test := range []struct {
		authorizer            bool
		authorization, reason string
		message               string
	}{
		{false, simple, reasonACLsNotEnforced, "authorizer.class.name=acl"},
		{false, `{"type":"simple"}`, reasonACLsNotEnforced, "no authorizer"},
		{true, `{"type":"opa"}`, reasonInvalidSpec, `spec.authorization.type "opa" is not supported (use simple)`},
		{true, `"simple"`, reasonInvalidSpec, "spec.authorization must be an object"},
		{true, `{"type":"simple","acl":[]}`, reasonInvalidSpec, "spec.authorization.acl is not a known field"},
		{true, `{"type":"simple","acls":[{"operation":"All"}]}`, reasonInvalidSpec, "spec.authorization.acls[0].resource is missing"},
		{true, large, reasonSecretTooLarge, "1 MiB"},
	} {
		c := newFixture(t)
		c.planner.authorizer, c.planner.maxSize = test.authorizer, 2000
		c.apply("synced", namedSpec)
		c.apply("external", `{}`)
		salt := c.plan().file["synced"].Scram.Salt
		c.setPassword("second")
		for _, name := range []string{"synced", "external", "new"} {
			c.apply(name, restricted(test.authorization, 7))
		}
		for _, o := range c.plan().outcomes {
			if got := o.readyCondition(); got.Status != "False" || got.Reason != test.reason || !strings.Contains(got.Message, test.message) {
				t.Errorf("%s with %.50s: got %+v, want %s with %q", o.user.Name, test.authorization, got, test.reason, test.message)
			}
		}
		synced := c.file["synced"]
		if credstore.ACLsNeedAuthorizer(synced.ACLs) {
			t.Errorf("%.50s: got the ACLs %s, for which a broker without an authorizer would reject the file", test.authorization, synced.ACLs)
		}
		if c.file["new"] != nil || c.file["external"].Scram != nil || synced.Quotas.Produce != 7 || bytes.Equal(synced.Scram.Salt, salt) {
			t.Errorf("%.50s: want a login only for the synced user, with its new password and quota, got %s", test.authorization, c.file.encode())
		}
	}
}

func TestUnenforcedACLsGetNoGeneratedPassword(t *testing.T) {
	c := newFixture(t)
	c.apply("alice", `{"authorization":`+simple+`,`+generatedSpec[1:])
	if o := c.plan().outcomes[0]; o.generate || o.secret != "" {
		t.Errorf("got the Secret %q", o.secret)
	}
}
