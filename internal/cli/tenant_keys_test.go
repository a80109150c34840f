package cli

import (
	"testing"

	"kaasd/internal/cli/exit"
)

func TestNamespaceIsChargedOnlyForItsPrefix(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	web := b.createTenant("web", "--namespace --max-partitions 2 --max-groups 1")
	fill := func() {
		web.must("topic create t --partitions 2")
		web.must("group reset g --topic t --to earliest --yes")
		web.wantError("topic create more", exit.Rejected, "max_partitions")
	}
	fill()
	// Not tenant set, which stops while the broker still counts a connection of the member.
	b.check(b.connect().AlterClusterConfigs(t.Context(), map[string]*string{"kaasd.tenant.web.prefix": new("web2.")}, false))
	fill()
	b.want("topic describe web.t", "owned by user web")
	b.want("topic describe web2.t", "owned by tenant web")
}
