//go:build e2e

package bench

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/test/harness"
)

// BenchmarkGrowth reports the broker's CPU time for operations on n and 10n objects.
//
// Measured with 0.8.0 on 2 cores of a Xeon at 2 GHz, Linux 6.18:
//
//	size                     adding them  start  scrape of /metrics
//	90,000 empty partitions  0.5 s        0.6 s  198 ms
//	10,000 classic groups    3.7 s        0.3 s  106 ms
//	100,000 users                         2.4 s  156 ms
//
// The first ListOffsets for all of those partitions takes 3.2 s. Opening 10,000 connections takes 2.8 s,
// and they cost 24 ms per second while idle. Repeated runs can differ by a factor of two.
func BenchmarkGrowth(b *testing.B) {
	for _, dimension := range []struct {
		name string
		n    int
		run  func(*growth)
	}{
		{"partitions", 9000, (*growth).partitions},
		{"connections", 1000, (*growth).connections},
		{"groups", 1000, (*growth).groups},
		{"users", 10_000, func(g *growth) { g.users("1GiB") }},
		{"users-256MiB", 10_000, func(g *growth) { g.users("256MiB") }},
		{"session", 1000, (*growth).session},
		{"acls", 1000, (*growth).acls},
		{"topic", 500, (*growth).topicBesideGroups},
		{"pools", 1000, func(g *growth) { g.pools() }},
		{"pools-max100", 1000, func(g *growth) { g.pools("--metrics-max-pools", "100") }},
		{"tenants", 100, (*growth).tenants},
		{"plan", 100, (*growth).plan},
		{"namespaces", 100, (*growth).namespaces},
	} {
		for _, n := range []int{dimension.n, 10 * dimension.n} {
			b.Run(fmt.Sprint(dimension.name, "/", n), func(b *testing.B) {
				g := &growth{b: b, n: n, results: map[string][]float64{}}
				for b.Loop() {
					dimension.run(g)
					g.broker.Kill()
				}
				b.ReportMetric(0, "ns/op")
				for unit, values := range g.results {
					b.ReportMetric(median(values), unit)
				}
			})
		}
	}
}

// growth measures one dimension at size n.
type growth struct {
	b       *testing.B
	n       int
	broker  *harness.Broker
	results map[string][]float64 // by unit
}

func (g *growth) usage() harness.Usage {
	u, err := g.broker.Usage()
	check(g.b, err)
	return u
}

func (g *growth) record(unit string, value float64) { g.results[unit] = append(g.results[unit], value) }

// measure records the mean CPU time of an operation.
func (g *growth) measure(name string, repeat int, operation func()) {
	before := g.usage().CPU
	for range repeat {
		operation()
	}
	g.record(name+"-ms", (g.usage().CPU-before).Seconds()*1e3/float64(repeat))
}

func (g *growth) scrape() {
	g.measure("scrape", 5, func() { harness.Metrics(g.b, g.broker.HTTP) })
}

func (g *growth) restart() {
	check(g.b, g.broker.Stop())
	check(g.b, g.broker.Start())
	g.record("start-ms", g.usage().CPU.Seconds()*1e3)
}

func (g *growth) start(flags ...string) *kgo.Client {
	g.broker = harness.RunBroker(g.b, flags...)
	client, err := kgo.NewClient(kgo.SeedBrokers(g.broker.Address))
	check(g.b, err)
	return client
}

func (g *growth) partitions() {
	const perTopic = 100
	client := g.start("--memory-limit", "4GiB")
	defer client.Close()
	admin, ctx := kadm.NewClient(client), g.b.Context()
	g.measure("create", 1, func() {
		for i := range g.n / perTopic {
			_, err := admin.CreateTopic(ctx, perTopic, 1, nil, fmt.Sprint("topic-", i))
			check(g.b, err)
		}
	})
	g.measure("metadata", 5, func() {
		_, err := client.SeedBrokers()[0].Request(ctx, kmsg.NewPtrMetadataRequest())
		check(g.b, err)
	})
	g.measure("offsets", 1, func() {
		offsets, err := admin.ListEndOffsets(ctx)
		check(g.b, err)
		check(g.b, offsets.Error())
	})
	g.scrape()
	g.restart()
}

