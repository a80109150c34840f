package integration

import (
	"crypto/pbkdf2"
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// upsertScram sets a credential with AlterUserScramCredentials.
func (p *rawClient) upsertScram(a account) {
	p.t.Helper()
	const iterations = 4096
	salt := []byte("a salt of the test")
	salted, err := pbkdf2.Key(a.mechanism.Hash, a.password, salt, iterations, a.mechanism.KeySize())
	if err != nil {
		p.t.Fatal(err)
	}
	p.alterScram(&message.AlterUserScramCredentialsRequest{Upsertions: []message.AlterUserScramCredentialsUpsertion{{
		Name: a.name, Mechanism: int8(a.mechanism), Iterations: iterations, Salt: salt, SaltedPassword: salted,
	}}})
}

func (p *rawClient) deleteScram(a account) {
	p.t.Helper()
	p.alterScram(&message.AlterUserScramCredentialsRequest{
		Deletions: []message.AlterUserScramCredentialsDeletion{{Name: a.name, Mechanism: int8(a.mechanism)}},
	})
}

func (p *rawClient) alterScram(req *message.AlterUserScramCredentialsRequest) {
	p.t.Helper()
	for _, r := range call[message.AlterUserScramCredentialsResponse](p, 0, req).Results {
		if r.ErrorCode != kafka.NoError {
			p.t.Fatalf("%s: %s %s", r.User, r.ErrorCode, *r.ErrorMessage)
		}
	}
}

// loginAs authenticates as a and returns the final error code.
func (p *rawClient) loginAs(a account) kafka.Code {
	p.t.Helper()
	all, _ := authenticate(p, a.saslMechanism(), func() {})
	return all[len(all)-1].ErrorCode
}

// Deleting a user's last credential closes the user's connections. The connection that
// sent the request gets its response first.
func TestDeletingLastCredentialClosesConnections(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, func(c *broker.Config) { c.Access.SuperUsers = []string{"User:ANONYMOUS", "User:u"} })
	admin := dial(t, b.Plain)
	one, two := account{"u", "one", kafka.ScramSHA256}, account{"u", "two", kafka.ScramSHA512}
	admin.upsertScram(one)
	admin.upsertScram(two)
	kept := dial(t, b.SASL)
	admin.upsertScram(account{"v", "v", kafka.ScramSHA256})
	kept.loginAs(account{"v", "v", kafka.ScramSHA256})
	session, requester := dial(t, b.SASL), dial(t, b.SASL)
	session.loginAs(one)
	requester.loginAs(two)
	admin.deleteScram(two)
	session.versions()
	requester.deleteScram(one)
	requester.expectClosed()
	session.expectClosed()
	kept.versions()
}

func TestAPICredentialsSurviveRestart(t *testing.T) {
	t.Parallel()
	dataDir := withTempDataDir(t)
	b := brokertest.Start(t, dataDir)
	admin := dial(t, b.Plain)
	kept, deleted := account{"stays", "s", kafka.ScramSHA512}, account{"goes", "g", kafka.ScramSHA512}
	admin.upsertScram(kept)
	admin.upsertScram(deleted)
	admin.deleteScram(deleted)
	b.Stop()
	b = brokertest.Start(t, dataDir)
	for user, want := range map[account]kafka.Code{kept: kafka.NoError, deleted: kafka.SASLAuthenticationFailed} {
		if got := dial(t, b.SASL).loginAs(user); got != want {
			t.Errorf("%s: %s", user.name, got)
		}
	}
}

func TestCredentialDeletionFailsPendingLogin(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	admin := dial(t, b.Plain)
	apiUser := account{"u", "u-secret", kafka.ScramSHA512}
	admin.upsertScram(apiUser)
	p := dial(t, b.SASL)
	all, _ := authenticate(p, apiUser.saslMechanism(), func() { admin.deleteScram(apiUser) })
	if got := all[len(all)-1].ErrorCode; got != kafka.SASLAuthenticationFailed {
		t.Errorf("got %s, want SASL_AUTHENTICATION_FAILED", got)
	}
	p.expectClosed()
}

// kafka-configs.sh sends DescribeUserScramCredentials when it describes user quotas.
func TestScramUsersAreDescribed(t *testing.T) {
	t.Parallel()
	b, _ := startWithCredentials(t, credentials(t, alice, carol, account{"dave", "d-secret", kafka.ScramSHA256}))
	p := dial(t, b.Plain)
	describe := func(names ...string) map[string]kafka.Code {
		req := &message.DescribeUserScramCredentialsRequest{}
		for _, n := range names {
			req.Users = append(req.Users, message.DescribeUserScramCredentialsUser{Name: n})
		}
		resp := call[message.DescribeUserScramCredentialsResponse](p, 0, req)
		if resp.ErrorCode != kafka.NoError {
			t.Fatalf("%v: %s", names, resp.ErrorCode)
		}
		codes := map[string]kafka.Code{}
		for _, r := range resp.Results {
			codes[r.User] = r.ErrorCode
			for _, c := range r.CredentialInfos {
				if want := map[string]int8{"dave": 1, "carol": 2}[r.User]; c.Mechanism != want || c.Iterations < 4096 {
					t.Errorf("%s: mechanism %d, %d iterations", r.User, c.Mechanism, c.Iterations)
				}
			}
		}
		return codes
	}
	if got := describe(); len(got) != 2 || got["carol"] != 0 || got["dave"] != 0 {
		t.Errorf("all users: got %v, want carol and dave", got)
	}
	const noSuch = kafka.Code(91) // RESOURCE_NOT_FOUND
	if got := describe("carol", "alice", "nobody"); len(got) != 3 || got["carol"] != 0 || got["alice"] != noSuch || got["nobody"] != noSuch {
		t.Errorf("by name: %v", got)
	}
}
