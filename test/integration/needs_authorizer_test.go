//go:build !nocluster

package integration

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/config"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

var alicesTopic = kafka.ACL{
	Type: kafka.ResourceTopic, Name: "private", Principal: "User:alice", Operation: kafka.OpRead, Permission: kafka.PermissionAllow,
}

func withNamedAuthorizer(c *broker.Config) {
	c.Access = config.Access{Enabled: true, SuperUsers: []string{"User:ANONYMOUS"}}
}

func wantAuthorizerRefusal(t *testing.T, what string, err error) {
	t.Helper()
	for _, part := range []string{"TOPIC:private", "authorizer.class.name=acl", "super.users=User:"} {
		if !strings.Contains(fmt.Sprint(err), part) {
			t.Errorf("%s: got %v, want an error with %q", what, err, part)
		}
	}
}

func TestStoredAllowRuleStopsAStartThatChangesNothing(t *testing.T) {
	t.Parallel()
	fs := vfs.NewCrash("/data")
	b := brokertest.Start(t, onCrashFS(fs, storage.FlushAlways, "boot"), withNamedAuthorizer)
	noErrors(t, dial(t, b.Plain).addACL(alicesTopic))
	running := config.Default()
	onCrashFS(fs, storage.FlushAlways, "boot")(&running)
	wantAuthorizerRefusal(t, "config validate beside the running broker", broker.CheckFiles(running, zap.NewNop()))
	killed := fs.AfterKill()
	b.Stop()
	noLogins := func(c *broker.Config) { c.Listeners = c.Listeners[:1] }
	for name, fs := range map[string]*vfs.Crash{"after a stop": fs.AfterKill(), "after a kill": killed} {
		onDisk := onCrashFS(fs, storage.FlushAlways, "boot")
		wantAuthorizerRefusal(t, name, startError(t, onDisk))
		wantAuthorizerRefusal(t, name+", without logins", startError(t, onDisk, noLogins))
		cfg := config.Default()
		onDisk(&cfg)
		wantAuthorizerRefusal(t, name+", config validate", broker.CheckFiles(cfg, zap.NewNop()))
		if diff := cmp.Diff([]string(nil), fs.Calls()); diff != "" {
			t.Errorf("%s: the refusals have changed the directory: %s", name, diff)
		}
	}
}

func TestStoredAllowRuleStopsAStartThatMustRepairItsMetadata(t *testing.T) {
	t.Parallel()
	fs := vfs.NewCrash("/data")
	b := brokertest.Start(t, onCrashFS(fs, storage.FlushAlways, "boot"), withNamedAuthorizer)
	noErrors(t, dial(t, b.Plain).addACL(alicesTopic))
	fs = fs.AfterKill()
	file, err := fs.OpenWrite("/data/__kaasd_metadata-0/00000000000000000000.log")
	noErrors(t, err)
	size, _ := file.Size()
	_, err = file.WriteAt([]byte("torn"), size)
	noErrors(t, err)
	wantAuthorizerRefusal(t, "start", startError(t, onCrashFS(fs, storage.FlushAlways, "boot")))
}

func TestStoredAllowRuleStopsTheFirstBrokerOfACluster(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 1, withNamedAuthorizer)
	noErrors(t, dial(t, c.Broker(1).Plain).addACL(alicesTopic))
	c.Stop(1)
	_, err := c.Try(1, func(c *broker.Config) { c.Access = config.Access{} })
	wantAuthorizerRefusal(t, "start", err)
}

func TestAllowRuleInTheFileStopsAStart(t *testing.T) {
	t.Parallel()
	file := withCredentials(t, `{"version":2,"users":[{"username":"alice","authType":"external",
		"acls":[{"resource":{"type":"topic","name":"private"},"operations":["Read"]}]}]}`)
	wantAuthorizerRefusal(t, "start", startError(t, file))
}

func TestDeniedDescriptionNamesItsRule(t *testing.T) {
	t.Parallel()
	deny := kafka.ACL{
		Type: kafka.ResourceCluster, Name: kafka.Cluster.Name, Principal: "User:alice",
		Operation: kafka.OpDescribeConfigs, Permission: kafka.PermissionDeny,
	}
	for want, named := range map[string]bool{"the rule DENY User:alice": false, "needs an ALLOW rule for DESCRIBE_CONFIGS": true} {
		b := brokertest.Start(t, withCredentials(t, credentials(t, alice)), func(c *broker.Config) { c.Access.Enabled = named })
		if !named {
			noErrors(t, dial(t, b.Plain).addACL(deny))
		}
		got := call[message.DescribeConfigsResponse](dialAs(t, b.SASL, alice.name, alice.password), 4, &message.DescribeConfigsRequest{
			Resources: []message.DescribeConfigsResource{{ResourceType: brokerConfigType, ResourceName: "1"}},
		}).Results[0]
		if text := deref(got.ErrorMessage); !strings.Contains(text, want) || strings.Contains(text, "super.users") {
			t.Errorf("got %q, want %q and no advice on super.users", text, want)
		}
	}
}

