package stored

import (
	"strings"
	"testing"

	"kaasd/internal/kafka"
)

func TestACLsThatANamespaceMakesVoid(t *testing.T) {
	s := mustEdit(t, shopSet(t), "shop.namespace=true;bank.users=bank;bank.prefix=bank.").Next
	for _, c := range []struct {
		user, name          string // a name that ends in "..." is a prefix
		typ                 kafka.ResourceType
		voidAllow, voidDeny bool
	}{
		{"shop.a", "orders", kafka.ResourceTopic, true, true},
		{"shop.a", "bank...", kafka.ResourceGroup, true, true},
		{"shop.a", "shop.shop.orders", kafka.ResourceTopic, true, true},
		{"shop.a", "sh", kafka.ResourceTransactionalID, true, true},
		{"shop.a", kafka.Cluster.Name, kafka.ResourceCluster, true, false},
		{"shop.a", "sh...", kafka.ResourceTopic, false, false},
		{"shop.a", "shop.o...", kafka.ResourceTopic, false, false},
		{"shop.a", "shop.orders", kafka.ResourceTopic, false, false},
		{"shop.a", "*", kafka.ResourceTopic, false, false},
		{"bank", "orders", kafka.ResourceTopic, false, false},
		{"*", "orders", kafka.ResourceTopic, false, false},
	} {
		a := kafka.ACL{Principal: "User:" + c.user, Type: c.typ, Name: c.name, Pattern: kafka.PatternLiteral}
		if prefix, ok := strings.CutSuffix(c.name, "..."); ok {
			a.Name, a.Pattern = prefix, kafka.PatternPrefixed
		}
		for permission, want := range map[kafka.Permission]bool{kafka.PermissionAllow: c.voidAllow, kafka.PermissionDeny: c.voidDeny} {
			a.Permission = permission
			if got := s.WhyVoid(a); (got != "") != want {
				t.Errorf("%s: got %q, want void=%v", a, got, want)
			}
		}
	}
}
