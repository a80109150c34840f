package integration

import (
	"encoding/base64"
	"math"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sasl/scram"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/config"
	"kaasd/internal/kafka"
)

type issuedToken = message.CreateDelegationTokenResponse

func withTokenKey(key string) func(*broker.Config) {
	return func(c *broker.Config) { c.Delegation.SecretKey = key }
}

func (p *rawClient) createToken(owner string, renewers ...message.DelegationTokenPrincipal) *issuedToken {
	return call[issuedToken](p, 3, &message.CreateDelegationTokenRequest{OwnerPrincipalType: new("User"), OwnerPrincipalName: &owner, Renewers: renewers})
}

func (p *rawClient) renewToken(token *issuedToken) kafka.Code {
	return call[message.RenewDelegationTokenResponse](p, 2, &message.RenewDelegationTokenRequest{Hmac: token.Hmac, RenewPeriodMs: -1}).ErrorCode
}

func (p *rawClient) expireToken(token *issuedToken, periodMs int64) *message.ExpireDelegationTokenResponse {
	return call[message.ExpireDelegationTokenResponse](p, 2, &message.ExpireDelegationTokenRequest{Hmac: token.Hmac, ExpiryTimePeriodMs: periodMs})
}

func (p *rawClient) countTokens(owners ...message.DelegationTokenPrincipal) int {
	return len(call[message.DescribeDelegationTokenResponse](p, 3, &message.DescribeDelegationTokenRequest{Owners: owners}).Tokens)
}

func (p *rawClient) loginWithToken(token *issuedToken) kafka.Code {
	login := scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.Hmac), IsToken: true}
	steps, _ := authenticate(p, login.AsSha256Mechanism(), func() {})
	return steps[len(steps)-1].ErrorCode
}

func expectEqual[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

func TestDelegationTokenLifecycle(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, withCredentials(t, credentials(t, alice, bob)), withTokenKey("key"))
	owner, other, worker := dialAs(t, b.SASL, alice.name, alice.password), dialAs(t, b.SASL, bob.name, bob.password), dial(t, b.SASL)
	renewer := message.DelegationTokenPrincipal{PrincipalType: "User", PrincipalName: bob.name}
	token, shared := owner.createToken(""), owner.createToken("", renewer)
	expectEqual(t, "validity", token.ExpiryTimestampMs-token.IssueTimestampMs, 86_400_000)
	expectEqual(t, "filtered tokens", owner.countTokens(renewer), 1)
	expectEqual(t, "anonymous", dial(t, b.Plain).createToken("").ErrorCode, kafka.DelegationTokenRequestNotAllowed)
	expectEqual(t, "group as renewer", owner.createToken("", message.DelegationTokenPrincipal{PrincipalType: "Group"}).ErrorCode, kafka.InvalidPrincipalType)

	expectEqual(t, "login", worker.loginWithToken(token), kafka.NoError)
	expectEqual(t, "wrong HMAC", dial(t, b.SASL).loginWithToken(&issuedToken{TokenID: token.TokenID, Hmac: shared.Hmac}), kafka.SASLAuthenticationFailed)
	expectEqual(t, "renewal by another user", other.renewToken(token), kafka.DelegationTokenOwnerMismatch)
	expectEqual(t, "renewal by a renewer", other.renewToken(shared), kafka.NoError)
	expectEqual(t, "longest expiry", owner.expireToken(token, math.MaxInt64).ExpiryTimestampMs, token.MaxTimestampMs)
	expectEqual(t, "token from a token", worker.createToken("").ErrorCode, kafka.DelegationTokenRequestNotAllowed)

	owner.expireToken(token, 0)
	worker.expectClosed()
	expectEqual(t, "expired login", dial(t, b.SASL).loginWithToken(token), kafka.SASLAuthenticationFailed)
	expectEqual(t, "expired renewal", owner.renewToken(token), kafka.DelegationTokenExpired)
	owner.expireToken(shared, -1)
	expectEqual(t, "deleted login", dial(t, b.SASL).loginWithToken(shared), kafka.SASLAuthenticationFailed)
	expectEqual(t, "deleted renewal", owner.renewToken(shared), kafka.DelegationTokenNotFound)
}

func TestDelegationTokensAcrossRestarts(t *testing.T) {
	t.Parallel()
	users, dir := credentials(t, alice), withDataDir(t.TempDir())
	b := brokertest.Start(t, withCredentials(t, users), dir, withTokenKey("key"), func(c *broker.Config) { c.Delegation.CheckInterval = 10 * time.Millisecond })
	owner := dialAs(t, b.SASL, alice.name, alice.password)
	token := owner.createToken("")
	owner.expireToken(owner.createToken(""), 0)
	eventually(t, "the expired token is deleted", func() bool { return owner.countTokens() == 1 })
	for key, want := range map[string]kafka.Code{"key": kafka.NoError, "new key": kafka.DelegationTokenNotFound, "": kafka.DelegationTokenAuthDisabled} {
		b.Stop()
		b = brokertest.Start(t, withCredentials(t, users), dir, withTokenKey(key))
		expectEqual(t, "renewal", dialAs(t, b.SASL, alice.name, alice.password).renewToken(token), want)
		expectEqual(t, "login succeeds", dial(t, b.SASL).loginWithToken(token) == kafka.NoError, want == kafka.NoError)
	}
}

func TestDelegationTokenACLs(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, withCredentials(t, credentials(t, alice, bob)), withTokenKey("key"), func(c *broker.Config) {
		c.Access = config.Access{Enabled: true, SuperUsers: []string{"User:alice"}}
	})
	admin, user := dialAs(t, b.SASL, alice.name, alice.password), dialAs(t, b.SASL, bob.name, bob.password)
	allow := func(op kafka.Operation, resource kafka.ResourceType, name string) {
		const literal, allowed = 3, 3
		call[message.CreateAclsResponse](admin, 3, &message.CreateAclsRequest{Creations: []message.CreateAclsCreation{{
			ResourceType: int8(resource), ResourceName: name, ResourcePatternType: literal, Principal: "User:bob", Host: "*", Operation: int8(op), PermissionType: allowed,
		}}})
	}
	token := admin.createToken("")
	admin.createToken("carol")
	expectEqual(t, "tokens without ACLs", user.countTokens(), 0)
	allow(kafka.OpDescribe, kafka.ResourceDelegationToken, token.TokenID)
	expectEqual(t, "tokens with DESCRIBE", user.countTokens(), 1)
	allow(kafka.OpDescribeTokens, kafka.ResourceUser, "User:carol")
	expectEqual(t, "tokens with DESCRIBE_TOKENS", user.countTokens(), 2)
	expectEqual(t, "creation without ACLs", user.createToken("carol").ErrorCode, kafka.DelegationTokenAuthorizationFailed)
	allow(kafka.OpCreateTokens, kafka.ResourceUser, "User:carol")
	expectEqual(t, "creation with CREATE_TOKENS", user.createToken("carol").ErrorCode, kafka.NoError)
}
