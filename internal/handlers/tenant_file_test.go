package handlers_test

import (
	"context"
	"errors"
	"regexp"
	"strings"
	"testing"

	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant/stored"
	"kaasd/internal/tenant/tenantfile"
	"kaasd/internal/tenantplan"
)

func TestFileTenantsAreNotStoredOnAnOutdatedOrPartialCheck(t *testing.T) {
	r := NewTenantFixture(t)
	p := r.SessionOf("admin")
	WantStart(t, "create", AlterBroker(p, "", "@a.users=a,kim"), "0 ")
	entry, err := tenantfile.ParseTenant("a", map[string]string{"users": "a,kim,lee"})
	if err != nil {
		t.Fatal(err)
	}
	store := func(meanwhile func() error) error {
		updates := tenantfile.Updates{{Old: r.Metadata.Image().Tenants().Get("a"), Entry: entry}}
		return r.Configs.Tenants.StoreFile(t.Context(), "f", updates, func(context.Context, tenantplan.Request) (tenantplan.Plan, error) {
			return tenantplan.Plan{}, meanwhile()
		})
	}

	err = store(func() error {
		WantStart(t, "remove kim", AlterBroker(p, "", "@a.users=a"), "0 ")
		return nil
	})
	if !errors.Is(err, tenantfile.ErrOutdated) {
		t.Errorf("after a change: got %v, want %v", err, tenantfile.ErrOutdated)
	}
	if err := store(func() error { return context.DeadlineExceeded }); err == nil {
		t.Error("got no error, although a broker has not responded")
	}
	WantList(t, "users", r.Metadata.Image().Tenants().Get("a").Users, "a")
	if err := store(func() error { return nil }); err != nil {
		t.Fatal(err)
	}
	WantList(t, "users", r.Metadata.Image().Tenants().Get("a").Users, "a", "kim", "lee")
}

// Each line of a script is a step: an entry for the namespace a, a declared user, a command, or a check.
func TestTenantFileDecisions(t *testing.T) {
	for name, script := range map[string]string{
		"lists merge by item": `
			file restricted: [a.x, a.y], imports: [hr.pay]
			set @a.restricted=a.y,a.own @a.imports=hr.pay=hr.pay,own=hr.v2
			file restricted: [a.x, a.z], imports: [invoices]
			want restricted=a.z,a.own imports=invoices,own=hr.v2
			file imports: []
			want restricted=a.z,a.own imports=`,
		"an empty list frees only the file's items": `
			file restricted: [a.x], protected: [t]
			set @a.protected=t,own @a.access=acl
			file restricted: [], protected: [], produce: 1
			pending ^ $
			want restricted= protected=own access=acl produce=1
			restart restricted: [], protected: [], produce: 2
			want protected=own produce=2`,
		"an empty list frees nothing while its entry is pending": `
			user old Read literal invoices
			file restricted: [a.x]
			set @a.restricted=a.x,a.own
			file restricted: [], users: [a, a.*, old]
			pending ^diversion .*also reset restricted=a.x,a.own of a
			want restricted=a.x,a.own
			file restricted: []
			want restricted=a.own`,
		"a written admin is not restricted": `
			file produce: 1
			set @a.restricted=a.x
			file admins: [a.x]
			want admins=a.x`,
		"removals do not wait, and can be reverted": `
			user old Read literal invoices
			file users: [a, a.*, kim], admins: [a, kim], imports: [hr.pay, v=hr.v2], self_service: true
			file users: [a, a.x, old], admins: [a, a.x], imports: [v=hr.v3], restricted: [old], produce: 1, self_service: false
			pending ^diversion .*still outside the namespace: user old.*hr.v3 instead of hr.v2
			want users=a,a.x admins=a imports=v=hr.v2 restricted= produce= self_service=
			set @a.users=a,a.x,guest
			want users=a,a.x,guest
			file users: [a, a.x, old], restricted: [a.x], access: acl, protected: [t]
			want restricted=a.x access=acl protected=t
			file users: [a, a.*, kim], admins: [a, kim], imports: [hr.pay, v=hr.v2]
			want users=a,a.*,kim admins=a,kim imports=hr.pay,v=hr.v2 access=`,
		"the last member leaves although the next is diverted": `
			user old Read literal invoices
			file users: [kim]
			file users: [old]
			want users=old`,
		"a default does not join in place of the last member": `
			user a Read literal invoices
			file users: [kim]
			file produce: 1
			want users=kim`,
		"a member moves out of the tenant that its rule names": `
			file users: [a]
			set @hr.access=acl
			user hr.x Read prefix hr.
			entries name: hr, users: [hr] | name: a, namespace: true, users: [a, hr.x]
			want users=a,hr.x`,
		"a team's list keeps no member": `
			file users: [a, kim]
			set @a.imports=own=hr.pay
			file users: [a], imports: [pay=hr.pay]
			pending ^rejected .*imported twice
			want users=a imports=own=hr.pay`,
		"a diverted producer stays outside, and keeps no member in": `
			file users: [a, kim]
			user new All literal *
			public hr.pay
			file users: [a, new]
			pending ^diversion .*user new can reach the data of tenant hr;
			want users=a
			user new All prefix a.
			want users=a,new`,
		"a producer with a wide rule is removed": `
			file users: [a, kim]
			topic a.t
			user kim All literal *
			restart users: [a], produce: 1
			want users=a produce=1`,
		"a diverted producer does not move, not even halfway": `
			file users: [a, kim, lee]
			topic a.t
			user kim All literal *
			entries name: hr, users: [hr, hr.*, kim] | name: a, namespace: true, users: [a]
			pending ^diversion
			want users=a,kim`,
		"a takeover keeps no member in": `
			file users: [a, kim]
			login old
			file users: [a, old]
			pending ^takeover
			want users=a`,
		"another prefix keeps no member in, and lets none in": `
			file users: [a, kim]
			file users: [a], prefix: b.
			pending ^names
			want users=a
			file users: [lee], prefix: b.
			want users=a`,
		"a first entry with another prefix changes nothing": `
			set @a.users=kim,lee @a.prefix=b.
			file users: [kim]
			want users=kim,lee`,
		"a stored credential holds up no other key": `
			file users: [a, kim], admins: [a, kim], imports: [hr.pay]
			login kim
			file users: [a], imports: [], access: acl
			pending ^rejected
			want users=a,kim admins=a imports= access=acl`,
		"a writer is diverted later": `
			user a.export Write prefix inv
			property auto.create.topics.enable=false
			restart produce: 1
			pending ^diversion .*a\.invoices instead of invoices`,
		"new logins may come first": `
			public invoices
			user a Describe literal invoices
			user a.all Read literal *
			user a.pay Read literal hr.pay
			file imports: [pay=hr.pay]
			want users=a,a.*`,
		"defaults replace no members": `
			set @a.users=kim,lee @a.admins=kim,lee @a.prefix=a. @a.namespace=true
			file restricted: [a.x]
			pending ^overwrite .*write users: \[kim,lee\].*write admins: \[kim,lee\]
			want users=kim,lee admins=kim,lee restricted=
			file users: [a, kim]
			pending ^overwrite .*write admins: \[kim\]
			want users=kim admins=kim
			file users: [a, kim], admins: [a]
			want users=a,kim admins=a`,
		"empty admins apply once": `
			set @a.users=kim @a.admins=kim @a.prefix=a. @a.namespace=true
			restart users: [kim], admins: []
			want admins=
			set @a.admins=kim
			restart users: [kim], admins: [], produce: 1
			file users: [kim]
			want admins=kim
			restart users: [kim], admins: []
			want admins=`,
		"empty admins apply once while the entry is pending": `
			file users: [kim], imports: [v=hr.pay]
			file users: [kim], imports: [v=hr.v2]
			set @a.admins=kim
			restart users: [kim], imports: [v=hr.v2], admins: []
			want admins=
			set @a.admins=kim
			want admins=kim`,
	} {
		t.Run(name, func(t *testing.T) {
			b := startFileBroker(t, "invoices hr.pay hr.v2", "name: hr")
			b.rules = map[string]string{}
			for line := range strings.Lines(strings.TrimSpace(script)) {
				b.step(t, strings.TrimSpace(line))
				b.apply()
				b.apply() // a stored change starts another round
			}
		})
	}
}