func (g *growth) connections() {
	g.broker = harness.RunBroker(g.b)
	frame := new(kmsg.RequestFormatter).AppendRequest(nil, &kmsg.ApiVersionsRequest{}, 0)
	request := func(c net.Conn) {
		_, err := c.Write(frame)
		check(g.b, err)
		var size int32
		check(g.b, binary.Read(c, binary.BigEndian, &size))
		_, err = io.CopyN(io.Discard, c, int64(size))
		check(g.b, err)
	}
	var conns []net.Conn
	g.measure("connect", 1, func() {
		for range g.n {
			c, err := net.Dial("tcp", g.broker.Address)
			check(g.b, err)
			request(c)
			conns = append(conns, c)
		}
	})
	g.measure("request", 3, func() {
		for _, c := range conns {
			request(c)
		}
	})
	g.measure("idle", 1, func() { time.Sleep(time.Second) })
	for _, c := range conns {
		c.Close()
	}
}

func (g *growth) groups() {
	client := g.start("--group-initial-rebalance-delay-ms", "0")
	defer client.Close()
	admin, ctx := kadm.NewClient(client), g.b.Context()
	topic, err := admin.CreateTopic(ctx, 1, 1, nil, "topic")
	check(g.b, err)
	g.measure("join", 1, func() {
		for i := range g.n {
			g.joinAndCommit(client.SeedBrokers()[0], fmt.Sprint("group-", i), topic)
		}
	})
	g.measure("list", 5, func() {
		_, err := admin.ListGroups(ctx)
		check(g.b, err)
	})
	g.scrape()
	g.restart()
}

// joinAndCommit creates a classic group with one static member and one offset.
func (g *growth) joinAndCommit(broker *kgo.Broker, group string, topic kadm.CreateTopicResponse) {
	ctx := g.b.Context()
	joined, err := (&kmsg.JoinGroupRequest{
		Group: group, InstanceID: &group, SessionTimeoutMillis: 600_000, RebalanceTimeoutMillis: 600_000,
		ProtocolType: "consumer", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range"}},
	}).RequestWith(ctx, broker)
	check(g.b, err)
	check(g.b, kerr.ErrorForCode(joined.ErrorCode))
	synced, err := (&kmsg.SyncGroupRequest{
		Group: group, Generation: joined.Generation, MemberID: joined.MemberID, ProtocolType: joined.ProtocolType, Protocol: joined.Protocol,
	}).RequestWith(ctx, broker)
	check(g.b, err)
	check(g.b, kerr.ErrorForCode(synced.ErrorCode))
	committed, err := (&kmsg.OffsetCommitRequest{
		Group: group, Generation: joined.Generation, MemberID: joined.MemberID,
		Topics: []kmsg.OffsetCommitRequestTopic{{Topic: topic.Topic, TopicID: topic.ID, Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)}},
	}).RequestWith(ctx, broker)
	check(g.b, err)
	check(g.b, kerr.ErrorForCode(committed.Topics[0].Partitions[0].ErrorCode))
}

func (g *growth) users(memoryLimit string) {
	path := filepath.Join(g.b.TempDir(), "credentials.json")
	g.writeUsers(path, 0)
	g.broker = harness.RunBroker(g.b, "--credentials-file", path, "--memory-limit", memoryLimit)
	g.record("start-ms", g.usage().CPU.Seconds()*1e3)
	reloads := 0
	g.measure("reload", 2, func() {
		reloads++
		g.writeUsers(path, reloads)
		check(g.b, g.broker.WaitUntil(func() bool { return strings.Count(g.broker.Output(), "credentials reloaded") == reloads }))
	})
	g.record("peak-MiB", float64(g.usage().PeakResident>>20))
	g.scrape()
}

// writeUsers replaces the credentials file. Each version changes every key and quota.
func (g *growth) writeUsers(path string, version int) {
	users := make([]string, g.n)
	for i := range users {
		key := base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "%032d%032d", version, i))
		users[i] = fmt.Sprintf(`{"username":"user-%d","authType":"scram-sha-512","scram":{"salt":"%.24s","storedKey":"%[2]s","serverKey":"%[2]s","iterations":4096},`+
			`"quotas":{"producerMaxByteRatePerBroker":%d,"consumerMaxByteRatePerBroker":%[3]d}}`, i, key, (1+i%10)<<20+version)
	}
	staged := filepath.Join(g.b.TempDir(), "credentials.json")
	check(g.b, os.WriteFile(staged, []byte(`{"version":1,"users":[`+strings.Join(users, ",\n")+"]}"), 0o600))
	check(g.b, os.Rename(staged, path))
}
