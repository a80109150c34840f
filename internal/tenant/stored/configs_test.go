package stored

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
)

// values parses "shop.users=a;shop.prefix". A key without a value is deleted, and "broker."
// stands for the total.
func values(text string) map[string]*string {
	all := map[string]*string{}
	for entry := range strings.SplitSeq(text, ";") {
		key, value, set := strings.Cut(entry, "=")
		name := TenantPrefix + key
		if strings.HasPrefix(key, "broker.") {
			name = ConfigPrefix + key
		}
		all[name] = nil
		if set {
			all[name] = &value
		}
	}
	return all
}

func mustEdit(t *testing.T, s *Set, text string) Edit {
	t.Helper()
	e, err := s.Edit(values(text))
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return e
}

func shopSet(t *testing.T) *Set {
	return mustEdit(t, NewSet([]string{"root", "shop.root"}), "shop.users=shop,shop.*;shop.admins=shop;shop.prefix=shop.").Next
}

func TestLimitsHaveThePolicysUnits(t *testing.T) {
	s := mustEdit(t, nil, "a.users= [ a , b, a ] ;a.produce=20MiB;a.fetch=1000;a.burst=10s;a.request=50%;a.weight=3;a.mode=observe;"+
		"a.max_storage=2GiB;a.max_partitions=4;a.max_groups=5;a.max_transactional_ids=6;a.max_connections=7").Next
	want := tenant.Limits{Request: 50, Weight: 3,
		Rates: tenant.Rates{Produce: 20 << 20, Fetch: 1000, Burst: 10 * time.Second, Observe: true}}
	want.Max[tenant.Storage] = 2 << 30
	want.Max[tenant.Partitions] = 4
	want.Max[tenant.Groups] = 5
	want.Max[tenant.TransactionalIDs] = 6
	want.Max[tenant.Connections] = 7
	if diff := cmp.Diff(want, s.Get("a").Limits); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if got, _ := s.Config("kaasd.tenant.a.users"); got.Value != "a,b" {
		t.Errorf("got the users %q, want a,b", got.Value)
	}
}

func TestInvalidEditsNameTheKeyAndTheCause(t *testing.T) {
	s := shopSet(t)
	for text, want := range map[string]string{
		"Bank.users=b":           "kaasd.tenant.Bank.users: the tenant name",
		"a.b.users=b":            "kaasd.tenant.a.b.users: the tenant name",
		"users=b":                "kaasd.tenant.users: unknown config",
		"bank.produce=1MiB":      "kaasd.tenant.bank.users: a tenant needs users",
		"shop.users":             "kaasd.tenant.shop.users: a tenant needs users",
		"shop.prodcue=1MiB":      "kaasd.tenant.shop.prodcue: unknown key",
		"shop.prodcue":           "kaasd.tenant.shop.prodcue: unknown key",
		"shop.status={}":         "kaasd.tenant.shop.status: the status is read-only",
		"shop.produce=fast":      `kaasd.tenant.shop.produce: invalid value "fast"`,
		"shop.produce=":          `kaasd.tenant.shop.produce: invalid value ""`,
		"shop.max_groups=-1":     "kaasd.tenant.shop.max_groups: invalid value",
		"shop.access=all":        "kaasd.tenant.shop.access: expected full or acl",
		"shop.admins=bob":        `kaasd.tenant.shop.admins: "bob" is not a member`,
		"shop.admins=shop.*":     "name each admin in full",
		"shop.prefix":            "kaasd.tenant.shop.admins: a tenant with admins needs a prefix",
		"shop.prefix=shop.*":     `without "*"`,
		"shop.prefix=a b":        "must have 1 to 128 letters",
		"shop.prefix=_":          "could match the internal topic",
		"shop.prefix=..consumer": "could match the internal topic",
		"bank.users=User:b":      `without "User:"`,
		"bank.users=b*k":         "only at the end",
		"bank.users=b\u200b":     "invisible character",
		"bank.users=CN=b,O=x":    "ssl.principal.mapping.rules",
		"bank.users=" + strings.Repeat("b", 9000): "the maximum is 8192",
		"bank.users=shop.app":                     `kaasd.tenant.bank.users: "shop.app" overlaps "shop.*" of tenant "shop"`,
		"bank.users=s*":                           `kaasd.tenant.bank.users: "s*" overlaps`,
		"bank.users=b;bank.prefix=shop_x":         `kaasd.tenant.bank.prefix: "shop_x" overlaps`,
		"bank.users=b;bank.prefix=sh":             `kaasd.tenant.bank.prefix: "sh" overlaps`,
		"a.users=x;b.users=x":                     "a user can belong to only one tenant",
		"bank.users=root":                         `kaasd.tenant.bank.users: "root" is in super.users`,
		"shop.admins=shop.root":                   `kaasd.tenant.shop.admins: "shop.root" is in super.users`,
		"broker.burst=1s":                         "kaasd.broker.burst: unknown key",
		"broker.produce=0":                        "kaasd.broker.produce: invalid value",
		"shop.produce=1MiB;broker.mode=ignore":    "kaasd.broker.mode: invalid value",
	} {
		_, err := s.Edit(values(text))
		if kafka.CodeOf(err) != kafka.InvalidConfig || !strings.Contains(kafka.MessageOf(err), want) {
			t.Errorf("%.50s: got %v, want INVALID_CONFIG with %q", text, err, want)
		}
	}
}

