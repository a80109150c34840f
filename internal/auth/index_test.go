package auth

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"kaasd/internal/kafka"
)

// The index grows past several chunks and shrinks to nothing. Earlier versions stay as they were.
func TestChangedIndexMatchesItsACLs(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var pool []kafka.ACL
	for i := range 1500 {
		user := []string{"alice", "*", fmt.Sprint("user", i)}[r.IntN(3)]
		a := acl(t, fmt.Sprintf("allow User:%s READ t%d%s", user, r.IntN(2000), []string{"", "*"}[r.IntN(2)]))
		a.Type = []kafka.ResourceType{kafka.ResourceTopic, kafka.ResourceGroup, kafka.ResourceUser}[r.IntN(3)]
		pool = append(pool, a)
	}
	var x *Index
	model := map[kafka.ACL]bool{}
	versions := map[*Index][]kafka.ACL{}
	for _, adding := range []bool{true, false} {
		for step, i := range r.Perm(len(pool)) {
			if a := pool[i]; adding {
				x, model[a] = x.With(a).With(a), true
			} else {
				x = x.Without(a).Without(a)
				delete(model, a)
			}
			if step%200 == 0 || len(model) == 0 {
				versions[x] = slices.SortedFunc(maps.Keys(model), kafka.ACL.Compare)
			}
		}
	}
	for version, want := range versions {
		checkIndex(t, version, want)
		checkIndex(t, NewIndex(slices.Concat(want, want)), want)
	}
	if len(x.all)+len(x.principals)+len(x.anyUser) > 0 {
		t.Errorf("an index without ACLs still holds %+v", x)
	}
}

func checkIndex(t *testing.T, x *Index, want []kafka.ACL) {
	t.Helper()
	check := func(what string, got []kafka.ACL, keep func(kafka.ACL) bool) {
		t.Helper()
		kept := slices.DeleteFunc(slices.Clone(want), func(a kafka.ACL) bool { return !keep(a) })
		if !slices.Equal(got, kept) {
			t.Fatalf("%s: got %d ACLs, want %d in order", what, len(got), len(kept))
		}
	}
	check("All", slices.Collect(x.All()), func(kafka.ACL) bool { return true })
	check("Has", want, x.Has)
	check("OfPrincipal", slices.Collect(x.OfPrincipal(alice.Principal)), func(a kafka.ACL) bool { return a.Principal == "User:alice" })
	check("Within", slices.Collect(x.Within("t1")), func(a kafka.ACL) bool {
		return a.Type != kafka.ResourceUser && strings.HasPrefix(a.Name, "t1")
	})
	s, err := NewStandard("", true, func() Metadata { return &testMetadata{acls: x} })
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < 4000; i += 37 {
		topic := fmt.Sprint("t", i)
		if got := s.Authorize(alice, kafka.OpRead, kafka.TopicResource(topic)); got != referenceAuthorize(want, true, kafka.OpRead, topic) {
			t.Fatalf("%s with %d ACLs: got %t", topic, len(want), got)
		}
	}
}

// aclsOfUsers returns ten ACLs for each user.
func TestCandidatesIncludeAllMatches(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	names, users := []string{"*", "a", "ab", "abc", "abd", "b", "*a"}, []string{"User:*", "User:alice", "User:bob", "Group:bob"}
	types := []kafka.ResourceType{kafka.ResourceAny, kafka.ResourceTopic, kafka.ResourceGroup, kafka.ResourceUser}
	var x *Index
	for range 300 {
		a := acl(t, "allow User:alice READ t")
		a.Type, a.Name, a.Principal = types[1+r.IntN(3)], names[r.IntN(len(names))], users[r.IntN(len(users))]
		a.Pattern = []kafka.PatternType{kafka.PatternLiteral, kafka.PatternPrefixed}[r.IntN(2)]
		x = x.With(a)
		f := kafka.ACLFilter{
			Type: types[r.IntN(4)], Pattern: kafka.PatternAny + kafka.PatternType(r.IntN(4)), Operation: kafka.OpAny, Permission: kafka.PermissionAny,
			Name: []*string{nil, new(""), &a.Name, new("abcd")}[r.IntN(4)], Principal: []*string{nil, &a.Principal}[r.IntN(2)],
		}
		candidates := slices.Collect(x.Candidates(f))
		for stored := range x.All() {
			if f.Matches(stored) && !slices.Contains(candidates, stored) {
				t.Fatalf("%+v lacks %s", f, stored)
			}
		}
	}
}

func TestCandidatesSkipOtherNamesAndPrincipals(t *testing.T) {
	a := acl(t, "allow User:nobody READ unique")
	x := NewIndex(aclsOfUsers(t, 100)).With(a)
	for _, f := range []kafka.ACLFilter{{Type: kafka.ResourceAny, Name: &a.Name}, {Type: kafka.ResourceAny, Principal: &a.Principal}} {
		if got := slices.Collect(x.Candidates(f)); len(got) != 1 {
			t.Errorf("got %d candidates, want 1", len(got))
		}
	}
}

func aclsOfUsers(t testing.TB, users int) []kafka.ACL {
	var acls []kafka.ACL
	for i := range users * 10 {
		acls = append(acls, acl(t, fmt.Sprintf("allow User:user%d READ topic-%d", i/10, i)))
	}
	return acls
}

func TestAuthorizingDoesNotAllocate(t *testing.T) {
	s := standard(t, "", true, append(aclsOfUsers(t, 100), acl(t, "allow User:alice WRITE team-*"), acl(t, "deny User:* ALL secret"))...)
	allocs := testing.AllocsPerRun(10, func() {
		s.Authorize(alice, kafka.OpWrite, kafka.TopicResource("team-a"))
		s.Authorize(alice, kafka.OpWrite, kafka.TopicResource("other"))
		s.AuthorizeByType(alice, kafka.OpWrite, kafka.ResourceTopic)
	})
	if allocs != 0 {
		t.Errorf("got %v allocations, want 0", allocs)
	}
}

// BenchmarkAuthorizeByType is the check of each InitProducerId without a transactional ID.
func BenchmarkAuthorizeByType(b *testing.B) {
	for _, users := range []int{100, 1000} {
		s := standard(b, "", false, append(aclsOfUsers(b, users), acl(b, "allow User:alice WRITE team-*"))...)
		b.Run(fmt.Sprint("users=", users), func(b *testing.B) {
			for b.Loop() {
				if !s.AuthorizeByType(alice, kafka.OpWrite, kafka.ResourceTopic) {
					b.Fatal("denied")
				}
			}
		})
	}
}
