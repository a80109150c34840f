package cli

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/broker"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/input/clientfile"
	"kaasd/internal/kafka"
)

// createTenant returns b as the tenant's admin.
func (b sharedBroker) createTenant(name, flags string) sharedBroker {
	b.t.Helper()
	out := b.must("tenant create " + name + " --client-properties DIR/" + name + ".properties " + flags)
	if strings.Contains(out, "warning") {
		b.t.Errorf("got a warning: %s", out)
	}
	return b.as(name)
}

func (b sharedBroker) connect(options ...kgo.Opt) *client.Cluster {
	b.t.Helper()
	o := client.Options{Bootstrap: client.Input{Value: b.address}, CommandConfig: client.Input{Value: b.login}}
	return connectAs(b.t, o, options...)
}

// addUser sets a password through the Kafka API, and returns b as that user.
func (b sharedBroker) addUser(name string) sharedBroker {
	b.t.Helper()
	c := b.connect()
	login := c.LoginFile(b.t.Context(), name, "password of "+name)
	b.check(c.SetScram(b.t.Context(), name, login.Mechanism, login.Password))
	b.check(os.WriteFile(b.as(name).login, []byte(login.Text()), 0o600))
	return b.as(name)
}

func (b sharedBroker) check(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b sharedBroker) wantWithout(command string, texts ...string) {
	b.t.Helper()
	out := b.must(command)
	for _, text := range texts {
		if strings.Contains(out, text) {
			b.t.Errorf("%s: got %q in:\n%s", command, text, out)
		}
	}
}

func TestTenantCreateWritesAClientFileThatWorks(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	b.want("tenant create shop --client-properties DIR/shop.properties --dry-run", "would create tenant shop")
	b.want("tenant list", "no tenants")
	shop := b.createTenant("shop", "--produce 20MiB max-storage=200GiB")
	b.createTenant("bank", "")
	if info, err := os.Stat(shop.login); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("got %v, %v, want a client file with mode 0600", info, err)
	}
	b.want("tenant list", `shop +shop,shop\.\* +shop\. +20MiB +- +200GiB +enforce`, "bank")

	// The file has the address, so it needs no other flag.
	mustRun(t, nil, "topic", "create", "shop.orders", "--command-config", shop.login)
	shop.must("topic produce shop.orders")
	shop.wantError("topic create bank.orders", exit.Rejected, "TOPIC_AUTHORIZATION_FAILED")
	shop.want("tenant describe", `tenant shop, on 1 broker`, `produce .* 20 MiB/s`, `storage .* 200 GiB`, `shop +admin +[1-9]`)
	shop.wantWithout("tenant list", "bank")
	shop.wantError("tenant describe bank", exit.Rejected, `no tenant "bank"`)
	shop.wantError("tenant set shop --produce 1GiB", exit.Rejected, "CLUSTER_AUTHORIZATION_FAILED")
	shop.wantError("tenant delete shop --yes --delete-data", exit.Rejected, "CLUSTER_AUTHORIZATION_FAILED")
	shop.want("topic list", `shop\.orders`)
	b.want("tenant describe", "user admin, on", "no tenant of its own")
}

func TestQuotaCommandsDoNotCallAStoredTenantAPool(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	b.createTenant("shop", "--produce 1MiB --max-storage 1GiB --max-connections 50").must("topic create shop.orders")
	for command, patterns := range map[string][]string{
		"quota resolve --user shop": {
			`produce +1 MiB/s +tenant +override`, `max_connections +50 +tenant +override`,
			`max_storage +1\.0 GiB +tenant +override +all clients of tenant shop`, `owned by tenant shop`,
		},
		"quota top --once": {`produce +tenant shop +1 MiB/s`, `storage +tenant shop `},
	} {
		code, out, stderr := runWithInput("", nil, append(strings.Fields(command), "--http", "http://"+b.http)...)
		if code != exit.OK || strings.Contains(out, "pool") {
			t.Errorf("%s: got exit %d, want 0 and no pool in:\n%s%s", command, code, out, stderr)
		}
		for _, pattern := range patterns {
			if !regexp.MustCompile(pattern).MatchString(out) {
				t.Errorf("%s: no match for %s in:\n%s", command, pattern, out)
			}
		}
	}
}