func TestEditReportsOnlyWhatChanges(t *testing.T) {
	s := shopSet(t)
	if e := mustEdit(t, s, "shop.users=[shop, shop.*];shop.fetch;bank.users;broker.fetch"); !e.IsEmpty() {
		t.Errorf("got the changes %v, want none", e.Changes)
	}
	moved := mustEdit(t, s, "shop.users=shop;bank.users=shop.*").Next
	if got := moved.OfUser("shop.app").Name; got != "bank" {
		t.Errorf("the moved user is in %s, want bank", got)
	}
	if got := moved.OfUser("shop.root"); got != nil {
		t.Errorf("a super user is in %s", got.Name)
	}
	if deleted := mustEdit(t, s, "shop.users;shop.admins;shop.prefix"); len(deleted.Next.All()) != 0 || len(s.All()) != 1 {
		t.Errorf("got %d tenants after the deletion and %d before, want 0 and 1", len(deleted.Next.All()), len(s.All()))
	}
}

func TestTenantsAreLimited(t *testing.T) {
	var all []string
	for i := range MaxTenants {
		all = append(all, fmt.Sprintf("t%d.users=u%d", i, i))
	}
	s := mustEdit(t, nil, strings.Join(all, ";")).Next
	if _, err := s.Edit(values("more.users=more")); !strings.Contains(kafka.MessageOf(err), "the maximum is 1000") {
		t.Errorf("got %v, want the limit", err)
	}
	mustEdit(t, s, "more.users=more;t1.users")
}

// The lookups must agree with a scan after any series of edits, and find at most one tenant.
func TestRandomEditsKeepOwnersUnique(t *testing.T) {
	words := strings.Fields("a a. a_ a.b a.b. ab b b.a ba c")
	accepted := 0
	for seed := range uint64(50) {
		r := rand.New(rand.NewPCG(seed, 0))
		word := func() string { return words[r.IntN(len(words))] }
		user := func() string { return word() + []string{"", "*"}[r.IntN(2)] }
		change := func() string {
			name := fmt.Sprint("t", r.IntN(4))
			if r.IntN(4) == 0 {
				return fmt.Sprintf("%s.users;%[1]s.prefix", name)
			}
			return fmt.Sprintf("%s.users=%s,%s;%[1]s.prefix=%[4]s", name, user(), user(), word())
		}
		var s *Set
		for range 100 {
			e, err := s.Edit(values(change() + ";" + change()))
			if err != nil {
				continue
			}
			s = e.Next
			accepted++
			for _, name := range append(words, "a.bc", "a_c", "cc", "d") {
				expectOwner(t, seed, s, name, s.OfUser(name), (*Tenant).HasUser)
				expectOwner(t, seed, s, name, s.OfName(name), (*Tenant).Owns)
			}
		}
	}
	if accepted < 500 {
		t.Errorf("only %d edits were accepted", accepted)
	}
}

func expectOwner(t *testing.T, seed uint64, s *Set, name string, got *Tenant, matches func(*Tenant, string) bool) {
	t.Helper()
	want := slices.DeleteFunc(slices.Clone(s.All()), func(other *Tenant) bool { return !matches(other, name) })
	if len(want) > 1 || append(want, nil)[0] != got {
		t.Fatalf("seed %d: got %v for %q, but %v match", seed, got, name, want)
	}
}

// What is accepted must survive the metadata log, which parses the normalized values again.
func FuzzEdit(f *testing.F) {
	f.Add("a.users=[a,a.*];a.admins=a;a.prefix=a.;a.produce=20MiB;broker.fetch=1GiB")
	f.Add("a.users=[[a]];a.burst=1m;a.request=5%;a.access=acl;a.namespace=False")
	f.Add("a.users=a;a.prefix=a.;a.namespace=true;a.imports=[t = b.t,b.u]")
	f.Add("a.users=a.*;a.prefix=a.;a.restricted=[a.r*,a.b];a.protected=t,*;a.self_service=TRUE")
	f.Fuzz(func(t *testing.T, text string) {
		e, err := NewSet(nil).Edit(values(text))
		if err != nil {
			if kafka.CodeOf(err) != kafka.InvalidConfig {
				t.Fatalf("got %v, want INVALID_CONFIG", err)
			}
			return
		}
		all := map[string]*string{}
		for c := range e.Next.Configs() {
			all[c.Name] = &c.Value
		}
		again, err := NewSet(nil).Edit(all)
		if err != nil || !slices.EqualFunc(e.Next.All(), again.Next.All(), func(a, b *Tenant) bool {
			return ChangedAccess(a, b) == "" && a.Limits == b.Limits && cmp.Equal(a.Configs, b.Configs)
		}) {
			t.Fatalf("parsing the stored values gives other tenants, or the error %v", err)
		}
	})
}
