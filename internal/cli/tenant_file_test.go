package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
)

// declaringBroker is a shared broker with DIR/tenants.yaml and a data directory.
type declaringBroker struct {
	sharedBroker
	running *brokertest.Broker
}

func newSharedDir(t *testing.T) sharedBroker {
	b := sharedBroker{t: t, dir: t.TempDir()}
	mustRun(t, nil, "init", b.dir)
	return b.as("admin")
}

func startDeclaring(t *testing.T, entries ...string) *declaringBroker {
	b := &declaringBroker{sharedBroker: newSharedDir(t)}
	b.declare(entries...)
	b.restart()
	return b
}

func (b *declaringBroker) restart() {
	if b.running != nil {
		b.running.Stop()
	}
	b.running = brokertest.Start(b.t, initialized(b.t, b.dir), func(c *broker.Config) {
		c.DataDir = filepath.Join(b.dir, "data")
		c.TenantsFile = filepath.Join(b.dir, "tenants.yaml")
	})
	b.address, b.http = b.running.SASL, b.running.HTTP
}

func (b *declaringBroker) declare(entries ...string) {
	b.replace("tenants.yaml", tenantsOf(entries...))
}

func tenantsOf(entries ...string) string {
	return "version: 2\ntenants:\n- {" + strings.Join(entries, "}\n- {") + "}\n"
}

func (b sharedBroker) replace(name, text string) {
	path := filepath.Join(b.dir, name)
	b.check(os.WriteFile(path+".new", []byte(text), 0o600))
	b.check(os.Rename(path+".new", path))
}

// awaitList waits until the output of tenant list matches, and returns the last submatch.
func (b sharedBroker) awaitList(pattern string) string {
	b.t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		out := b.must("tenant list")
		if match := regexp.MustCompile(pattern).FindStringSubmatch(out); match != nil {
			return match[len(match)-1]
		}
		if time.Now().After(deadline) {
			b.t.Fatalf("no match for %s in:\n%s", pattern, out)
		}
	}
}

const (
	nothingPending   = `(yes|no) +\S+\n$`
	finishingCommand = `.*run kaasd (.*)\)`
)

func TestTenantFileKeepsWhatTheAPIHasSet(t *testing.T) {
	t.Parallel()
	b := startDeclaring(t, "name: shop, namespace: true, produce: 20MiB", "name: ads")
	b.want("tenant describe shop", `admins +shop\n`, "matches the tenant file")
	b.check(b.connect().AlterClusterConfigs(t.Context(), client.Configs{"kaasd.tenant.shop.produce": new("1MiB")}, false))
	b.declare("name: shop, namespace: true, produce: 20MiB, fetch: 7MiB", "name: ads")
	b.restart()
	b.want("tenant list", `shop\. +1MiB +7MiB`)
	resolved := mustRun(t, nil, "quota", "resolve", "--user", "shop", "--http", "http://"+b.running.HTTP)
	for _, want := range []string{`produce +1 MiB/s +tenant +override`, `fetch +7 MiB/s +tenant +tenant file`, `topics .* tenant file`} {
		if !regexp.MustCompile(want).MatchString(resolved) {
			t.Errorf("no match for %s in:\n%s", want, resolved)
		}
	}
	shop := b.addUser("shop")
	shop.want("tenant describe", "produce differs from the tenant file, which has 20MiB")
	shop.want("tenant describe -o json", `"in_file": ?"20MiB"`)

	for text, want := range map[string]string{"": "the file is empty", "tenants: [": `tenants\.yaml:1`} {
		b.replace("tenants.yaml", text)
		b.awaitList(`(?s)ads.*shop\. +1MiB +7MiB.*not active: .*` + want)
	}
	b.check(os.Remove(filepath.Join(b.dir, "tenants.yaml")))
	b.awaitList(`(?s)ads.*shop\. +1MiB +7MiB.*no such file`)
	shop.wantWithout("tenant list", "warning")
	if value, _ := shop.connect().ClusterConfig(t.Context(), "kaasd.tenant.ads.file"); value != nil {
		t.Errorf("a member reads %s about another tenant", *value)
	}

	b.declare("name: shop, namespace: true, produce: 30MiB", "name: ads")
	b.awaitList(`shop\. +30MiB +- .*` + nothingPending)
}

