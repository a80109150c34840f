package cli

import (
	"os"
	"path/filepath"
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

func TestAdminAddsARestrictedLogin(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	shop, reader := b.createTenant("shop", "--namespace"), b.as("reader")
	shop.must("topic create orders")
	shop.must("topic produce orders")
	const add = "user add shop.reader --restricted --generate --client-properties DIR/reader.properties"
	shop.wantError(add, exit.Rejected, "kaasd tenant set shop --self-service")
	shop.wantWithout("user list", "shop.reader")
	b.must("tenant set shop --self-service --restricted shop.ro-*")
	shop.want(add, "has only what ACLs give it")
	shop.must("user add shop.ro-1 --restricted --generate")
	shop.want("tenant describe", `restricted +shop\.ro-\*,shop\.reader\n`, `shop\.reader +restricted`, "self_service +true")

	reader.wantError("topic consume orders", exit.Rejected)
	shop.wantWithout("acl add --user shop.reader --operation read --topic orders", "note")
	reader.want("topic consume orders", "record")
	reader.wantError("topic delete orders --yes", exit.Rejected, "TOPIC_AUTHORIZATION_FAILED")
	reader.wantError("tenant set shop --unset restricted", exit.Rejected)

	shop.wantError("user add checkout --generate", exit.Rejected, `did you mean user "shop\.checkout"`)
	shop.wantError("user add shop.a,shop.b --generate --restricted", exit.Usage, "cannot hold")
	b.wantError("user add ann --generate --restricted", exit.Usage, "would not be a member")
	file := filepath.Join(b.dir, "other.json")
	if code, _, _ := runWithInput("", nil, "user", "add", "shop.f", "--generate", "--restricted", "--file", file); code != exit.Usage {
		t.Errorf("with a credentials file: got exit %d, want %d", code, exit.Usage)
	}
}

func TestProtectionOutlastsATenantFileThatOmitsIt(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	shop := b.createTenant("shop", "--self-service")
	shop.must("topic create shop.orders")
	shop.must("tenant set shop --protected orders --restricted shop.ro")
	shop.wantError("tenant set shop --protected other --produce 1GiB", exit.Rejected, "can change only")
	apply := func(keys string) {
		text := "{version: 2, tenants: [{name: shop, " + keys + "}]}"
		b.check(os.WriteFile(filepath.Join(b.dir, "t.yaml"), []byte(text), 0o600))
		b.must("tenant apply DIR/t.yaml")
	}
	apply("fetch: 1MiB")
	shop.wantError("topic delete shop.orders --dry-run -o json", exit.Rejected, "is protected", `"would_delete":\[\]`)
	b.wantError("topic delete shop.orders --yes", exit.Rejected, "is protected")
	shop.want("tenant describe", "protected +orders", `restricted +shop\.ro`, "self_service +true")
	apply("protected: [], self_service: false")
	shop.want("tenant describe", `restricted +shop\.ro`)
	shop.wantWithout("tenant describe", "self_service")
	b.must("topic delete shop.orders --yes")
}

func TestExportAppliesElsewhereAfterRestrictedUsersChange(t *testing.T) {
	t.Parallel()
	b, other := startShared(t), startShared(t)
	b.must("tenant create shop --admins= --users kim,shop.* --restricted kim,shop.lead,shop.ro-*")
	b.must("tenant set shop --users shop.* --admins shop.lead")
	b.must("tenant create ads --admins= --users ads,ann --restricted ann")
	b.must("tenant set ads --users ads")
	b.want("tenant export", `tenant shop .*: kim, shop\.lead\n`, `tenant ads .*: ann\n`)
	for _, format := range []string{"table", "json"} {
		_, file, _ := runWithInput("", nil,
			"tenant", "export", "-o", format, "--bootstrap-server", b.address, "--command-config", b.login)
		other.must("tenant apply " + writeFile(t, file))
		other.want("tenant describe shop", `restricted +shop\.ro-\*\n`)
		other.wantWithout("tenant describe ads", "restricted")
	}
}
