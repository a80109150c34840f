package integration

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// connectionAccepted reports whether the broker serves a new connection.
func connectionAccepted(t *testing.T, address string) bool {
	t.Helper()
	p := dial(t, address)
	defer p.Close()
	frame := p.frame(0, &message.ApiVersionsRequest{})
	_ = p.SetDeadline(time.Now().Add(waitTimeout))
	if _, err := p.Write(frame); err != nil {
		return false
	}
	var one [1]byte
	n, err := p.Read(one[:])
	if timeout, ok := err.(net.Error); ok && timeout.Timeout() {
		t.Fatalf("a connection was neither served nor closed within %v", waitTimeout)
	}
	return n == 1
}

// Once an address has used its burst, a new connection is held unread for the throttle
// time and then closed (KIP-612).
func TestIPConnectionQuota(t *testing.T) {
	t.Parallel()
	for _, entity := range [][]message.AlterClientQuotasEntity{
		entityOf(named(kafka.EntityIP, "127.0.0.1")), entityOf(defaultOf(kafka.EntityIP)), entityOf(named(kafka.EntityIP, "127.0.1")), entityOf(named(kafka.EntityIP, "localhost")),
	} {
		t.Run(deref(entity[0].EntityName), func(t *testing.T) {
			t.Parallel()
			b := brokertest.Start(t, kafkaModel)
			admin := dial(t, b.Plain)
			admin.alterEntity(entity, set(kafka.ConnectionCreationRate, 1))
			startTime, accepted := time.Now(), 0
			for connectionAccepted(t, b.Plain) {
				accepted++
			}
			if most := 11 + int(time.Since(startTime).Seconds()); accepted < 10 || accepted > most {
				t.Errorf("%d connections were accepted, want 10 to %d", accepted, most)
			}
			all := scrape(t, b)
			for name, labels := range map[string][]string{
				"kaasd_ip_connections_refused_total": nil, "kaasd_connections_rejected_total": {"listener", "PLAINTEXT", "reason", "quota"},
			} {
				if got := all.sum(name, labels...); got != 1 {
					t.Errorf("%s is %v, want 1", name, got)
				}
			}
			if got := all.sum("kaasd_connections_accepted_total", "listener", "PLAINTEXT"); got != float64(1+accepted) {
				t.Errorf("kaasd_connections_accepted_total = %v, want %d", got, 1+accepted)
			}
			if !connectionAccepted(t, b.Plain) {
				t.Error("the rejected connection was closed before its throttle time had passed")
			}
			admin.alterEntity(entity, unset(kafka.ConnectionCreationRate))
			for range 50 {
				if !connectionAccepted(t, b.Plain) {
					t.Fatal("connection rejected after the quota was removed")
				}
			}
		})
	}
}

// Two entity names can resolve to one address. Removing one keeps the other's quota.
func TestIPQuotaAliases(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, kafkaModel)
	admin := dial(t, b.Plain)
	first, second := entityOf(named(kafka.EntityIP, "127.0.0.1")), entityOf(named(kafka.EntityIP, "127.0.1"))
	admin.alterEntity(first, set(kafka.ConnectionCreationRate, 1))
	admin.alterEntity(second, set(kafka.ConnectionCreationRate, 1e6))
	resp := admin.describeAll(1, true, match(kafka.EntityIP, matchAny))
	if len(resp.Entries) != 2 {
		t.Errorf("%d entities are described, want both names", len(resp.Entries))
	}
	admin.alterEntity(second, unset(kafka.ConnectionCreationRate))
	if !rejectsConnections(t, b) {
		t.Error("removing one name also removed the other's quota")
	}
	admin.alterEntity(first, unset(kafka.ConnectionCreationRate))
	if !connectionAccepted(t, b.Plain) {
		t.Error("connection rejected after the quota was removed")
	}
}

// rejectsConnections reports whether any of 200 consecutive connections is rejected.
func rejectsConnections(t *testing.T, b *brokertest.Broker) bool {
	t.Helper()
	for range 200 {
		if !connectionAccepted(t, b.Plain) {
			return true
		}
	}
	return false
}

func TestIPQuotaSurvivesRestart(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"127.0.0.1", "127.0.1", "localhost"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dataDir := withTempDataDir(t)
			b := brokertest.Start(t, kafkaModel, dataDir)
			dial(t, b.Plain).alterEntity(entityOf(named(kafka.EntityIP, name)), set(kafka.ConnectionCreationRate, 1))
			b.Stop()
			if !rejectsConnections(t, brokertest.Start(t, kafkaModel, dataDir)) {
				t.Error("the quota is not enforced after the restart")
			}
		})
	}
}

// alterBrokerConfig sets a dynamic config of a broker, or of all for "". A nil value deletes it.
func (p *rawClient) alterBrokerConfig(broker, name string, value *string) {
	p.t.Helper()
	config := message.IncrementalAlterConfigsConfig{Name: name, Value: value}
	if value == nil {
		config.ConfigOperation = 1
	}
	resp := call[message.IncrementalAlterConfigsResponse](p, 1, &message.IncrementalAlterConfigsRequest{
		Resources: []message.IncrementalAlterConfigsResource{{
			ResourceType: 4, ResourceName: broker, Configs: []message.IncrementalAlterConfigsConfig{config},
		}},
	})
	if got := resp.Responses[0]; got.ErrorCode != kafka.NoError {
		p.t.Fatalf("%s %s", got.ErrorCode, deref(got.ErrorMessage))
	}
}