func TestMissingAdministratorIsLogged(t *testing.T) {
	t.Parallel()
	operator := account{"admin", "o-secret", kafka.ScramUnknown}
	path := filepath.Join(t.TempDir(), "credentials.json")
	replaceFile(t, path, credentials(t, alice))
	core, logs := observer.New(zap.WarnLevel)
	b := brokertest.StartLogged(t, zap.New(core), func(c *broker.Config) { c.Listeners, c.CredentialsFile = c.Listeners[1:], path })
	for i, step := range []struct {
		users []account
		want  int
	}{{[]account{alice}, 1}, {[]account{alice, bob}, 1}, {[]account{alice, operator}, 1}, {[]account{alice}, 2}} {
		reloadCredentials(t, b, path, credentials(t, step.users...))
		expectEqual(t, fmt.Sprint("warnings after step ", i), logs.FilterMessageSnippet("no login can change quotas").Len(), step.want)
	}
}

func TestClusterThatIsOpenToEveryLoginIsLogged(t *testing.T) {
	t.Parallel()
	const closing = `{"resource":{"type":"cluster"},"operations":["Describe"]}`
	for rule, want := range map[string]int{"": 1, closing: 0} {
		core, logs := observer.New(zap.WarnLevel)
		file := withCredentials(t, `{"version":2,"users":[{"username":"*","authType":"external","acls":[`+rule+`]}]}`)
		brokertest.StartLogged(t, zap.New(core), file, withNamedAuthorizer, func(c *broker.Config) { c.Access.AllowEveryoneIfNoACL = true })
		expectEqual(t, "warnings with the rule "+rule, logs.FilterMessageSnippet("every login can change quotas").Len(), want)
	}
}

func TestRemovedUserLosesItsTokens(t *testing.T) {
	t.Parallel()
	dir, path := withTempDataDir(t), filepath.Join(t.TempDir(), "credentials.json")
	carol := account{"carol", "c-secret", kafka.ScramUnknown}
	replaceFile(t, path, credentials(t, alice, bob, carol))
	file := func(c *broker.Config) { c.CredentialsFile = path }
	b := brokertest.Start(t, dir, file, withTokenKey("key"))
	changeDave := func(req *message.AlterUserScramCredentialsRequest) {
		expectEqual(t, "dave's password", call[message.AlterUserScramCredentialsResponse](dial(t, b.Plain), 0, req).Results[0].ErrorCode, kafka.NoError)
	}
	changeDave(&message.AlterUserScramCredentialsRequest{Upsertions: []message.AlterUserScramCredentialsUpsertion{{
		Name: "dave", Mechanism: 1, Iterations: 4096, Salt: []byte("salt"), SaltedPassword: make([]byte, 32),
	}}})
	noErrors(t, dial(t, b.Plain).addACL(kafka.ACL{
		Type: kafka.ResourceUser, Name: "*", Principal: "User:carol", Operation: kafka.OpCreateTokens, Permission: kafka.PermissionAllow,
	}))
	tokens := map[string]*issuedToken{}
	for owner, by := range map[string]account{"alice": alice, "bob": bob, "carol": carol, "dave": carol, "job": carol} {
		tokens[owner] = dialAs(t, b.SASL, by.name, by.password).createToken(owner)
	}
	want := func(when, owners string) {
		t.Helper()
		for owner, token := range tokens {
			works := dial(t, b.SASL).loginWithToken(token) == kafka.NoError
			expectEqual(t, when+": the token of "+owner, works, strings.Contains(owners, owner))
		}
	}
	worker := dial(t, b.SASL)
	expectEqual(t, "the worker's login", worker.loginWithToken(tokens["alice"]), kafka.NoError)
	reloadCredentials(t, b, path, credentials(t, bob, carol))
	worker.expectClosed()
	changeDave(&message.AlterUserScramCredentialsRequest{Deletions: []message.AlterUserScramCredentialsDeletion{{Name: "dave", Mechanism: 1}}})
	want("after the removals", "bob carol job")
	b.Stop()
	replaceFile(t, path, credentials(t, alice, carol))
	b = brokertest.Start(t, dir, file, withTokenKey("key"))
	want("after a removal during a stop", "carol job")
}
