//go:build !nocluster

package broker_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/config"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/object/objecttest"
)

func TestWrongAddressesAreLoggedWithoutTraffic(t *testing.T) {
	t.Parallel()
	sameAddress := func(cfg *broker.Config) { cfg.Listeners[0].Host, cfg.Listeners[0].Port = "kafka.example", 9092 }
	c := brokertest.StartCluster(t, 1)
	_, err := c.Try(2, sameAddress, func(cfg *broker.Config) {
		cfg.Cluster.Advertise, cfg.Listeners[1].Name = c.Broker(1).HTTP, "OTHER"
	})
	must(t, err)

	core, logs := observer.New(zap.WarnLevel)
	_, err = brokertest.Try(t, zap.New(core), sameAddress, func(cfg *broker.Config) {
		cfg.NodeID, cfg.Cluster.KV, cfg.Cluster.Bucket = 3, kvtest.NewFaulty(c.KV), c.Bucket
		cfg.Cluster.Listen, cfg.Cluster.Lease = "127.0.0.1:0", time.Second
	})
	must(t, err)
	about := func(id int32, text string) int {
		return logs.FilterField(zap.Int32("broker", id)).FilterMessageSnippet(text).Len()
	}
	for _, want := range []string{"cannot reach a broker", "lacks this listener", "advertises the same address"} {
		eventually(t, "the log has "+want, func() bool { return about(2, want) > 0 })
	}
	if got := about(1, "listener"); got != 0 {
		t.Errorf("got %d warnings about correct listeners, want 0", got)
	}
}

func TestDifferentAuthorizationIsLogged(t *testing.T) {
	t.Parallel()
	admins := []string{"User:a", "User:b"}
	others := []struct {
		access  config.Access
		setting string
	}{
		{config.Access{}, "authorizer.class.name"},
		{config.Access{Enabled: true, SuperUsers: admins, AllowEveryoneIfNoACL: true}, "allow.everyone.if.no.acl.found"},
		{config.Access{Enabled: true, SuperUsers: admins[:1]}, "super.users"},
	}
	c := brokertest.StartCluster(t, len(others), func(cfg *broker.Config) { cfg.Access = others[cfg.NodeID-1].access })
	core, logs := observer.New(zap.WarnLevel)
	brokertest.StartLogged(t, zap.New(core), func(cfg *broker.Config) {
		cfg.NodeID, cfg.Cluster.KV, cfg.Cluster.Bucket = 4, kvtest.NewFaulty(c.KV), c.Bucket
		cfg.Cluster.Listen, cfg.Cluster.Lease = "127.0.0.1:0", time.Second
		cfg.Access = config.Access{Enabled: true, SuperUsers: admins}
	})
	for i, other := range others {
		eventually(t, "the log names "+other.setting, func() bool {
			return logs.FilterField(zap.Int32("broker", int32(i+1))).FilterField(zap.String("setting", other.setting)).Len() > 0
		})
	}
}

func TestBrokerWithoutTheOthersAuthorizerIsRefused(t *testing.T) {
	t.Parallel()
	named := func(cfg *broker.Config) { cfg.Access = config.Access{Enabled: true} }
	noLogins := func(cfg *broker.Config) { cfg.Listeners = cfg.Listeners[:1] }
	c := brokertest.StartCluster(t, 2)
	start := func(step string, id kafka.BrokerID, wantError string, options ...func(*broker.Config)) {
		t.Helper()
		_, err := c.Try(id, options...)
		if (err == nil) != (wantError == "") || err != nil && !strings.Contains(err.Error(), wantError) {
			t.Fatalf("%s: got %v, want %q", step, err, wantError)
		}
		c.AwaitBalance()
	}
	start("a broker without logins", 3, "give it the same listeners", noLogins)
	c.Stop(1)
	start("the first broker gets an authorizer", 1, "", named)
	start("another broker still lacks it", 3, "")
	c.Stop(3)
	c.Stop(2)
	start("all others have it", 2, "set authorizer.class.name=acl")
	c.Stop(1)
	start("all brokers have stopped", 2, "")
}

func TestOverrideOfOneBrokerIsLogged(t *testing.T) {
	t.Parallel()
	for model, want := range map[string]int{"user": 2, "kafka": 0} {
		core, logs := observer.New(zap.WarnLevel)
		b := brokertest.StartLogged(t, zap.New(core), func(cfg *broker.Config) {
			cfg.Cluster.KV, cfg.Cluster.Bucket, cfg.Cluster.Listen = kvtest.NewMemory(), objecttest.NewMemory(), "127.0.0.1:0"
			cfg.Quota.Model = model
		})
		client, err := kgo.NewClient(kgo.SeedBrokers(b.Plain))
		must(t, err)
		defer client.Close()
		for _, user := range []string{"a", "b"} {
			_, err = kadm.NewClient(client).AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
				Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &user}}, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1000}},
			}})
			must(t, err)
		}
		if got := logs.FilterMessageSnippet("holds on this broker only").Len(); got != want {
			t.Errorf("%s model: got %d warnings, want %d", model, got, want)
		}
	}
}