func TestTenantFileNamesTheCommandThatFinishesAChange(t *testing.T) {
	t.Parallel()
	b := startDeclaring(t, "name: old", "name: web")
	b.must("topic create shop.orders")
	b.addUser("bank.app")
	b.addUser("old").must("topic create old.t")
	b.wantError("tenant delete old --delete-data --yes", exit.Rejected, `declares tenant "old"`)
	b.as("old").want("topic list", `old\.t`)
	all := client.Configs{"kaasd.tenant.web.users": nil, "kaasd.tenant.web.admins": nil, "kaasd.tenant.web.prefix": nil}
	if err := b.connect().AlterClusterConfigs(t.Context(), all, false); err == nil || !strings.Contains(err.Error(), "declares") {
		t.Errorf("deleting the keys: got %v, want a rejection", err)
	}

	b.declare("name: shop", "name: bank", "name: ads", "name: web, prefix: www.")
	b.must(b.awaitList(`tenant shop is pending: .*shop\.orders` + finishingCommand))
	b.must("tenant describe ads")
	b.wantError("tenant describe bank", exit.Rejected, "tenant bank is pending")
	b.wantError("tenant apply DIR/tenants.yaml --adopt --only=", exit.Usage, "must not be empty")
	b.wantError("tenant apply DIR/tenants.yaml --only bnak", exit.Usage, `no tenant "bnak"`)
	b.must(b.awaitList(`tenant bank is pending: .*bank\.app` + finishingCommand))
	b.must(b.awaitList(`tenant web is pending: .*prefix` + finishingCommand))
	b.must(b.awaitList(`tenant old is pending`+finishingCommand) + " --yes")
	b.awaitList(nothingPending)

	b.declare("name: shop", "name: bank, users: [bank]", "name: ads", "name: web, prefix: www.")
	b.awaitList(`tenant bank is pending: .*still has a SCRAM credential`)
}

func TestMemberThatTheFileRemovesIsDeniedWhileItsEntryIsPending(t *testing.T) {
	t.Parallel()
	const shop, bank = "name: shop, namespace: true, users: [shop, shop.*, ann, bob]", "name: bank, namespace: true"
	b := startDeclaring(t, shop, bank)
	ann, bob, app := b.addUser("ann"), b.addUser("bob"), b.addUser("shop.app")
	ann.must("topic create orders")
	for _, entries := range [][]string{
		{"name: shop, namespace: true, users: [shop, shop.*, bob]", bank},
		{"name: shop, namespace: true, users: [shop, shop.*, bob]", bank + ", users: [bank, ann]"},
	} {
		b.declare(entries...)
		b.awaitList(`tenant shop is pending`)
		for range 2 {
			var retries sync.WaitGroup
			for range 25 { // more than the limit on failed logins allows
				retries.Go(func() {
					if code, got := ann.run("topic list"); code != exit.Rejected || !strings.Contains(got, `removes the user "ann"`) {
						t.Errorf("%q: got exit %d and %s, want a rejection of ann", entries, code, got)
					}
				})
			}
			retries.Wait()
			bob.want("topic list", "orders")
			app.want("topic list", "orders")
			b.restart()
			ann, bob, app = b.as("ann"), b.as("bob"), b.as("shop.app")
		}
		b.declare(shop, bank)
		b.awaitList(nothingPending)
		ann.want("topic list", "orders")
	}
	b.declare(bank)
	b.awaitList(`tenant shop is pending: it is no longer in the file`)
	ann.want("topic list", "orders")
}

func TestTenantFileTakesDeclaredLoginsButDivertsNone(t *testing.T) {
	t.Parallel()
	b := startDeclaring(t, "name: ads")
	b.must("topic create invoices")
	user := func(name, topic string) string {
		return `{"username": "` + name + `", "authType": "tls", "tlsCN": "` + name + `", "quotas": {"producerMaxByteRatePerBroker": 1024},
			"acls": [{"resource": {"type": "topic", "name": "` + topic + `"}, "operations": ["Write"]}]},`
	}
	path := filepath.Join(b.dir, "credentials.json")
	mustRun(t, nil, "user", "add", "shop", "--generate", "--file", path)
	text, err := os.ReadFile(path)
	b.check(err)
	b.running.Stop()
	edit := strings.NewReplacer(`"users": [`, `"users": [`+user("shop.app", "shop.t")+user("legacy", "invoices"), `"version": 1`, `"version": 2`)
	b.replace("credentials.json", edit.Replace(string(text)))
	b.restart()
	b.replace("draft.yaml", tenantsOf("name: ads", "name: shop, namespace: true"))
	b.must("tenant apply DIR/draft.yaml --dry-run")
	b.wantError("tenant create shop --namespace --dry-run", exit.Failed, "--adopt")
	b.addUser("bank")
	b.replace("draft.yaml", tenantsOf("name: bank"))
	b.wantError("tenant apply DIR/draft.yaml --dry-run", exit.Failed, "--adopt") // the broker would leave it pending
	b.running.Stop()
	b.declare("name: ads", "name: shop, namespace: true", "name: legacy, namespace: true")
	b.restart()
	b.want("tenant describe shop", "matches the tenant file")
	b.must(b.awaitList(`tenant legacy is pending: .*invoices` + finishingCommand))
	b.awaitList(nothingPending)
}

