package auth

import (
	"testing"

	"kaasd/internal/kafka"
	"kaasd/internal/tenant/stored"
)

func TestDeclaredRulesStayInTheirNamespace(t *testing.T) {
	rule := func(permission kafka.Permission, user, name string, pattern kafka.PatternType) kafka.ACL {
		return kafka.ACL{
			Type: kafka.ResourceTopic, Name: name, Pattern: pattern,
			Principal: "User:" + user, Host: "*", Operation: kafka.OpAll, Permission: permission,
		}
	}
	const allow, deny, literal, prefixed = kafka.PermissionAllow, kafka.PermissionDeny, kafka.PatternLiteral, kafka.PatternPrefixed
	m := &testMetadata{acls: NewIndex([]kafka.ACL{rule(allow, "monitor", "*", literal)})}
	for name, configs := range map[string]map[string]string{
		"shop": {"users": "shop.*", "prefix": "shop.", "namespace": "true"},
		"bank": {"users": "bank.*", "prefix": "bank.", "namespace": "true", "imports": "prices=shop.prices"},
	} {
		tenant, err := stored.Parse(name, configs)
		if err != nil {
			t.Fatal(err)
		}
		m.tenants = m.tenants.With(name, tenant)
	}
	s, _ := NewStandard("", false, func() Metadata { return m })
	s.UseFile(NewIndex([]kafka.ACL{
		rule(deny, "bank.intern", "mergers", literal), rule(deny, "bank.intern", "board", prefixed),
		rule(deny, "bank.intern", "bank.salaries", literal), rule(deny, "bank.intern", "prices", literal),
		rule(allow, "bank.intern", "shop.prices", literal), rule(allow, "bank.clerk", "shop.prices", literal),
		rule(allow, "shop.app", "*", literal), rule(allow, "former", "*", literal), rule(allow, "short", "b", prefixed),
		rule(allow, "auditor", "bank.", prefixed),
	}))
	for _, c := range []struct {
		user, topic string
		want        bool
	}{
		{"bank.intern", "bank.mergers", false},
		{"bank.intern", "bank.board-minutes", false},
		{"bank.intern", "bank.salaries", false},
		{"bank.intern", "shop.prices", false},
		{"bank.intern", "bank.rates", true},
		{"bank.clerk", "bank.mergers", true},
		{"bank.clerk", "shop.prices", true},
		{"shop.app", "shop.orders", true},
		{"shop.app", "bank.rates", false},
		{"former", "bank.rates", false},
		{"former", "outside", true},
		{"short", "bank.rates", false},
		{"short", "books", true},
		{"auditor", "bank.rates", true},
		{"monitor", "bank.rates", true},
	} {
		if got := s.Authorize(Caller{Principal: kafka.User(c.user)}, kafka.OpRead, kafka.TopicResource(c.topic)); got != c.want {
			t.Errorf("%s reads %s: got %t, want %t", c.user, c.topic, got, c.want)
		}
	}
}