func TestTenantCreateWithANamespace(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	shop := b.createTenant("shop", "--namespace")
	shop.must("topic create orders")
	shop.want("tenant describe", `namespace +true`)
	b.want("tenant delete shop --delete-data --yes", `delete +topic +shop\.orders`, "deleted tenant shop")
}

func TestTenantCommandsRejectBadInputAndChangeNothing(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	b.createTenant("shop", "--produce 1MiB")
	before := b.must("tenant export")
	const create = "tenant create --client-properties DIR/new.properties "
	for _, tt := range []struct {
		command string
		code    int
		want    string
	}{
		{create + "Bank", exit.Usage, "lower-case letters"},
		{create + "bank --produce fast", exit.Usage, `produce: invalid value "fast"`},
		{create + "bank --produce=", exit.Usage, "must not be empty"},
		{create + "bank --produce 1MiB produce=2MiB", exit.Usage, "more than once"},
		{create + "bank prodcue=1MiB", exit.Usage, "did you mean"},
		{create + "bank --namespace --prefix=", exit.Usage, "a namespace needs a prefix"},
		{create + "bank namespace=maybe", exit.Usage, "expected true or false"},
		{"tenant create bank --client-properties s3://bucket/bank.properties", exit.Usage, "looks like a URL"},
		{create + "bank --admins bob", exit.Usage, "is not a member"},
		{create + "bank --admins=", exit.Usage, "needs an admin"},
		{create + "bank --users bank,shop.a", exit.Rejected, `overlaps "shop\.\*"`},
		{create + "bank --prefix shop_a", exit.Rejected, "overlaps the prefix"},
		{create + "admin", exit.Rejected, "is in super.users"},
		{create + "shop --produce 2MiB", exit.Failed, "already exists.*kaasd tenant set"},
		{"tenant create bank --client-properties DIR/shop.properties", exit.Failed, "shop.properties already exists"},
		{"tenant create bank --client-properties DIR/no/bank.properties", exit.Failed, "cannot write the client file"},
		{"tenant set shop", exit.Usage, "nothing to change"},
		{"tenant set shpo --produce 2MiB", exit.Rejected, "did you mean"},
		{"tenant set shop --produce 2MiB --unset produce", exit.Usage, "both set and unset"},
		{"tenant set shop --unset users", exit.Usage, "a tenant needs users"},
		{"tenant set shop --users other --unset admins", exit.Rejected, "still has a SCRAM credential"},
		{"tenant delete shop", exit.Usage, "use --yes"},
		{"tenant apply DIR/kaasd.yaml", exit.Input, "kaasd.yaml"},
		{"tenant apply DIR/credentials.json", exit.Input, "looks like a kaasd credentials file"},
		{"tenant apply " + writeFile(t, `{"tenants": [{"name": "A", "users": ["a"]}]}`), exit.Input, "lower-case letters"},
		{"tenant apply DIR/missing.yaml", exit.Input, "missing.yaml"},
	} {
		b.wantError(tt.command, tt.code, tt.want)
	}
	if after := b.must("tenant export"); after != before {
		t.Errorf("got %s, want %s", after, before)
	}
	if files, _ := filepath.Glob(filepath.Join(b.dir, "new.*")); len(files) > 0 {
		t.Errorf("got the files %v, want none", files)
	}
	b.as("shop").must("tenant describe")
}

