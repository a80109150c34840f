//go:build !nocluster

package integration

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// The requests are those that kafbat UI 1.5.0, Kafdrop 4.2.0, AKHQ and Redpanda Console send
// for their overviews. A console shows an error page or an offline cluster if one of them fails.
func TestConsolesOfMembers(t *testing.T) {
	t.Parallel()
	var accounts []account
	for _, name := range []string{"shop", "shop.app", "shop.viewer", "shop.new", "bank", "plain", "outsider"} {
		accounts = append(accounts, account{name: name, password: "secret"})
	}
	options := []func(*broker.Config){withAnonymousSuperUser, withCredentials(t, credentials(t, accounts...))}
	t.Run("one node", func(t *testing.T) { testConsoles(t, brokertest.Start(t, options...)) })
	t.Run("three brokers", func(t *testing.T) { testConsoles(t, brokertest.StartCluster(t, 3, options...).Brokers()...) })
}

func testConsoles(t *testing.T, brokers ...*brokertest.Broker) {
	noErrors(t, dial(t, brokers[0].Plain).alterTenants(
		"shop.users=shop,shop.*;shop.admins=shop;shop.prefix=shop.;shop.namespace=true;shop.restricted=shop.viewer,shop.new;"+
			"bank.users=bank;bank.prefix=bank.;bank.namespace=true;plain.users=plain;plain.prefix=plain.", false))
	operator := kadm.NewClient(newClient(t, brokers[0].Plain))
	for topic, group := range map[string]string{"shop.orders": "shop.billing", "bank.loans": "bank.audit"} {
		_, err := operator.CreateTopic(t.Context(), 3, 1, nil, topic)
		noErrors(t, err)
		offsets := kadm.Offsets{}
		offsets.AddOffset(topic, 0, 0, -1)
		eventually(t, "a commit", func() bool { return operator.CommitAllOffsets(t.Context(), group, offsets) == nil })
	}
	allow := func(acls *kadm.ACLBuilder) {
		results, err := operator.CreateACLs(t.Context(), acls.AllowHosts("*"))
		noErrors(t, err)
		for _, r := range results {
			noErrors(t, r.Err)
		}
	}
	viewer := func() *kadm.ACLBuilder {
		return kadm.NewACLs().Allow("User:shop.viewer").ResourcePatternType(kadm.ACLPatternPrefixed)
	}
	allow(viewer().Topics("shop.").Operations(kadm.OpRead, kadm.OpDescribe, kadm.OpDescribeConfigs))
	allow(viewer().Groups("shop.").Operations(kadm.OpDescribe))
	allow(kadm.NewACLs().Allow("User:outsider").Clusters().ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpDescribe))

	for _, b := range brokers {
		// The operator's requests also make this broker catch up with the changes above.
		end := describeQuorum(dial(t, b.Plain), 2).Topics[0].Partitions[0].HighWatermark
		if end <= 0 {
			t.Errorf("the operator's high watermark: got %d, want the metadata log's end", end)
		}
		outsider := describeQuorum(dialAs(t, b.SASL, "outsider", "secret"), 2)
		expectEqual(t, "high watermark with an ACL", outsider.Topics[0].Partitions[0].HighWatermark, end)
		plain := describeQuorum(dialAs(t, b.SASL, "plain", "secret"), 2)
		expectEqual(t, "quorum of a tenant without a namespace", plain.ErrorCode, kafka.ClusterAuthorizationFailed)
	}

	for user, want := range map[string]consoleView{
		"shop":        {topics: []string{"orders"}, groups: []string{"billing"}, listsACLs: true},
		"shop.app":    {topics: []string{"orders"}, groups: []string{"billing"}},
		"shop.viewer": {topics: []string{"orders"}, groups: []string{"billing"}},
		"shop.new":    {}, // restricted, and without an ACL
		"bank":        {topics: []string{"loans"}, groups: []string{"audit"}},
	} {
		t.Run(user, func(t *testing.T) {
			for _, b := range brokers {
				want.checkBroker(t, dialAs(t, b.SASL, user, "secret"), len(brokers))
			}
			login := kgo.SASL(account{name: user, password: "secret"}.saslMechanism())
			want.checkLists(t, kadm.NewClient(newClient(t, brokers[0].SASL, login)))
		})
	}
}

func describeQuorum(p *rawClient, version int16) *message.DescribeQuorumResponse {
	return call[message.DescribeQuorumResponse](p, version, &message.DescribeQuorumRequest{Topics: []message.DescribeQuorumTopic{
		{TopicName: "__cluster_metadata", Partitions: []message.DescribeQuorumPartition{{PartitionIndex: 0}}},
	}})
}

// consoleView is what a user should see.
type consoleView struct {
	topics, groups []string
	listsACLs      bool
}

