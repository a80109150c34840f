package configapi_test

import (
	"strings"
	"testing"

	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant/stored"
)

func TestEachLoginReadsOnlyItsOwnStatus(t *testing.T) {
	r := WithShopAndBank(t)
	r.UserStatus = func(user string) stored.Status { return stored.Status{User: user} }
	CreateACLs(r.SessionOf("admin"), Rule("User:carol", kafka.OpDescribeConfigs, kafka.ResourceCluster, kafka.Cluster.Name, Deny))
	status := func(user string, seesTenants bool) string {
		return "0 kaasd.user.status=" + stored.Status{User: user, SeesTenants: seesTenants}.Encode() + "(5,2,fixed)"
	}
	for _, c := range []struct {
		name               string
		client             *Peer
		broker, keys, want string
	}{
		{"no tenant", r.SessionOf("bob"), "1", "", status("bob", false)},
		{"any broker", r.SessionOf("alice"), "", "", status("alice", false)},
		{"member", r.SessionOf("shop.app"), "1", "", status("shop.app", true)},
		{"operator", r.SessionOf("admin"), "1", "", status("admin", true)},
		{"with another key", r.SessionOf("bob"), "1", " node.id", "31"},
		{"denied", r.SessionOf("carol"), "1", "", "31"},
		{"no login", r.ConnectWithID("c"), "1", "", "31"},
	} {
		got := DescribeBroker(c.client, c.broker, stored.UserStatusConfig+c.keys)
		WantList(t, c.name, []string{strings.TrimSpace(got)}, c.want)
	}
}