func TestTenantTakesOverNothingWithoutAdopt(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	b.must("topic create a.orders")
	old := b.addUser("b")
	b.must("acl add --user outsider --full-access c.")
	b.must("quota set --user d.app produce=1MiB")
	for name, want := range map[string]string{"a": `topic a\.orders`, "b": "credential b", "c": "acl allow User:outsider", "d": `quota user d\.app`} {
		b.wantError("tenant create "+name+" --client-properties DIR/new.properties", exit.Failed, "would take over "+want, "--adopt")
	}
	b.want("tenant create b --adopt", "user b keeps its password")
	old.want("tenant describe", "tenant b")
	b.wantError("tenant set b --prefix a.", exit.Failed, `would take over topic a\.orders\n`)
	b.want("tenant set b --prefix a. --adopt", `prefix +b\. +a\.`)
	old.want("topic list", `a\.orders`)
}

func TestTenantCreateFinishesAnInterruptedRun(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	const create = "tenant create shop --client-properties DIR/shop.properties"
	shop := b.as("shop")

	// Only the keys were stored.
	b.must("tenant apply " + writeFile(t, "tenants: [{name: shop, users: [shop, shop.*], admins: [shop], prefix: shop.}]"))
	b.want(create, "already exists with these keys", "wrote")
	shop.must("tenant describe")

	// The file was not renamed.
	b.check(os.Rename(shop.login, shop.login+".unfinished"))
	b.want(create, "wrote")
	shop.must("tenant describe")

	// Everything was done.
	b.want(create, "keeps its password")
	shop.must("tenant describe")
	if _, err := os.Stat(shop.login + ".unfinished"); err == nil {
		t.Error("the temporary file remains")
	}
}

func TestTenantCreateSaysWhenItHasLockedOutItsUser(t *testing.T) {
	t.Parallel()
	b := startShared(t, func(c *broker.Config) { c.Access.AllowEveryoneIfNoACL = true })
	b.addUser("tools").wantError("tenant create shop --client-properties DIR/shop.properties", exit.Rejected, `the change is stored`, `super\.users`)
	b.want("tenant create shop --client-properties DIR/shop.properties", "already exists with these keys", "wrote")
}

func TestTenantExportAndApply(t *testing.T) {
	t.Parallel()
	b, other := startShared(t), startShared(t)
	b.createTenant("shop", "--produce 1MiB --max-groups 5")
	b.createTenant("bank", "--mode observe")
	b.want("tenant set shop --produce 3MiB --dry-run", `shop +produce +1MiB +3MiB`, "not applied")
	b.want("tenant set shop --produce 2MiB --unset max-groups", `produce +1MiB +2MiB`, `max_groups +5 +-`)
	exported := b.must("tenant export")
	file := writeFile(t, exported)
	other.want("tenant apply --dry-run "+file, `shop +produce +- +2MiB`)
	other.want("tenant list", "no tenants")
	other.want("tenant apply "+file, "tenant shop has no passwords yet")
	other.want("tenant apply "+writeFile(t, b.must("tenant export -o json")), "no changes")

	// The second tenant is invalid, so the first does not change either.
	conflict := writeFile(t, "tenants: [{name: a, users: [a]}, {name: b, users: [shop.b]}]")
	other.wantError("tenant apply "+conflict, exit.Rejected, "overlaps")
	if got := other.must("tenant export"); got != exported {
		t.Errorf("got %s, want %s", got, exported)
	}
	onlyShop := writeFile(t, "tenants: [{name: shop, users: [shop, shop.*], admins: [shop], prefix: shop.}]")
	other.want("tenant apply "+onlyShop, `produce +2MiB +-`, "kept, although not in the file: bank")
	other.want("tenant list", "bank")
}