// checkBroker sends the requests about the cluster, which a console may send to any broker.
func (v consoleView) checkBroker(t *testing.T, p *rawClient, brokers int) {
	cluster := call[message.DescribeClusterResponse](p, 1, &message.DescribeClusterRequest{
		EndpointType: 1, IncludeClusterAuthorizedOperations: true,
	})
	expectEqual(t, "error of DescribeCluster", cluster.ErrorCode, kafka.NoError)
	expectEqual(t, "brokers", len(cluster.Brokers), brokers)
	expectEqual(t, "operations on the cluster", cluster.ClusterAuthorizedOperations, 0)
	if len(p.flexibleVersions().FinalizedFeatures) == 0 {
		t.Error("got no features, from which consoles take the version")
	}

	for version := range int16(3) {
		resp := describeQuorum(p, version)
		if resp.ErrorCode != kafka.NoError {
			t.Fatalf("DescribeQuorum v%d: %s", version, resp.ErrorCode)
		}
		expectEqual(t, "name of the metadata log", resp.Topics[0].TopicName, "__cluster_metadata")
		quorum := resp.Topics[0].Partitions[0]
		if quorum.ErrorCode != kafka.NoError {
			t.Fatalf("partition of DescribeQuorum v%d: %s", version, quorum.ErrorCode)
		}
		expectEqual(t, "leader of the quorum", quorum.LeaderID, cluster.ControllerID)
		expectEqual(t, "high watermark", quorum.HighWatermark, -1)
		expectEqual(t, "voter's end offset", quorum.CurrentVoters[0].LogEndOffset, -1)
	}

	moves := call[message.ListPartitionReassignmentsResponse](p, 0, &message.ListPartitionReassignmentsRequest{})
	expectEqual(t, "error of ListPartitionReassignments", moves.ErrorCode, kafka.NoError)
	quotas := call[message.DescribeClientQuotasResponse](p, 1, &message.DescribeClientQuotasRequest{})
	expectEqual(t, "error of DescribeClientQuotas", quotas.ErrorCode, kafka.NoError)

	// Only a console's page of ACLs needs this request.
	const anything = 1
	acls := call[message.DescribeAclsResponse](p, 3, &message.DescribeAclsRequest{
		ResourceTypeFilter: anything, PatternTypeFilter: anything, Operation: anything, PermissionType: anything,
	})
	want := kafka.ClusterAuthorizationFailed
	if v.listsACLs {
		want = kafka.NoError
	}
	expectEqual(t, "error of DescribeAcls", acls.ErrorCode, want)
}

// checkLists sends the requests that a client spreads over the brokers.
func (v consoleView) checkLists(t *testing.T, admin *kadm.Client) {
	ctx := t.Context()
	expectNames := func(what string, got, want []string) {
		t.Helper()
		expectEqual(t, what, fmt.Sprint(slices.Compact(slices.Sorted(slices.Values(got)))), fmt.Sprint(want))
	}
	metadata, err := admin.Metadata(ctx)
	noErrors(t, err, metadata.Topics.Error())
	expectNames("topics", metadata.Topics.Names(), v.topics)

	configs, err := admin.DescribeBrokerConfigs(ctx, metadata.Brokers.NodeIDs()...)
	noErrors(t, err)
	expectEqual(t, "brokers with configs", len(configs), len(metadata.Brokers))
	for _, c := range configs {
		noErrors(t, c.Err)
		if !slices.ContainsFunc(c.Configs, func(c kadm.Config) bool { return c.Key == "delete.topic.enable" }) {
			t.Errorf("broker %s does not say whether topics can be deleted", c.Name)
		}
	}

	dirs, err := admin.DescribeAllLogDirs(ctx, nil)
	noErrors(t, err)
	var stored []string
	dirs.Each(func(dir kadm.DescribedLogDir) {
		noErrors(t, dir.Err)
		dir.Topics.Each(func(p kadm.DescribedLogDirPartition) { stored = append(stored, p.Topic) })
	})
	expectNames("topics in log directories", stored, v.topics)
	expectEqual(t, "partitions in log directories", len(stored), 3*len(v.topics))

	var groups kadm.ListedGroups
	eventually(t, "all coordinators", func() bool {
		groups, err = admin.ListGroups(ctx)
		return err == nil
	})
	expectNames("groups", groups.Groups(), v.groups)
	if len(v.topics) == 0 {
		return
	}

	configs, err = admin.DescribeTopicConfigs(ctx, v.topics...)
	noErrors(t, err)
	noErrors(t, configs[0].Err)
	lags, err := admin.Lag(ctx, v.groups...)
	noErrors(t, err, lags.Error())
	lag, found := lags[v.groups[0]].Lag.Lookup(v.topics[0], 0)
	noErrors(t, lag.Err)
	expectEqual(t, "the group has a lag on its topic", found, true)
}