func (b *fileBroker) step(t *testing.T, line string) {
	switch verb, rest, _ := strings.Cut(line, " "); verb {
	case "file", "restart":
		b.write("name: hr", "name: a, namespace: true, "+rest)
		if verb == "restart" {
			b.restart()
		}
	case "entries":
		b.write(strings.Split(rest, " | ")...)
	case "user":
		user, rule, _ := strings.Cut(rest, " ")
		b.rules[user] = rule
		b.declareUsers(b.rules)
	case "property":
		key, value, _ := strings.Cut(rest, "=")
		b.properties = map[string]string{key: value}
	case "topic":
		b.creators[rest] = "admin"
		b.restoreTopics()
	case "login":
		AlterScram(b.SessionOf("admin"), ScramOps(rest+":1"))
	case "public":
		CreateACLs(b.SessionOf("admin"), Rule("User:*", kafka.OpRead, kafka.ResourceTopic, rest))
	case "set":
		WantStart(t, line, AlterBroker(b.SessionOf("admin"), "", rest), "0 ")
	case "want":
		for pair := range strings.FieldsSeq(rest) {
			if key, want, _ := strings.Cut(pair, "="); b.value("a", key) != want {
				t.Fatalf("got %s=%s, %s; %v", key, b.value("a", key), line, b.pending("a"))
			}
		}
	case "pending":
		if p := b.pending("a"); !regexp.MustCompile(rest).MatchString(string(p.Cause) + " " + p.Reason) {
			t.Fatalf("got %s: %v, want %s", p.Cause, p, rest)
		}
	default:
		t.Fatalf("unknown step %s", line)
	}
}

func TestIncompletePlanLetsNobodyJoinANamespace(t *testing.T) {
	incomplete := func(context.Context, tenantplan.Request) (tenantplan.Plan, error) {
		return tenantplan.Plan{Effects: []tenantplan.Effect{{Kind: tenantplan.Incomplete}}}, nil
	}
	for users, wantObstacle := range map[string]bool{"a,a.x": false, "a,kim": true} {
		b := startFileBroker(t, "", "name: a, namespace: true")
		old := b.Tenants().Get("a")
		keys := old.Declared()
		keys[stored.KeyUsers] = users
		entry, err := stored.Parse("a", keys)
		b.must(err)
		err = b.Configs.Tenants.StoreFile(t.Context(), "f", tenantfile.Updates{{Old: old, Entry: entry}}, incomplete)
		if (err != nil) != wantObstacle {
			t.Errorf("%s: got %v, want an obstacle: %t", users, err, wantObstacle)
		}
	}
}
