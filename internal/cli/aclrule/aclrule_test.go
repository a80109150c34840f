package aclrule

import (
	"strings"
	"testing"
)

// parse reads flags such as "user=ann topic=t prefix". A + stands for a space.
func parse(t *testing.T, text string) Selection {
	t.Helper()
	var f Flags
	lists := map[string]*[]string{
		"user": &f.Users, "principal": &f.Principals, "host": &f.Hosts, "topic": &f.Topics, "group": &f.Groups,
		"owner": &f.TokenOwners, "op": &f.Operations,
	}
	switches := map[string]*bool{"prefix": &f.Prefix, "deny": &f.Deny, "cluster": &f.Cluster}
	for word := range strings.FieldsSeq(text) {
		if name, value, ok := strings.Cut(word, "="); ok {
			*lists[name] = append(*lists[name], strings.ReplaceAll(value, "+", " "))
		} else {
			*switches[name] = true
		}
	}
	s, err := f.Parse()
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return s
}

func TestApplicable(t *testing.T) {
	const ann = "user=ann topic=shop.orders op=write "
	tests := []struct {
		rule, query string
		want        bool
	}{
		{ann + "host=10.0.0.0/8", "host=10.1.2.3", true},
		{ann + "host=10.0.0.0/8", "host=11.1.2.3", false},
		{ann + "host=10.0.0.0/8", "host=10.1.0.0/16", true},
		{ann + "host=10.1.2.3", "host=10.0.0.0/8", true},
		{ann + "host=10.1.2.3", "host=::ffff:10.1.2.3", true},
		{ann + "host=10.1.2.3", "host=*", false},
		{ann + "host=0:0:0:0:0:0:0:1", "host=::1", true},
		{ann + "host=0.0.0.0/0", "host=::1", false},
		{ann, "host=::1", true},
		{ann, "user=bob", false},
		{ann, "user=bob user=ann", true},
		{"user=* topic=* op=all", ann, true},
		{ann, "op=describe", true},
		{ann, "op=read", false},
		{ann, "deny", false},
		{ann + "deny", "op=describe", false},
		{ann + "deny", "op=write", true},
		{"user=ann topic=t op=alter-configs", "op=describe-configs", true},
		{ann, "topic=shop. prefix", true},
		{ann, "topic=shop.", false},
		{ann, "group=shop.orders", false},
		{ann, "group=shop. prefix", false},
		{ann + "prefix", "topic=shop.orders.eu", true},
		{ann + "prefix", "topic=shop. prefix", true},
		{ann + "prefix", "topic=bank. prefix", false},
		{"user=ann cluster op=create", "topic=t op=create", true},
		{"user=ann cluster op=create deny", "topic=t op=create", false},
		{"user=ann cluster op=all", "topic=t op=read", false},
	}
	for _, tt := range tests {
		acls, err := parse(t, tt.rule).Expand()
		if err != nil {
			t.Fatal(err)
		}
		if got := len(parse(t, tt.query).Applicable(acls)) > 0; got != tt.want {
			t.Errorf("rule %q applies to %q: got %t, want %t", tt.rule, tt.query, got, tt.want)
		}
	}
}

func TestRefusalsAndDoubts(t *testing.T) {
	tests := []struct{ flags, refusal, doubt string }{
		{flags: "host=localhost", refusal: "matches no client"},
		{flags: "host=10.1.2.999", refusal: "matches no client"},
		{flags: "host=10.1.2.*", refusal: "matches no client"},
		{flags: "host=10.1.2.3:9092", refusal: "matches no client"},
		{flags: "host=10.1.2.3,10.1.2.4", refusal: "repeat --host"},
		{flags: "host=0.0.0.0", refusal: "use '*'"},
		{flags: "principal=user:ann", refusal: "write the type as User:"},
		{flags: "principal=*:*", refusal: "use User:*"},
		{flags: "topic=orders.[a-z]", refusal: "can match no topic"},
		{flags: "topic=*.orders", refusal: "can match no topic"},
		{flags: "topic=..", refusal: "can match no topic"},
		{flags: "owner=ann", refusal: "--token-owner"},
		{flags: "user=ann,bob", doubt: "one name with a comma"},
		{flags: "user=shop.*", doubt: "not a pattern"},
		{flags: "user=CN=*,O=shop", doubt: "one name with a comma"},
		{flags: "user=ann+", doubt: "space"},
		{flags: "user=anonymous", doubt: "case-sensitive"},
		{flags: "principal=User:User:ann", doubt: "type twice"},
		{flags: "principal=Group:devs", doubt: "plugin"},
		{flags: "group=a,b", doubt: "one name with a comma"},
		{flags: "group=app-[0-9]", doubt: "not a pattern"},
		{flags: "host=10.1.2.3/8", doubt: "the whole range 10.0.0.0/8"},
		{flags: "host=10.0.0.0/8", doubt: "older releases"},
		{flags: "host=2001:db8::1", doubt: "use 2001:db8:0:0:0:0:0:1"},
		{flags: "user=CN=ann,O=shop user=* user=ANONYMOUS host=* host=10.1.2.3 topic=* owner=User:ann"},
		{flags: "topic=. prefix"},
	}
	for _, tt := range tests {
		s := parse(t, "user=a topic=t op=all "+tt.flags)
		refusal := ""
		if _, err := s.Expand(); err != nil {
			refusal = err.Error()
		}
		if !matches(refusal, tt.refusal) {
			t.Errorf("%s: got the refusal %q, want %q", tt.flags, refusal, tt.refusal)
		}
		onKafka, err := s.CheckFor(func() bool { return false })
		doubts := strings.Join(append(s.Doubts(), onKafka...), "\n")
		if refusal == "" && (err != nil || !matches(doubts, tt.doubt)) {
			t.Errorf("%s: got the doubts %q and %v, want %q", tt.flags, doubts, err, tt.doubt)
		}
	}
}

// matches reports whether got contains want, or whether both are empty.
func matches(got, want string) bool {
	return strings.Contains(got, want) && (got == "") == (want == "")
}