// fillTenant gives a tenant one of everything, with a group member and an open transaction.
func fillTenant(operator sharedBroker, name string) {
	ctx := operator.t.Context()
	admin := operator.createTenant(name, "")
	app := admin.addUser(name + ".app")
	admin.must("topic create " + name + ".orders")
	admin.must("topic produce " + name + ".orders")
	admin.must("acl add --user outsider --operation read --topic " + name + ".orders")
	admin.must("quota set --user " + name + ".app produce=1MiB")
	operator.must("acl add --user " + name + ".app --operation read --topic public")
	operator.must("acl add --user outsider --deny --operation read --topic " + name + ".secret")

	alter := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: name + ".billing",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "consumer.session.timeout.ms", Value: new("50000")}},
	}}}
	_, err := alter.RequestWith(ctx, admin.connect().Client)
	operator.check(err)
	_, err = kadm.NewClient(app.connect().Client).CreateDelegationToken(ctx, kadm.CreateDelegationToken{})
	operator.check(err)

	member := app.connect(kgo.ConsumerGroup(name+".billing"), kgo.ConsumeTopics(name+".orders"), kgo.DisableAutoCommit())
	operator.check(member.PollFetches(ctx).Err())
	operator.check(member.CommitUncommittedOffsets(ctx))
	producer := app.connect(kgo.TransactionalID(name + ".tx"))
	operator.check(producer.BeginTransaction())
	operator.check(producer.ProduceSync(ctx, &kgo.Record{Topic: name + ".orders"}).FirstErr())
}

func withTokens(c *broker.Config) {
	c.Delegation.SecretKey = "key of the test"
}

func TestTenantDeleteRemovesOneTenantCompletely(t *testing.T) {
	t.Parallel()
	b := startShared(t, withTokens)
	fillTenant(b, "shop")
	fillTenant(b, "bank")
	const planBank = "tenant delete bank --delete-data --dry-run"
	bank := b.must(planBank)
	b.want("tenant delete shop --delete-data --dry-run", `credential +shop\.app`, "delegation-token", `transactional-id +shop\.tx +Ongoing`,
		`group +shop\.billing`, `topic +shop\.orders`, `group-config +shop\.billing`, `quota +user shop\.app`,
		`acl .*shop\.orders`, `acl .*shop\.secret`, `acl .*public`, `tenant +shop`)
	b.as("shop").want("topic list", `shop\.orders`)

	b.want("tenant delete shop --delete-data --yes", "deleted tenant shop")
	for _, command := range []string{"tenant list", "topic list", "group list", "acl list", "quota describe"} {
		b.wantWithout(command, "shop")
	}
	if code, out := b.as("shop").run("topic list"); code == exit.OK {
		t.Errorf("the admin can still log in: %s", out)
	}
	if got := b.must(planBank); got != bank {
		t.Errorf("the other tenant has\n%s, want\n%s", got, bank)
	}
	// Without --adopt, this fails if anything is left.
	b.want("tenant create shop --client-properties DIR/second.properties", "created tenant shop")
}

func TestTenantDeleteKeepsDataByDefault(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	shop := b.createTenant("shop", "")
	shop.must("topic create shop.orders")
	shop.must("topic produce shop.orders")
	b.want("tenant delete shop --yes", `keep +topic +shop\.orders`, "its data remains, including 1 topic")
	b.want("topic consume shop.orders", "record")
	b.want("tenant list", "no tenants")
}

// startWithFileUsers is startShared with a credentials file that has admin and shop.file. flags
// are those of "user add".
func startWithFileUsers(t *testing.T, option func(*broker.Config), flags ...string) sharedBroker {
	credentials := writeFile(t, `{"users":[]}`)
	for _, user := range []string{"admin", "shop.file"} {
		args := append([]string{"user", "add", user, "--password-stdin", "--file", credentials}, flags...)
		code, _, stderr := runWithInput("secret", nil, args...)
		if code != exit.OK {
			t.Fatal(stderr)
		}
	}
	b := startShared(t, option, func(c *broker.Config) { c.CredentialsFile = credentials })
	login := clientfile.Login{Bootstrap: b.address, Mechanism: kafka.ScramSHA512, User: "admin", Password: "secret"}
	b.check(os.WriteFile(b.login, []byte(login.Text()), 0o600))
	return b
}

