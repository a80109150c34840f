package auth

import (
	"fmt"
	"strings"
	"testing"

	"kaasd/internal/kafka"
	"kaasd/internal/tenant/stored"
)

var alice = Caller{Principal: kafka.User("alice"), Addr: ClientAddr("10.0.0.7")}

type testMetadata struct {
	acls    *Index
	tenants *stored.Set
}

func (m *testMetadata) Tenants() *stored.Set { return m.tenants }

func (m *testMetadata) ACLIndex() *Index { return m.acls }

func standard(t testing.TB, superUsers string, allowIfNoACL bool, acls ...kafka.ACL) *Standard {
	t.Helper()
	m := &testMetadata{acls: NewIndex(acls)}
	s, err := NewStandard(superUsers, allowIfNoACL, func() Metadata { return m })
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestSuperUsers(t *testing.T) {
	const list = "User:alice; User:CN=app,O=x;User:a:b;;"
	for name, c := range map[string]struct {
		principal    kafka.Principal
		allowIfNoACL bool
		want         bool
	}{
		"first":                     {kafka.User("alice"), false, true},
		"distinguished name":        {kafka.User("CN=app,O=x"), false, true},
		"colon in the name":         {kafka.User("a:b"), false, true},
		"another":                   {kafka.User("bob"), false, false},
		"case-sensitive":            {kafka.User("Alice"), false, false},
		"another type":              {kafka.Principal{Type: "Group", Name: "alice"}, false, false},
		"nobody":                    {kafka.Anonymous, false, false},
		"everyone without an ACL":   {kafka.User("bob"), true, true},
		"super user and everyone":   {kafka.User("alice"), true, true},
		"anonymous without any ACL": {kafka.Anonymous, true, true},
	} {
		t.Run(name, func(t *testing.T) {
			s := standard(t, list, c.allowIfNoACL)
			if got := s.Authorize(Caller{Principal: c.principal}, kafka.OpAlterConfigs, kafka.Cluster); got != c.want {
				t.Errorf("got %v, want %v", got, c.want)
			}
			if got := s.AuthorizeByType(Caller{Principal: c.principal}, kafka.OpWrite, kafka.ResourceTopic); got != c.want {
				t.Errorf("by type: got %v, want %v", got, c.want)
			}
		})
	}
}

func TestSuperUsersMalformed(t *testing.T) {
	for _, list := range []string{"alice", "User:", "Group:a", "User:alice;bob", "user:alice", "User:alice,User:bob;x"} {
		if _, err := NewStandard(list, false, nil); err == nil {
			t.Errorf("%q was accepted", list)
		}
	}
}

func TestAllowAll(t *testing.T) {
	if !(AllowAll{}).Authorize(alice, kafka.OpWrite, kafka.TopicResource("t")) || !(AllowAll{}).AuthorizeByType(alice, kafka.OpWrite, kafka.ResourceTopic) {
		t.Error("denied")
	}
}

// acl parses an ACL such as "allow User:alice READ orders". A name ending in * is a
// prefix. An optional " @host" follows.
func acl(t testing.TB, words string) kafka.ACL {
	t.Helper()
	rule, host, placed := strings.Cut(words, " @")
	if !placed {
		host = kafka.Wildcard
	}
	f := strings.Fields(rule)
	a := kafka.ACL{Type: kafka.ResourceTopic, Name: f[3], Pattern: kafka.PatternLiteral, Principal: f[1], Host: host, Permission: kafka.PermissionAllow}
	if f[0] == "deny" {
		a.Permission = kafka.PermissionDeny
	}
	for op := kafka.OpAll; op <= kafka.OpTwoPhaseCommit; op++ {
		if op.String() == f[2] {
			a.Operation = op
		}
	}
	if prefix, ok := strings.CutSuffix(f[3], "*"); ok && prefix != "" {
		a.Name, a.Pattern = prefix, kafka.PatternPrefixed
	}
	if f[3] == kafka.Cluster.Name {
		a.Type = kafka.ResourceCluster
	}
	if err := a.CheckStored(); err != nil {
		t.Fatalf("%s: %v", words, err)
	}
	return a
}

func TestStandardRules(t *testing.T) {
	for _, c := range []struct {
		name         string
		acls         []string
		allowIfNoACL bool
		op           kafka.Operation
		want         string // which of the topics a, ab and b are allowed
	}{
		{"no ACLs", nil, false, kafka.OpRead, ""},
		{"no ACLs, everyone", nil, true, kafka.OpRead, "a ab b"},
		{"literal", []string{"allow User:alice READ a"}, false, kafka.OpRead, "a"},
		{"literal, the others have none", []string{"allow User:alice READ a"}, true, kafka.OpRead, "a ab b"},
		{"another user's ACL disables the default", []string{"allow User:bob READ a"}, true, kafka.OpRead, "ab b"},
		{"prefixed", []string{"allow User:alice READ a*"}, false, kafka.OpRead, "a ab"},
		{"a longer prefix", []string{"allow User:alice READ abc*"}, false, kafka.OpRead, ""},
		{"wildcard", []string{"allow User:alice READ *"}, false, kafka.OpRead, "a ab b"},
		{"another user's wildcard disables the default", []string{"allow User:bob READ *"}, true, kafka.OpRead, ""},
		{"everybody", []string{"allow User:* READ a"}, false, kafka.OpRead, "a"},
		{"a principal of another type", []string{"allow Group:alice READ a"}, false, kafka.OpRead, ""},
		{"another operation", []string{"allow User:alice WRITE a"}, false, kafka.OpRead, ""},
		{"all operations", []string{"allow User:alice ALL a"}, false, kafka.OpRead, "a"},
		{"a denial wins", []string{"allow User:alice READ *", "deny User:alice READ a"}, false, kafka.OpRead, "ab b"},
		{"a denied prefix wins", []string{"allow User:alice READ a", "allow User:alice READ ab", "deny User:alice READ a*"}, false, kafka.OpRead, ""},
		{"a denied wildcard wins", []string{"allow User:alice READ a", "deny User:* ALL *"}, false, kafka.OpRead, ""},
		{"a denial of another operation", []string{"allow User:alice READ a", "deny User:alice WRITE a"}, false, kafka.OpRead, "a"},
		{"a denial for another user", []string{"allow User:alice READ a", "deny User:bob READ a"}, false, kafka.OpRead, "a"},
		{"a denial alone", []string{"deny User:alice WRITE a"}, true, kafka.OpRead, "ab b"},
		{"READ implies DESCRIBE", []string{"allow User:alice READ a"}, false, kafka.OpDescribe, "a"},
		{"WRITE implies DESCRIBE", []string{"allow User:alice WRITE a"}, false, kafka.OpDescribe, "a"},
		{"DELETE implies DESCRIBE", []string{"allow User:alice DELETE a"}, false, kafka.OpDescribe, "a"},
		{"ALTER implies DESCRIBE", []string{"allow User:alice ALTER a"}, false, kafka.OpDescribe, "a"},
		{"CREATE implies nothing", []string{"allow User:alice CREATE a"}, false, kafka.OpDescribe, ""},
		{"ALTER_CONFIGS implies DESCRIBE_CONFIGS", []string{"allow User:alice ALTER_CONFIGS a"}, false, kafka.OpDescribeConfigs, "a"},
		{"but not DESCRIBE", []string{"allow User:alice ALTER_CONFIGS a"}, false, kafka.OpDescribe, ""},
		{"DESCRIBE does not bring READ", []string{"allow User:alice DESCRIBE a"}, false, kafka.OpRead, ""},
		{"a denied READ leaves DESCRIBE", []string{"allow User:alice ALL a", "deny User:alice READ a"}, false, kafka.OpDescribe, "a"},
		{"a denied DESCRIBE hides what READ implies", []string{"allow User:alice READ a", "deny User:alice DESCRIBE a"}, false, kafka.OpDescribe, ""},
		{"and READ stays", []string{"allow User:alice READ a", "deny User:alice DESCRIBE a"}, false, kafka.OpRead, "a"},
		{"from the host", []string{"allow User:alice READ a @10.0.0.7"}, false, kafka.OpRead, "a"},
		{"from the host, as Java writes it", []string{"allow User:alice READ a @::ffff:10.0.0.7"}, false, kafka.OpRead, "a"},
		{"from another host", []string{"allow User:alice READ a @10.0.0.8"}, false, kafka.OpRead, ""},
		{"denied from another host", []string{"allow User:alice READ a", "deny User:alice READ a @10.0.0.8"}, false, kafka.OpRead, "a"},
		{"denied from the host", []string{"allow User:alice READ a", "deny User:alice READ a @10.0.0.7"}, false, kafka.OpRead, ""},
		{"another type", []string{"allow User:alice READ kafka-cluster"}, false, kafka.OpRead, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			var acls []kafka.ACL
			for _, words := range c.acls {
				acls = append(acls, acl(t, words))
			}
			s := standard(t, "", c.allowIfNoACL, acls...)
			var got []string
			for _, topic := range []string{"a", "ab", "b"} {
				if s.Authorize(alice, c.op, kafka.TopicResource(topic)) {
					got = append(got, topic)
				}
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}

func TestAuthorizeByType(t *testing.T) {
	for _, c := range []struct {
		name string
		acls []string
		want bool
	}{
		{"no ACLs", nil, false},
		{"a literal", []string{"allow User:alice WRITE a"}, true},
		{"a prefix", []string{"allow User:alice WRITE a*"}, true},
		{"the wildcard", []string{"allow User:alice WRITE *"}, true},
		{"everybody", []string{"allow User:* ALL a"}, true},
		{"another operation", []string{"allow User:alice READ a"}, false},
		{"another user", []string{"allow User:bob WRITE a"}, false},
		{"from another host", []string{"allow User:alice WRITE a @10.0.0.8"}, false},
		{"a denied wildcard", []string{"allow User:alice WRITE a", "deny User:alice WRITE *"}, false},
		{"the literal is denied", []string{"allow User:alice WRITE a", "deny User:alice WRITE a"}, false},
		{"a prefix of the literal is denied", []string{"allow User:alice WRITE ab", "deny User:alice WRITE a*"}, false},
		{"a prefix of the prefix is denied", []string{"allow User:alice WRITE ab*", "deny User:alice WRITE a*"}, false},
		{"a part of the prefix is denied", []string{"allow User:alice WRITE a*", "deny User:alice WRITE ab*"}, true},
		{"one of two is left", []string{"allow User:alice WRITE ab", "allow User:alice WRITE b", "deny User:alice WRITE a*"}, true},
		{"the wildcard with a denied part", []string{"allow User:alice WRITE *", "deny User:alice WRITE a*"}, true},
		{"cluster ACL", []string{"allow User:alice WRITE kafka-cluster"}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			var acls []kafka.ACL
			for _, words := range c.acls {
				acls = append(acls, acl(t, words))
			}
			if got := standard(t, "", false, acls...).AuthorizeByType(alice, kafka.OpWrite, kafka.ResourceTopic); got != c.want {
				t.Errorf("got %v", got)
			}
		})
	}
}

func TestHostMatching(t *testing.T) {
	for _, test := range []struct {
		host, client string
		want         bool
	}{
		{"127.0.0.0/8", "127.0.0.0", true},
		{"127.0.0.9/8", "127.255.255.255", true},
		{"127.0.0.0/8", "128.0.0.0", false},
		{"010.000.0.0/08", "10.0.0.1", true},
		{"10.0.0.0/8", "::ffff:10.0.0.1", true},
		{"::ffff:10.0.0.0/104", "10.0.0.1", true},
		{"2001:DB8:0::/32", "2001:db8:1::1", true},
		{"2001:db8::/32", "2001:db9::", false},
		{"0:0:0:0:0:0:0:1", "::1", true},
		{"[::1]/128", "::1", true},
		{"fe80::%1/64", "fe80::1%eth0", true},
		{"0.0.0.0/0", "10.0.0.1", true},
		{"0.0.0.0/0", "::1", false},
		{"::/0", "127.0.0.1", false},
		{"127.0.0.0/40", "127.0.0.0", false},
		{"localhost", "127.0.0.1", false},
	} {
		caller, topic := Caller{Principal: alice.Principal, Addr: ClientAddr(test.client)}, kafka.TopicResource("a")
		allow := standard(t, "", true, acl(t, "allow User:alice READ a @"+test.host))
		deny := standard(t, "", true, acl(t, "allow User:alice READ a"), acl(t, "deny User:alice READ a @"+test.host))
		allowed, denied := allow.Authorize(caller, kafka.OpRead, topic), !deny.Authorize(caller, kafka.OpRead, topic)
		if allowed != test.want || denied != test.want {
			t.Errorf("host %s, client %s: ALLOW matches %t, DENY matches %t, want %t", test.host, test.client, allowed, denied, test.want)
		}
	}
}

func TestHostIsCanonical(t *testing.T) {
	for text, want := range map[string]string{
		"127.0.0.1": "127.0.0.1", "0:0:0:0:0:0:0:1": "::1", "::ffff:10.0.0.1": "10.0.0.1", "fe80::1%eth0": "fe80::1", "a.example": "a.example",
	} {
		if got := Host(text); got != want {
			t.Errorf("%s is %s, want %s", text, got, want)
		}
	}
}

func TestIndexMatchesReference(t *testing.T) {
	names := []string{"a", "ab", "abc", "b", "*", "a*", "ab*", "b*", "aa", "aa*", "abb*", "abd*", "**"}
	ops := []kafka.Operation{kafka.OpAll, kafka.OpRead, kafka.OpWrite, kafka.OpDescribe, kafka.OpAlterConfigs, kafka.OpDescribeConfigs}
	next := uint32(1)
	pick := func(n int) int { next = next*1664525 + 1013904223; return int(next>>16) % n }
	for round := range 1000 {
		var acls []kafka.ACL
		for range pick(8) {
			kind := []string{"allow", "allow", "deny"}[pick(3)]
			who := []string{"User:alice", "User:bob", "User:*"}[pick(3)]
			host := []string{"", " @10.0.0.7", " @10.0.0.8"}[pick(3)]
			acls = append(acls, acl(t, fmt.Sprintf("%s %s %s %s%s", kind, who, ops[pick(len(ops))], names[pick(len(names))], host)))
		}
		s := standard(t, "", round%2 == 0, acls...)
		for _, topic := range []string{"a", "ab", "abc", "abcd", "abe", "b", "c", "*", "*a"} {
			for _, op := range ops[1:] {
				if got, want := s.Authorize(alice, op, kafka.TopicResource(topic)), referenceAuthorize(acls, round%2 == 0, op, topic); got != want {
					t.Fatalf("%s %s with %v: got %v", op, topic, acls, got)
				}
			}
		}
	}
}

// referenceAuthorize applies Kafka's rules for alice by scanning all ACLs.
func referenceAuthorize(acls []kafka.ACL, allowIfNoACL bool, op kafka.Operation, topic string) bool {
	found, allowed := false, false
	all := kafka.ACLFilter{Type: kafka.ResourceTopic, Name: &topic, Pattern: kafka.PatternMatch, Operation: kafka.OpAny, Permission: kafka.PermissionAny}
	for _, a := range acls {
		if !all.Matches(a) {
			continue
		}
		found = true
		if a.Principal != "User:alice" && a.Principal != "User:*" || a.Host != "*" && a.Host != alice.Addr.String() {
			continue
		}
		same := a.Operation == op || a.Operation == kafka.OpAll
		if a.Permission == kafka.PermissionDeny {
			if same {
				return false
			}
			continue
		}
		implies := op == kafka.OpDescribe && (a.Operation == kafka.OpRead || a.Operation == kafka.OpWrite) ||
			op == kafka.OpDescribeConfigs && a.Operation == kafka.OpAlterConfigs
		allowed = allowed || same || implies
	}
	return allowed || !found && allowIfNoACL
}

func BenchmarkAuthorize(b *testing.B) {
	for _, n := range []int{10, 100_000} {
		acls := make([]kafka.ACL, 0, n+2)
		for i := range n {
			acls = append(acls, acl(b, fmt.Sprintf("allow User:user%d READ topic-%d", i%1000, i)))
		}
		acls = append(acls, acl(b, "allow User:alice READ team-*"), acl(b, "deny User:mallory ALL *"))
		s := standard(b, "", false, acls...)
		b.Run(fmt.Sprint("acls=", n), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if !s.Authorize(alice, kafka.OpRead, kafka.TopicResource("team-orders")) {
					b.Fatal("denied")
				}
			}
		})
	}
}

func BenchmarkNewIndex(b *testing.B) {
	var acls []kafka.ACL
	for i := range 10_000 {
		acls = append(acls, acl(b, fmt.Sprintf("allow User:user%d READ topic-%d", i%1000, i)))
	}
	for b.Loop() {
		NewIndex(acls)
	}
}
