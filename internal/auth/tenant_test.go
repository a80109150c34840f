package auth

import (
	"strings"
	"testing"

	"kaasd/internal/kafka"
	"kaasd/internal/tenant/stored"
)

// withTenants returns an authorizer for the tenants shop, bank (access=acl) and bare (no prefix).
func withTenants(t testing.TB, allowIfNoACL bool, acls ...string) *Standard {
	t.Helper()
	var parsed []kafka.ACL
	for _, words := range acls {
		parsed = append(parsed, acl(t, words))
	}
	s := standard(t, "", allowIfNoACL, parsed...)
	m := s.metadata().(*testMetadata)
	for name, configs := range map[string]map[string]string{
		"shop": {"users": "shop,shop.*", "admins": "shop", "prefix": "shop."},
		"bank": {"users": "bank,bank.*", "admins": "bank", "prefix": "bank.", "access": "acl"},
		"bare": {"users": "bare"},
	} {
		tenant, err := stored.Parse(name, configs)
		if err != nil {
			t.Fatal(err)
		}
		m.tenants = m.tenants.With(name, tenant)
	}
	return s
}

func TestTenantRights(t *testing.T) {
	for _, c := range []struct {
		name, user   string
		acls         []string
		allowIfNoACL bool
		want         string // which of the topics shop.a, bank.a and other it may write
		wantAny      bool
	}{
		{"member", "shop.app", nil, false, "shop.a", true},
		{"member under the default", "shop.app", nil, true, "shop.a", true},
		{"member with a shared topic", "shop.app", []string{"allow User:shop.app WRITE bank.a"}, false, "shop.a bank.a", true},
		{"member beside another's ACL", "shop.app", []string{"allow User:bob WRITE shop.a"}, false, "shop.a", true},
		{"denied topic", "shop.app", []string{"deny User:* WRITE shop.a"}, false, "", true},
		{"denied prefix", "shop.app", []string{"deny User:shop.app WRITE sh*"}, false, "", false},
		{"denied wildcard", "shop", []string{"deny User:shop ALL *"}, false, "", false},
		{"member with access=acl", "bank.app", nil, true, "", false},
		{"the same with an ACL", "bank.app", []string{"allow User:bank.app WRITE bank.*"}, false, "bank.a", true},
		{"admin with access=acl", "bank", nil, false, "bank.a", true},
		{"tenant without a prefix", "bare", nil, true, "", false},
		{"outsider", "bob", nil, false, "", false},
		{"outsider under the default", "bob", nil, true, "other", true},
		{"outsider with an ACL", "bob", []string{"allow User:bob WRITE shop.a"}, false, "shop.a", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, caller := withTenants(t, c.allowIfNoACL, c.acls...), Caller{Principal: kafka.User(c.user)}
			var got []string
			for _, topic := range []string{"shop.a", "bank.a", "other"} {
				if s.Authorize(caller, kafka.OpWrite, kafka.TopicResource(topic)) {
					got = append(got, topic)
				}
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("got %v, want %v", got, c.want)
			}
			if got := s.AuthorizeByType(caller, kafka.OpWrite, kafka.ResourceTopic); got != c.wantAny {
				t.Errorf("by type: got %t, want %t", got, c.wantAny)
			}
		})
	}
}

func TestTenantsAndOtherResources(t *testing.T) {
	s := withTenants(t, true)
	for _, c := range []struct {
		user     string
		op       kafka.Operation
		resource kafka.Resource
		want     bool
	}{
		{"shop.app", kafka.OpDelete, kafka.GroupResource("shop.g"), true},
		{"shop.app", kafka.OpWrite, kafka.TransactionalIDResource("shop.t"), true},
		{"shop", kafka.OpDescribe, kafka.Cluster, false},
		{"shop", kafka.OpDescribe, kafka.Resource{Type: kafka.ResourceDelegationToken, Name: "shop.id"}, false},
		{"bob", kafka.OpRead, kafka.GroupResource("shop.g"), false},
		{"bob", kafka.OpAlter, kafka.Cluster, false},
		{"bob", kafka.OpCreateTokens, kafka.Resource{Type: kafka.ResourceUser, Name: "User:shop"}, false},
		{"bob", kafka.OpCreate, kafka.TopicResource("shop_a"), false},
		{"bob", kafka.OpWrite, kafka.TopicResource("shop_a"), true},
		{"bob", kafka.OpCreate, kafka.TopicResource("shopping"), true},
	} {
		if got := s.Authorize(Caller{Principal: kafka.User(c.user)}, c.op, c.resource); got != c.want {
			t.Errorf("%s, %s on %s: got %t, want %t", c.user, c.op, c.resource, got, c.want)
		}
	}
}

func TestAnyUserInANamespaceMeansItsMembers(t *testing.T) {
	for _, c := range []struct {
		acl, user, topic string
		want             bool
	}{
		{"allow User:* READ vault.*", "vault.app", "vault.a", true},
		{"allow User:* READ vault.*", "shop.app", "vault.a", false},
		{"allow User:* READ vault.a", "bob", "vault.a", false},
		{"allow User:* READ *", "bob", "vault.a", false},
		{"allow User:* READ *", "vault.app", "vault.a", true},
		{"allow User:* READ *", "bob", "bank.a", true},
		{"allow User:bob READ vault.a", "bob", "vault.a", true},
	} {
		s := withTenants(t, false, c.acl)
		vault, err := stored.Parse("vault", map[string]string{"users": "vault.*", "prefix": "vault.", "namespace": "true", "access": "acl"})
		if err != nil {
			t.Fatal(err)
		}
		m := s.metadata().(*testMetadata)
		m.tenants = m.tenants.With("vault", vault)
		if got := s.Authorize(Caller{Principal: kafka.User(c.user)}, kafka.OpRead, kafka.TopicResource(c.topic)); got != c.want {
			t.Errorf("%s: %s reads %s: got %v, want %v", c.acl, c.user, c.topic, got, c.want)
		}
	}
}
