package cli

import (
	"fmt"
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
	shop.want("tenant describe", `restricted +shop\.ro-\*,shop\.reader,shop\.ro-1\n`, `shop\.reader +restricted`, "self_service +true")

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

func TestRestrictedLoginOutlastsThePatternThatCoversIt(t *testing.T) {
	t.Parallel()
	const entry = "name: shop, namespace: true, self_service: true, "
	b := startDeclaring(t, entry+"restricted: [shop.ext.*]")
	shop, partner := b.addUser("shop"), b.as("partner")
	shop.must("topic create cards")
	shop.wantWithout("user add shop.ext.partner --restricted --generate --client-properties DIR/partner.properties", "only a pattern")
	shop.want("tenant describe", `restricted +shop\.ext\.\*,shop\.ext\.partner\n`)

	b.declare(entry + "restricted: [shop.ext.bi]")
	awaitText(t, func() string { return shop.must("tenant describe") }, `restricted +shop\.ext\.bi,shop\.ext\.partner$`)
	partner.wantError("topic delete cards --yes", exit.Rejected, "TOPIC_AUTHORIZATION_FAILED")

	b.declare(entry + "restricted: [], produce: 2MiB")
	b.awaitList(`2MiB`)
	b.want("tenant describe shop", `restricted +shop\.ext\.partner\n`, `does not free shop\.ext\.partner \(kaasd tenant apply`)
	partner.wantError("topic delete cards --yes", exit.Rejected, "TOPIC_AUTHORIZATION_FAILED")

	b.must("tenant apply DIR/tenants.yaml --only shop")
	partner.must("topic delete cards --yes")
}

func TestLoginUnderAPatternIsAddedEvenIfItsNameCannotBeStored(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	shop := b.createTenant("shop", "--restricted shop.ext.*,shop.listed")
	const note = "only a pattern restricts shop.ext.*was not stored: .*"
	shop.want("user add shop.ext.a --restricted --generate", note+"self_service")
	shop.wantWithout("user add shop.listed --restricted --generate", "only a pattern")
	b.want("user add shop.ext.a,b --restricted --generate", note+"cannot hold")

	full := "shop.ext.*"
	for i := range 499 {
		full += fmt.Sprint(",shop.", i)
	}
	b.must("tenant set shop --restricted " + full)
	b.want("user add shop.ext.b --restricted --generate", note+"500")
	b.wantError("user add shop.other --restricted --generate", exit.Rejected, "500")
	b.wantWithout("user list", "shop.other")
}

func TestExistingTopicIsAcceptedAtThePartitionLimit(t *testing.T) {
	t.Parallel()
	shop := startShared(t).createTenant("shop", "--namespace --max-partitions 1")
	shop.want("topic create orders --if-not-exists", "created topic orders")
	shop.want("topic create orders --if-not-exists", "topic orders exists")
	shop.wantError("topic create more --if-not-exists", exit.Rejected, "max_partitions")
}
