//go:build !nocluster

package integration

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/broker"
	"kaasd/internal/tenant"
	"kaasd/test/soak"
)

// A leak creates one piece of state with a new name, and returns the broker's error.
type leak func(t *testing.T, client *kgo.Client, name string) error

func leakTransactionalID(t *testing.T, client *kgo.Client, id string) error {
	_, err := initTransactionalID(t, client, id)
	return err
}

func initTransactionalID(t *testing.T, client *kgo.Client, id string) (*kmsg.InitProducerIDResponse, error) {
	r := kmsg.NewPtrInitProducerIDRequest()
	r.TransactionalID = &id
	r.TransactionTimeoutMillis = 600_000
	resp, err := r.RequestWith(t.Context(), client)
	if err != nil {
		return nil, err
	}
	return resp, kerr.ErrorForCode(resp.ErrorCode)
}

// leakTransaction abandons a transaction, under a short ID and with a large participant.
func leakTransaction(t *testing.T, client *kgo.Client, name string) error {
	id := strings.TrimRight(name, "x")
	producer, err := initTransactionalID(t, client, id)
	if err != nil {
		return err
	}
	r := &kmsg.AddOffsetsToTxnRequest{TransactionalID: id, ProducerID: producer.ProducerID, ProducerEpoch: producer.ProducerEpoch, Group: name}
	resp, err := r.RequestWith(t.Context(), client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

// leakMember joins with a long session and never leaves, like a killed consumer.
func leakMember(t *testing.T, client *kgo.Client, group string) error {
	r := kmsg.NewPtrJoinGroupRequest()
	r.Group = strings.TrimRight(group, "x")
	r.InstanceID = &r.Group
	r.SessionTimeoutMillis = 600_000
	r.RebalanceTimeoutMillis = 600_000
	r.ProtocolType = "connect"
	r.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: make([]byte, 100_000)}}
	resp, err := r.RequestWith(t.Context(), client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

func leakGroup(t *testing.T, client *kgo.Client, group string) error {
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: "bob", Metadata: strings.Repeat("m", 4000)})
	return kadm.NewClient(client).CommitAllOffsets(t.Context(), group, offsets)
}

func leakGroupConfig(t *testing.T, client *kgo.Client, group string) error {
	r := kmsg.NewPtrIncrementalAlterConfigsRequest()
	config := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: "consumer.session.timeout.ms", Value: kmsg.StringPtr("50000")}
	r.Resources = []kmsg.IncrementalAlterConfigsRequestResource{
		{ResourceType: 32, ResourceName: group, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{config}},
	}
	resp, err := r.RequestWith(t.Context(), client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Resources[0].ErrorCode)
}

func TestLeakedCoordinatorStateLeavesRoomForOthers(t *testing.T) {
	soak.RacedInSoak(t)
	t.Parallel()
	long := strings.Repeat("x", 30_000) // fills a budget with few requests
	const limits = "pools: [{name: a, users: [alice], max_groups: 3, max_transactional_ids: 3}]"
	for name, test := range map[string]struct {
		policy   string
		leak     leak
		resource tenant.Resource
		want     error
	}{
		"transactional IDs":      {"", leakTransactionalID, tenant.TransactionalIDs, kerr.PolicyViolation},
		"max_transactional_ids":  {limits, leakTransactionalID, tenant.TransactionalIDs, kerr.PolicyViolation},
		"abandoned transactions": {"", leakTransaction, tenant.Transactions, kerr.PolicyViolation},
		"random group IDs":       {"", leakGroup, tenant.Offsets, kerr.InvalidCommitOffsetSize},
		"max_groups":             {limits, leakGroup, tenant.Groups, kerr.InvalidCommitOffsetSize},
		"killed consumers":       {"", leakMember, tenant.GroupMembers, kerr.GroupMaxSizeReached},
		"group configs":          {"", leakGroupConfig, tenant.GroupConfigs, kerr.PolicyViolation},
	} {
		t.Run(name, func(t *testing.T) {
			onOneAndThreeBrokers(t, func(t *testing.T, brokers int) {
				// With so little memory there is no overdraft, whose size depends on the test's heap.
				f := startTwoTenants(t, brokers, test.policy, func(c *broker.Config) { c.MemoryLimit = 32 << 20 })
				holder := tenant.Name{User: alice.name}
				if test.policy != "" {
					holder = tenant.Name{Pool: "a"}
				}
				for round := range 2 {
					if round > 0 {
						f.restart()
					}
					client := f.client(alice)
					var err error
					for i := 0; err == nil && i < 1000; i++ {
						err = test.leak(t, client, fmt.Sprint(round, "-", i, long))
					}
					client.Close()
					if err != test.want {
						t.Fatalf("got %v, want %v", err, test.want)
					}
					f.expectBobUnharmed()
					f.expectMetricsName(holder, test.resource)
					if got := f.metric("usage", tenant.Name{}, test.resource); got != 0 {
						t.Errorf("got an unowned usage of %g, want 0", got)
					}
				}
			})
		})
	}
}

func TestLeakedConnectionsLeaveRoomForOthers(t *testing.T) {
	onOneAndThreeBrokers(t, func(t *testing.T, brokers int) {
		f := startTwoTenants(t, brokers, "", func(c *broker.Config) { c.Properties["max.connections"] = "200" })
		holder := tenant.Name{User: alice.name}
		for round := range 2 {
			if round > 0 {
				f.restart()
			}
			for range 190 { // logs in and sends nothing more
				f.dial(alice)
			}
			f.expectBobUnharmed()
			f.expectMetricsName(holder, tenant.Connections)
			if got := f.metric("usage", holder, tenant.Connections); got > 180 {
				t.Errorf("alice holds %g of 200 connections, want at most 180", got)
			}
		}
	})
}