func TestTenantDeleteLeavesWhatIsTheOperators(t *testing.T) {
	t.Parallel()
	b := startWithFileUsers(t, func(c *broker.Config) { c.Access.SuperUsers = append(c.Access.SuperUsers, "User:shop.root") })
	root := b.addUser("shop.root")
	b.createTenant("shop", "--adopt")
	b.must("acl add --user shop.blocked --deny --operation all --topic *")

	b.wantError("tenant delete shop --yes", exit.Failed, "deleted tenant shop", `credential shop\.file remains .*credentials file`)
	root.want("acl list", `User:shop\.blocked .*deny`)
}

func TestTenantDeleteLeavesBaseQuotas(t *testing.T) {
	t.Parallel()
	for _, model := range []string{"kafka", "user"} {
		t.Run(model, func(t *testing.T) {
			t.Parallel()
			b := startWithFileUsers(t, func(c *broker.Config) { c.Quota.Model = model }, "--produce", "1MiB")
			b.createTenant("shop", "--adopt")
			b.must("quota set --user shop.file fetch=7MiB")

			b.wantError("tenant delete shop --yes", exit.Failed, "deleted tenant shop", `quota user shop\.file remains .*credentials file`)
			b.want("quota describe --user shop.file", "1 MiB/s")
			b.wantWithout("quota describe --user shop.file", "7 MiB/s")
		})
	}
}

func TestMemberDoesNotDeleteItsOwnTenant(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	shop := b.createTenant("shop", "")
	b.must("acl add --user shop --cluster --operation all")
	shop.wantError("tenant delete shop --yes", exit.Failed, "would lose its login")
	shop.must("tenant describe")
}

func TestOnlyAnOperatorDeletesATenantsTransactionalID(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	shop := b.createTenant("shop", "")
	for _, id := range []string{"shop.tx", "other"} {
		_, _, err := b.connect(kgo.TransactionalID(id)).ProducerID(t.Context())
		b.check(err)
	}
	for _, tt := range []struct {
		caller   sharedBroker
		id, want string
	}{{shop, "shop.tx", "CLUSTER_AUTHORIZATION_FAILED"}, {b, "other", "INVALID_TRANSACTION_TIMEOUT"}} {
		if err := tt.caller.connect().DeleteTransactionalID(t.Context(), tt.id); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got %v, want %s", tt.id, err, tt.want)
		}
	}
	if ids, err := b.connect().TransactionalIDs(t.Context()); err != nil || len(ids) != 2 {
		t.Errorf("got %v, %v, want both IDs", ids, err)
	}
}

func TestOnlyAnOperatorDeletesATenantsToken(t *testing.T) {
	t.Parallel()
	b := startShared(t, withTokens)
	shop := b.createTenant("shop", "")
	adminOf := func(user sharedBroker) *kadm.Client { return kadm.NewClient(user.connect().Client) }
	outsider, operator := adminOf(b.addUser("outsider")), adminOf(b)
	ofShop, err := adminOf(shop).CreateDelegationToken(t.Context(), kadm.CreateDelegationToken{})
	b.check(err)
	ofOutsider, err := outsider.CreateDelegationToken(t.Context(), kadm.CreateDelegationToken{})
	b.check(err)
	for name, tt := range map[string]struct {
		caller *kadm.Client
		hmac   []byte
		period time.Duration
	}{
		"outsider deletes":                     {outsider, ofShop.HMAC, -time.Second},
		"operator extends":                     {operator, ofShop.HMAC, time.Hour},
		"operator deletes an outsider's token": {operator, ofOutsider.HMAC, -time.Second},
	} {
		if _, err := tt.caller.ExpireDelegationToken(t.Context(), tt.hmac, tt.period); !errors.Is(err, kerr.DelegationTokenOwnerMismatch) {
			t.Errorf("%s: got %v, want DELEGATION_TOKEN_OWNER_MISMATCH", name, err)
		}
	}
}

