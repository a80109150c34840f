package cli

import (
	"regexp"
	"testing"

	"kaasd/internal/cli/exit"
)

func TestSuggestedTenantCanCreateAnyTopic(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	_, afterInit, _ := runWithInput("", nil, "init", t.TempDir())
	for name, advice := range map[string]string{"shop": afterInit, "bank": b.must("tenant list")} {
		flags := regexp.MustCompile(`tenant create NAME(.*?)(\)| --command-config)`).FindStringSubmatch(advice)
		if flags == nil {
			t.Fatalf("got %q, want a command", advice)
		}
		b.createTenant(name, flags[1]).must("topic create orders")
	}
}

func TestMemberWithoutANamespaceIsToldItsPrefix(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	shop := b.createTenant("shop", "--prefix s- --access acl")
	shop.wantError("topic create orders", exit.Rejected, `TOPIC_AUTHORIZATION_FAILED.* its prefix "s-"\)\n$`)

	const needsACL = `orders \(allow it with kaasd acl add\)`
	shop.addUser("shop.app").wantError("topic create s-orders", exit.Rejected, needsACL)
	b.addUser("guest").wantError("topic create orders", exit.Rejected, needsACL)
	b.createTenant("bank", "--namespace --access acl").addUser("bank.app").wantError("topic create orders", exit.Rejected, needsACL)
}
