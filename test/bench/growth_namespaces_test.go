//go:build e2e

package bench

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/test/harness"
)

// namespaces measures the listings of one namespace's admin beside n namespaces.
func (g *growth) namespaces() {
	const user = `{"username": %q, "authType": "plain", "plainPassword": "secret"}`
	path := filepath.Join(g.b.TempDir(), "credentials.json")
	check(g.b, os.WriteFile(path, fmt.Appendf(nil, `{"users": [`+user+`,`+user+`]}`, "admin", "t5"), 0o600))
	g.broker = harness.RunBroker(g.b, "--listener-security-protocol-map", "PLAINTEXT:SASL_PLAINTEXT", "--credentials-file", path,
		"--sasl-enabled-mechanisms", "PLAIN", "--authorizer-class-name", "acl", "--super-users", "User:admin",
		"--quota-model", "kafka", "--memory-limit", "4GiB")
	connect := func(user string) *kgo.Client {
		client, err := kgo.NewClient(kgo.SeedBrokers(g.broker.Address), loginAs(user))
		check(g.b, err)
		g.b.Cleanup(client.Close)
		return client
	}
	operator := connect("admin")
	store := func(configs ...kadm.AlterConfig) {
		altered, err := kadm.NewClient(operator).AlterBrokerConfigs(g.b.Context(), configs)
		check(g.b, err)
		check(g.b, altered[0].Err)
	}
	var configs []kadm.AlterConfig
	for i := range g.n {
		name := fmt.Sprint("t", i)
		for key, value := range map[string]string{"users": name + "," + name + ".*", "admins": name, "prefix": name + ".", "namespace": "true"} {
			configs = append(configs, kadm.AlterConfig{Name: "kaasd.tenant." + name + "." + key, Value: &value})
		}
	}
	store(configs...)
	for i := range g.n {
		g.fillNamespace(operator, fmt.Sprint("t", i, ".item"))
	}
	g.listings(connect("t5").SeedBrokers()[0])
	rate := 0
	g.measure("rate", 50, func() {
		rate++
		store(kadm.AlterConfig{Name: "kaasd.tenant.t1.produce", Value: new(fmt.Sprint(rate, "MiB"))})
	})
}

// fillNamespace creates 10 topics with an ACL each, 20 groups, 5 transactional IDs, and a user with
// a password and a quota. Their names begin with stem.
func (g *growth) fillNamespace(operator *kgo.Client, stem string) {
	admin, broker, ctx := kadm.NewClient(operator), operator.SeedBrokers()[0], g.b.Context()
	var names []string
	for i := range 20 {
		names = append(names, fmt.Sprint(stem, i))
	}
	topics, err := admin.CreateTopics(ctx, 1, 1, nil, names[:10]...)
	check(g.b, err)
	check(g.b, topics.Error())
	for _, group := range names {
		resp, err := (&kmsg.OffsetCommitRequest{Group: group, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{{
			Topic: names[0], TopicID: topics[names[0]].ID, Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1),
		}}}).RequestWith(ctx, broker)
		check(g.b, err)
		check(g.b, kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
	}
	for _, id := range names[:5] {
		req := kmsg.InitProducerIDRequest{TransactionalID: &id, TransactionTimeoutMillis: 60_000, ProducerID: -1, ProducerEpoch: -1}
		resp, err := req.RequestWith(ctx, broker)
		check(g.b, err)
		check(g.b, kerr.ErrorForCode(resp.ErrorCode))
	}
	acls, err := admin.CreateACLs(ctx,
		kadm.NewACLs().Allow("User:lake").Topics(names[:10]...).ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead))
	check(g.b, err)
	check(g.b, acls[0].Err)
	users, err := admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: stem, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: stem}})
	check(g.b, err)
	check(g.b, users.Error())
	quotas, err := admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &stem}}, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1e6}},
	}})
	check(g.b, err)
	check(g.b, quotas[0].Err)
}

func (g *growth) listings(member *kgo.Broker) {
	requests := map[kmsg.Request]string{ // with a part of the response
		kmsg.NewPtrMetadataRequest():                     "item9",
		kmsg.NewPtrDescribeTopicPartitionsRequest():      "item9",
		kmsg.NewPtrDescribeLogDirsRequest():              "item9",
		kmsg.NewPtrListConfigResourcesRequest():          "item9",
		kmsg.NewPtrListGroupsRequest():                   "item19",
		kmsg.NewPtrListTransactionsRequest():             "item4",
		kmsg.NewPtrDescribeClientQuotasRequest():         "t5.item",
		kmsg.NewPtrDescribeUserSCRAMCredentialsRequest(): "t5.item",

		&kmsg.DescribeACLsRequest{ResourceType: 1, ResourcePatternType: 1, Operation: 1, PermissionType: 1}: "item9",
		&kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeBroker, ConfigNames: []string{"kaasd.tenant.t5.status"},
		}}}: "t5.status",
		&kmsg.ConsumerGroupHeartbeatRequest{
			Group: "regex", MemberID: "m", RebalanceTimeoutMillis: 60_000, SubscribedTopicRegex: new("item.*"),
			Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
		}: `"Partitions":[0]`,
	}
	for range 9 { // the median is reported
		for req, want := range requests {
			var resp kmsg.Response
			g.measure(kmsg.NameForKey(req.Key()), 200, func() {
				var err error
				resp, err = member.Request(g.b.Context(), req)
				check(g.b, err)
			})
			if text, _ := json.Marshal(resp); !strings.Contains(string(text), want) {
				g.b.Fatalf("got %T %s, want %s in it", resp, text, want)
			}
		}
	}
}