func TestConfigValidateChecksTheTenantFile(t *testing.T) {
	t.Parallel()
	const authorizer = "--authorizer-class-name=acl"
	for _, tt := range []struct {
		entry, flag string
		code        int
		want        string
	}{
		{"name: a", authorizer, exit.OK, "valid"},
		{"name: a, produce: fast", authorizer, exit.Input, ":3: produce"},
		{"name: a, imports: ", authorizer, exit.Input, "write []"},
		{"name: a, restricted: ", authorizer, exit.Input, "write []"},
		{"name: a, protected: ", authorizer, exit.Input, "write []"},
		{"name: a, self_service: ", authorizer, exit.Input, "write false"},
		{"name: a", "--quota-model=kafka", exit.Input, "needs an authorizer"},
		{"name: a", "--allow-everyone-if-no-acl-found=true", exit.Usage, "conflicts with allow.everyone"},
	} {
		code, stdout, stderr := run(nil, "config", "validate", "--tenants-file", writeFile(t, tenantsOf(tt.entry)), tt.flag)
		if code != tt.code || !strings.Contains(stdout+stderr, tt.want) {
			t.Errorf("%s %s: got exit %d and %s%s, want %d and %q", tt.entry, tt.flag, code, stdout, stderr, tt.code, tt.want)
		}
	}
}

func TestTenantFileIsRecognizedInPlaceOfTheSettings(t *testing.T) {
	for _, text := range []string{
		"version: 2\r\ntenants: # teams\r\n  - {name: a}\r\n",
		`{"tenants": [{"name": "a", "users": ["a"]}]}`,
		"quota.model: kafka\ntenants:\n- name: a\n",
	} {
		code, _, stderr := run(nil, "config", "validate", writeFile(t, text))
		if code != exit.Input || !strings.Contains(stderr, "--tenants-file") {
			t.Errorf("%q: got exit %d and %s, want advice to use --tenants-file", text, code, stderr)
		}
	}
}

func TestLikelyTyposInTenantsGetAWarning(t *testing.T) {
	t.Parallel()
	b := startDeclaring(t, "name: shop")
	for _, tt := range []struct{ key, value, want string }{
		{"produce", "100Mb", "bytes, not bits"},
		{"max_connections", "2.000", "write 2000"},
		{"users", "[shop, \u201ckim\u201d]", "typographic quotes"},
		{"users", "[shop, shop.a shop.b]", "write shop.a,shop.b"},
		{"restricted", "[shop.a shop.b]", "write shop.a,shop.b"},
		{"admins", "[shop.a shop]", "write shop.a,shop"},
		{"restricted", "[shop.Kim Lee]", ""},
		{"users", "[shop, CN=Kim Lee]", ""},
	} {
		file := writeFile(t, tenantsOf("name: shop, "+tt.key+": "+tt.value))
		login := []string{"--dry-run", "--bootstrap-server", b.address, "--command-config", filepath.Join(b.dir, "admin.properties")}
		for _, args := range [][]string{
			{"config", "validate", "--authorizer-class-name=acl", "--tenants-file", file},
			append([]string{"tenant", "apply", file}, login...),
			append([]string{"tenant", "set", "shop", tt.key + "=" + tt.value}, login...),
		} {
			code, _, stderr := run(nil, args...)
			warns := strings.Contains(stderr, tt.key+": ")
			if code != exit.OK || warns != (tt.want != "") || !strings.Contains(stderr, tt.want) {
				t.Errorf("%s with %s: got exit %d and %s, want 0 and %q", args[1], tt.value, code, stderr, tt.want)
			}
		}
	}
}