func TestConnectionLimitsAreDynamic(t *testing.T) {
	t.Parallel()
	for _, property := range []string{"max.connections", "max.connections.per.ip"} {
		t.Run(property, func(t *testing.T) {
			t.Parallel()
			dataDir := withTempDataDir(t)
			b := brokertest.Start(t, dataDir)
			expect := func(want bool, when string) {
				t.Helper()
				if got := connectionAccepted(t, b.Plain); got != want {
					t.Fatalf("%s: got accepted %t, want %t", when, got, want)
				}
			}
			admin := dial(t, b.Plain)
			other := dial(t, b.Plain)
			other.versions()
			admin.alterBrokerConfig("", property, new("1"))
			expect(false, "above the default of all brokers")
			other.versions() // open connections stay
			admin.alterBrokerConfig("1", property, new("6"))
			expect(true, "below the broker's own limit")
			admin.alterBrokerConfig("1", property, nil)
			expect(false, "without the broker's own limit")

			b.Stop()
			b = brokertest.Start(t, dataDir)
			admin = dial(t, b.Plain)
			admin.versions()
			expect(false, "after a restart")
			admin.alterBrokerConfig("", property, nil)
			expect(true, "without a limit")
		})
	}
}

// Broker and listener connection rates delay connections and never reject them. They are
// dynamic configs and survive a restart.
func TestBrokerConnectionRate(t *testing.T) {
	t.Parallel()
	const rate, more = 20, 30
	for _, property := range []string{"max.connection.creation.rate", "listener.name.plaintext.max.connection.creation.rate"} {
		t.Run(property, func(t *testing.T) {
			t.Parallel()
			dataDir := withTempDataDir(t)
			b := brokertest.Start(t, kafkaModel, dataDir)
			p := dial(t, b.Plain)
			p.alterBrokerConfig("1", property, new(fmt.Sprint(rate)))
			expectDelayed := func(b *brokertest.Broker) {
				t.Helper()
				startTime := time.Now()
				for range rate*10 + more { // the burst is ten seconds of quota
					if !connectionAccepted(t, b.Plain) {
						t.Fatal("a connection was rejected")
					}
				}
				if took, least := time.Since(startTime), time.Second*(more-2)/rate; took < least {
					t.Errorf("%d connections took %v at %d per second, want at least %v", rate*10+more, took, rate, least)
				}
			}
			expectDelayed(b)
			b.Stop()
			b = brokertest.Start(t, kafkaModel, dataDir)
			expectDelayed(b)
			p = dial(t, b.Plain)
			p.alterBrokerConfig("1", property, nil)
			startTime := time.Now()
			for range 100 {
				if !connectionAccepted(t, b.Plain) {
					t.Fatal("a connection was rejected")
				}
			}
			t.Logf("100 connections without a limit took %v", time.Since(startTime))
		})
	}
}

// The per-listener property is validated and exists only for configured listeners.
func TestConnectionRateProperties(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, func(c *broker.Config) {
		c.Properties = map[string]string{"listener.name.sasl_plaintext.max.connection.creation.rate": "77"}
	})
	admin := kadm.NewClient(newClient(t, b.Plain))
	describe := func() map[string]string {
		configs, err := admin.DescribeBrokerConfigs(t.Context(), 1)
		if err != nil {
			t.Fatal(err)
		}
		got := map[string]string{}
		for _, c := range configs[0].Configs {
			if strings.HasSuffix(c.Key, "max.connection.creation.rate") {
				got[c.Key] = c.MaybeValue() + " " + c.Source.String()
			}
		}
		return got
	}
	const plain, sasl = "listener.name.plaintext.max.connection.creation.rate", "listener.name.sasl_plaintext.max.connection.creation.rate"
	alter := func(name, value string) error {
		got, err := admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Op: kadm.SetConfig, Name: name, Value: &value}}, 1)
		if err != nil {
			t.Fatal(err)
		}
		return got[0].Err
	}
	if err := alter(plain, "5000"); err != nil {
		t.Error(err)
	}
	for _, bad := range [][2]string{{plain, "0"}, {plain, "x"}, {"max.connection.creation.rate", "-1"}, {"listener.name.other.max.connection.creation.rate", "5"}} {
		if err := alter(bad[0], bad[1]); err == nil {
			t.Errorf("%s=%s was accepted, want an error", bad[0], bad[1])
		}
	}
	want := map[string]string{
		"max.connection.creation.rate": "2147483647 DEFAULT_CONFIG", plain: "5000 DYNAMIC_BROKER_CONFIG", sasl: "77 STATIC_BROKER_CONFIG",
	}
	for key, value := range want {
		if got := describe()[key]; got != value {
			t.Errorf("%s is %q, want %q", key, got, value)
		}
	}
}
