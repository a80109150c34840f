//go:build e2e

package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"kaasd/test/harness"
)

// roundBatches keeps a round short, so that both sides of a ratio meet the same state of the machine.
const roundBatches = 500

// securedBroker has an authorizer, and the users admin, t998 and t999. Their password is "secret".
type securedBroker struct {
	*harness.Broker
	admin *kadm.Client
}

func loginAs(user string) kgo.Opt {
	return kgo.SASL(plain.Auth{User: user, Pass: "secret"}.AsMechanism())
}

func runSecured(b *testing.B) securedBroker {
	const user = `{"username": %q, "authType": "plain", "plainPassword": "secret"}`
	path := filepath.Join(b.TempDir(), "credentials.json")
	check(b, os.WriteFile(path, fmt.Appendf(nil, `{"users": [`+user+`,`+user+`,`+user+`]}`, "admin", "t998", "t999"), 0o600))
	broker := harness.RunSingleNode(b, "--listener-security-protocol-map", "PLAINTEXT:SASL_PLAINTEXT", "--credentials-file", path,
		"--sasl-enabled-mechanisms", "PLAIN", "--authorizer-class-name", "acl", "--super-users", "User:admin")
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.Address), loginAs("admin"))
	check(b, err)
	b.Cleanup(client.Close)
	return securedBroker{broker, kadm.NewClient(client)}
}

// storeTenants stores t0 to t999, each with every limit, and then more keys.
func (s securedBroker) storeTenants(b *testing.B, more ...kadm.AlterConfig) {
	for i := range 1000 {
		name := fmt.Sprint("t", i)
		for key, value := range map[string]string{
			"users": name + "," + name + ".*", "admins": name, "prefix": name + ".", "produce": "1TB", "fetch": "1TB", "request": "10000",
			"max_storage": "1TB", "max_partitions": "100", "max_groups": "100", "max_transactional_ids": "100",
		} {
			more = append(more, kadm.AlterConfig{Name: "kaasd.tenant." + name + "." + key, Value: &value})
		}
	}
	altered, err := s.admin.AlterBrokerConfigs(b.Context(), more)
	check(b, err)
	check(b, altered[0].Err)
}

// BenchmarkTenantsStored compares broker CPU per GB of 16 KiB batches for a user with a
// prefixed ACL on a broker without tenants, and for a member of one of 1,000 stored tenants.
//
// Measured with 0.7.0 on 2 cores of a Xeon at 2 GHz, Linux 6.18, and -benchtime 151x:
// both cost the same.
func BenchmarkTenantsStored(b *testing.B) {
	without, with := runSecured(b), runSecured(b)
	_, err := without.admin.CreateACLs(b.Context(),
		kadm.NewACLs().Topics("t999.").ResourcePatternType(kadm.ACLPatternPrefixed).Allow("User:t999").Operations(kadm.OpAll))
	check(b, err)
	with.storeTenants(b)
	round := func(s securedBroker) func() float64 {
		return cpuPerGB(b, s.Broker, roundBatches, tenantProducer(b, s.Broker, "t999.orders", cpuBatchBytes, loginAs("t999")))
	}
	reportRatio(b, "cpu-s/GB", round(without), round(with))
}

// BenchmarkTenantsNamespace compares broker CPU per GB of 16 KiB batches. "member" compares a
// tenant without a namespace with one that has it, on one broker. "outsider" compares the first
// tenant on brokers without and with that namespace.
//
// Measured with 0.7.0 on 2 cores of a Xeon at 2 GHz, Linux 6.18, and -benchtime 151x:
// a namespace adds 3 to 4%, within the noise of 5%.
func BenchmarkTenantsNamespace(b *testing.B) {
	without, with := runSecured(b), runSecured(b)
	without.storeTenants(b)
	with.storeTenants(b, kadm.AlterConfig{Name: "kaasd.tenant.t999.namespace", Value: new("true")})
	for _, direction := range []string{"produce", "fetch"} {
		round := func(b *testing.B, s securedBroker, user, topic string) func() float64 {
			transfer := tenantProducer(b, s.Broker, topic, cpuBatchBytes, loginAs(user), namedTopics())
			if direction == "fetch" {
				transfer = firstBatchFetcher(b, s, user, topic)
			}
			return cpuPerGB(b, s.Broker, roundBatches, transfer)
		}
		b.Run(direction+"/member", func(b *testing.B) {
			reportRatio(b, "cpu-s/GB", round(b, with, "t998", "t998.orders"), round(b, with, "t999", "orders"))
		})
		b.Run(direction+"/outsider", func(b *testing.B) {
			reportRatio(b, "cpu-s/GB", round(b, without, "t998", "t998.orders"), round(b, with, "t998", "t998.orders"))
		})
	}
}

// firstBatchFetcher returns a function that fetches the first batch of a topic.
func firstBatchFetcher(b *testing.B, s securedBroker, user, topic string) func() {
	client, err := kgo.NewClient(kgo.SeedBrokers(s.Address), loginAs(user), namedTopics())
	check(b, err)
	b.Cleanup(client.Close)
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.PartitionMaxBytes = 1
	req := kmsg.NewPtrFetchRequest()
	req.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	return func() {
		resp, err := req.RequestWith(b.Context(), client.SeedBrokers()[0])
		check(b, err)
		if got := len(resp.Topics[0].Partitions[0].RecordBatches); got < cpuBatchBytes {
			b.Fatalf("fetched %d bytes", got)
		}
	}
}

// namedTopics limits a client to the versions of Produce and Fetch that carry topic names. In later
// ones, a namespace has nothing to translate.
func namedTopics() kgo.Opt {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.Produce.Int16(), 12)
	versions.SetMaxKeyVersion(kmsg.Fetch.Int16(), 12)
	return kgo.MaxVersions(versions)
}