func TestSuperUserIsNotShownAsAMember(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	b.createTenant("ads", "--users ad*")
	if out := b.must("tenant describe ads"); regexp.MustCompile(`(?m)^admin +member`).MatchString(out) {
		t.Errorf("the super user is listed in:\n%s", out)
	}
}

func TestMemberSeesItsOwnLimitsAndWhoUsesAPassword(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	shop := b.createTenant("shop", "--produce 20MiB")
	b.createTenant("bank", "--produce 5MiB")
	first, second := shop.addUser("shop.v1"), shop.addUser("shop.v2")
	shop.want("quota describe", "no quotas", "shares produce=20MiB with tenant shop")
	b.wantWithout("quota describe", "shares")
	shop.must("quota set --user shop produce=1MiB")
	shop.want("quota describe --user shop", `user shop +1 MiB/s`, "shares produce=20MiB with tenant shop")
	shop.wantError("quota describe --user bank", exit.Rejected, "CLUSTER_AUTHORIZATION_FAILED")
	if _, err := shop.connect().BrokerConfig(t.Context(), 1, "kaasd.super.users"); err == nil {
		t.Error("a member can read the super users")
	}

	first.must("topic create shop.orders")
	_, err := first.connect(kgo.ClientID("cart")).Topics(t.Context())
	b.check(err)
	shop.want("tenant describe", `shop\.v1 +member +[1-9]\d* +.*cart`, `shop\.v2 +member +0 +-`)
	second.must("topic produce shop.orders")
	second.want("tenant describe", `produce .* 20 MiB/s`)
}

func TestUserRemoveSaysWhatIsLeft(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	shop := b.createTenant("shop", "")
	shop.addUser("shop.a")
	shop.addUser("shop.b")
	b.addUser("outsider")
	shop.must("quota set --user shop.a produce=1MiB")
	shop.must("acl add --user shop.a --operation read --topic shop.orders")
	shop.wantWithout("user remove shop.b --yes", "these remain")
	shop.want("user remove shop.a --yes", `these remain.*quota user shop\.a; acl allow User:shop\.a`, "tenant shop remains")
	b.wantWithout("user remove outsider --yes", "remain")

	_, _, stderr := run(nil, "user", "remove", "admin", "--yes", "--file", filepath.Join(b.dir, "credentials.json"))
	if !strings.Contains(stderr, "kaasd tenant delete") {
		t.Errorf("got %q, want a note on what remains", stderr)
	}
}

func TestTenantCreateDryRunChecksTheClientFile(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	b.check(os.WriteFile(b.as("taken").login+".unfinished", nil, 0o600))
	for _, path := range []string{"DIR/missing/shop.properties", "DIR/kaasd.yaml/shop.properties", "DIR/taken.properties"} {
		b.wantError("tenant create shop --dry-run --client-properties "+path, exit.Failed, "cannot write the client file")
	}
}

func TestAnonymousAdminGetsNoPassword(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	b.want("tenant create open --users ANONYMOUS --admins ANONYMOUS", "no password was generated")
	b.wantWithout("user list", "ANONYMOUS")
	b.must("tenant delete open --yes")
	b.want("tenant create shop --users ANONYMOUS,shop --admins ANONYMOUS,shop --client-properties DIR/shop.properties", "password of user shop")
}

func TestTenantSetNamesWhatItLeavesBehind(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	b.createTenant("shop", "--produce 1048576").must("topic create shop.orders")
	b.must("quota set --user shop.billing produce=1MiB")
	b.want("tenant list", "1 MiB/s")
	b.want("tenant set shop --prefix store. --dry-run", "no longer belong to tenant shop: topic shop.orders\n")
	b.want("tenant set shop --users shop", "no longer belong to tenant shop: quota user shop.billing\n")
	b.wantWithout("tenant set shop --fetch 1MiB", "no longer")
}
