//go:build !nocluster

package integration

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv/kvtest"
)

var (
	carolByAPI = account{"carol", "from-the-api", kafka.ScramSHA512}
	carolAnew  = account{"carol", "new-in-the-file", kafka.ScramSHA512}
)

// expectOnlyLogin checks that of carol's passwords, only want works. The zero account stands for none.
func expectOnlyLogin(t *testing.T, step string, b *brokertest.Broker, want account) {
	t.Helper()
	for _, a := range []account{carol, carolByAPI, carolAnew} {
		expectEqual(t, step+": login with "+a.password, dial(t, b.SASL).loginAs(a) == kafka.NoError, a == want)
	}
}

func TestEditOfTheFileDeletesThePasswordOfTheAPI(t *testing.T) {
	t.Parallel()
	const onlyQuota = `{"users":[{"username":"carol","authType":"external","quotas":{"producerMaxByteRatePerBroker":1000}}]}`
	b, path := startWithCredentials(t, `{"users":[]}`)
	dial(t, b.Plain).upsertScram(carolByAPI)
	reloadCredentials(t, b, path, onlyQuota)
	expectOnlyLogin(t, "an entry with only a quota", b, carolByAPI)

	session := dial(t, b.SASL)
	session.loginAs(carolByAPI)
	reloadCredentials(t, b, path, `{"users":[]}`)
	session.expectClosed()
	expectOnlyLogin(t, "the entry is removed", b, account{})

	dial(t, b.Plain).upsertScram(carolByAPI)
	reloadCredentials(t, b, path, credentials(t, carol))
	expectOnlyLogin(t, "a login is added", b, carol)
}

// The password in the file may be the lost one, so nothing but a change of that entry brings it back.
func TestTwoPasswordsStayUntilTheEntryChanges(t *testing.T) {
	t.Parallel()
	for _, isLate := range []bool{false, true} {
		path := filepath.Join(t.TempDir(), "credentials.json")
		options := []func(*broker.Config){withTempDataDir(t), func(c *broker.Config) { c.CredentialsFile = path }}
		b := brokertest.Start(t, options...)
		dial(t, b.Plain).upsertScram(carolByAPI)
		b.Stop()

		lost := credentials(t, carol)
		replaceFile(t, path, lost)
		if isLate {
			noErrors(t, os.Remove(path))
		}
		b = brokertest.Start(t, options...)
		reloadCredentials(t, b, path, lost)
		expectOnlyLogin(t, "after a restart", b, carolByAPI)
		reloadCredentials(t, b, path, strings.Replace(lost, `"username"`, `"quotas":{"requestPercentage":50},"username"`, 1))
		r := call[message.AlterUserScramCredentialsResponse](dial(t, b.Plain), 0, &message.AlterUserScramCredentialsRequest{
			Deletions: []message.AlterUserScramCredentialsDeletion{{Name: carol.name, Mechanism: int8(carol.mechanism)}},
		}).Results[0]
		expectEqual(t, "a removal through the API", r.ErrorCode, kafka.PolicyViolation)
		expectOnlyLogin(t, "after that and a new quota", b, carolByAPI)

		reloadCredentials(t, b, path, credentials(t, carolAnew))
		expectOnlyLogin(t, "after a new password", b, carolAnew)
	}
}

func TestFirstFileDeletesAPasswordFromThisRun(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "credentials.json")
	b := brokertest.Start(t, func(c *broker.Config) { c.CredentialsFile = path })
	dial(t, b.Plain).upsertScram(carolByAPI)
	reloadCredentials(t, b, path, credentials(t, carol))
	expectOnlyLogin(t, "the file has appeared", b, carol)
}

func TestDeletionOfAReplacedPasswordOutlastsAnOutage(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "credentials.json")
	replaceFile(t, path, `{"users":[]}`)
	c := brokertest.StartCluster(t, 1, func(c *broker.Config) { c.CredentialsFile, c.Network.FailedLoginsPerIP = path, 0 })
	b := c.Broker(1)
	dial(t, b.Plain).upsertScram(carolByAPI)
	c.Links(1).KV.SetHook(func(call kvtest.Call) fault.Fault {
		if call.Method == kvtest.Txn {
			return fault.Fault{Outcome: fault.Fail}
		}
		return fault.Fault{}
	})
	reloadCredentials(t, b, path, credentials(t, account{"carol", "readable", kafka.ScramUnknown}))
	hasScram := func() bool {
		req := &message.DescribeUserScramCredentialsRequest{}
		return len(call[message.DescribeUserScramCredentialsResponse](dial(t, b.Plain), 0, req).Results) > 0
	}
	c.Links(1).KV.SetHook(nil)
	eventually(t, "the password is deleted", func() bool { return !hasScram() })
}
