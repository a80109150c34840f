package credstore

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/input/watch"
	"kaasd/internal/kafka"
)

func (fx *fixture) auditLines() (lines []string) {
	for _, e := range fx.logs.TakeAll() {
		if fields := e.ContextMap(); e.LoggerName == "audit" && fields["file"] == fx.path {
			delete(fields, "file")
			lines = append(lines, fmt.Sprint(e.Message, " ", fields))
		}
	}
	return lines
}

func TestReloadAuditsEachChange(t *testing.T) {
	const users = `{"version": 1, "users": [
	  {"username": "alice", "authType": "plain", "plainPassword": %q},
	  {"username": "bob", "authType": "plain", "plainPassword": "x", "quotas": {"producerMaxByteRatePerBroker": %d}},
	  {"username": "same", "authType": "plain", "plainPassword": "x"},
	  {"username": %q, "authType": "tls", "tlsCN": "c"}]}`
	path := file(t)
	write(t, path, fmt.Sprintf(users, "old-secret", 100, "carol"))
	fx := open(t, path)
	if got := fx.auditLines(); got != nil {
		t.Errorf("at startup: got %q, want no lines", got)
	}
	write(t, path, fmt.Sprintf(users, "new-secret", 200, "dave"))
	fx.store.Reload(watch.TriggerSignal)
	if diff := cmp.Diff([]string{
		"credential changed map[auth_type:plain fields:[plainPassword] user:alice]",
		"base quota changed map[entity:user bob new:map[producer_byte_rate:200] old:map[producer_byte_rate:100]]",
		"user removed map[auth_type:tls quotas:map[] user:carol]",
		"user added map[auth_type:tls quotas:map[] user:dave]",
	}, fx.auditLines()); diff != "" {
		t.Error(diff)
	}
}

func TestAuditOfOneReloadIsBounded(t *testing.T) {
	path, users := file(t), []string{"a"}
	write(t, path, names(users...))
	fx := open(t, path)
	for i := range watch.MaxAuditLines + 7 {
		users = append(users, fmt.Sprint("u", i))
	}
	write(t, path, names(users...))
	fx.store.Reload(watch.TriggerSignal)
	lines := fx.auditLines()
	const want = "further changes are not listed map[changes:207 suppressed:7]"
	if last := lines[len(lines)-1]; len(lines) != watch.MaxAuditLines+1 || last != want {
		t.Errorf("got %d lines ending in %q, want %d and %q", len(lines), last, watch.MaxAuditLines+1, want)
	}
}

func TestAuditListsChangedACLs(t *testing.T) {
	fx := open(t, file(t))
	withACLs := func(topics ...string) *Snapshot {
		u := &User{Username: "a"}
		for _, topic := range topics {
			u.ACLs = append(u.ACLs, kafka.ACL{Name: topic})
		}
		return &Snapshot{Users: map[string]*User{"a": u}, listed: []*User{u}}
	}
	auditChanges(watch.NewAudit(fx.store.audit, fx.path), withACLs("kept", "old"), withACLs("new", "kept"), nil)
	want := []string{fmt.Sprintf("ACL removed map[acl:%s]", kafka.ACL{Name: "old"}), fmt.Sprintf("ACL added map[acl:%s]", kafka.ACL{Name: "new"})}
	if diff := cmp.Diff(want, fx.auditLines()); diff != "" {
		t.Error(diff)
	}
}
