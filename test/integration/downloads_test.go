//go:build !nocluster

package integration

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"kaasd/internal/admin"
	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/config"
	"kaasd/internal/kafka"
	"kaasd/internal/quota/report"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/object/objecttest"
)

// coldBroker has an empty cache. The topic "t" has one record, and so does each partition of "replayed".
// Downloads of the latter do not end before release is called.
type coldBroker struct {
	*brokertest.Broker
	held    atomic.Int64 // downloads
	release func()
}

const replayedPartitions = 40

func startColdBroker(t *testing.T, turns config.Turns) *coldBroker {
	t.Helper()
	c := brokertest.StartCluster(t, 1,
		withCredentials(t, credentials(t, alice, bob)),
		func(c *broker.Config) { c.Turns = turns })
	p := dial(t, c.Broker(1).Plain)
	p.createTopics(7, false, map[string]int32{"replayed": replayedPartitions, "t": 1}, "replayed", "t")
	c.AwaitBalance()
	p.mustProduce("t", batch(100))
	for i := range int32(replayedPartitions) {
		req := produceRequest("replayed", -1, batch(100))
		req.TopicData[0].PartitionData[0].Index = i
		eventually(t, "the record is stored", func() bool { return p.produceOne(9, req).ErrorCode == kafka.NoError })
	}
	share := &shareClient{rawClient: p}
	share.alterOffset("g", "t", 0)
	share.alterOffset("new", "replayed", 0) // the group exists, but has no offset of "t"
	reset := []message.IncrementalAlterConfigsConfig{{Name: "share.auto.offset.reset", Value: new("by_duration:PT1H")}}
	altered := call[message.IncrementalAlterConfigsResponse](p, 1, &message.IncrementalAlterConfigsRequest{
		Resources: []message.IncrementalAlterConfigsResource{{ResourceType: groupConfigType, ResourceName: "new", Configs: reset}},
	})
	if code := altered.Responses[0].ErrorCode; code != kafka.NoError {
		t.Fatalf("set the group's config: %v", code)
	}
	replayed := topicID(p, "replayed")
	c.Stop(1)

	released := make(chan struct{})
	b := &coldBroker{Broker: c.Start(1), release: sync.OnceFunc(func() { close(released) })}
	t.Cleanup(b.release)
	c.Links(1).Bucket.SetHook(func(call objecttest.Call) fault.Fault {
		if call.Method == objecttest.Get && strings.HasSuffix(call.Name, ".segment") && strings.Contains(call.Name, replayed.String()) {
			b.held.Add(1)
			<-released
		}
		return fault.Fault{}
	})
	return b
}

// startReplay takes all slots, without waiting for the downloads.
func (b *coldBroker) startReplay(p *rawClient) {
	req := fetchRequest("replayed", 0)
	topic := &req.Topics[0]
	for i := range int32(replayedPartitions - 1) {
		next := topic.Partitions[0]
		next.Partition = i + 1
		topic.Partitions = append(topic.Partitions, next)
	}
	eventually(p.t, "16 downloads run", func() bool {
		call[message.FetchResponse](p, 12, req)
		return b.held.Load() == 16
	})
}

func (b *coldBroker) waited(t *testing.T, user string) float64 {
	return scrape(t, b.Broker).sum("kaasd_tenant_wait_seconds_total", "user", user, "resource", "downloads")
}

// fetchCold reports whether a Fetch gets the record of "t" within wait.
func fetchCold(p *rawClient, wait time.Duration) bool {
	req := fetchRequest("t", 0)
	req.MaxWaitMs = int32(wait.Milliseconds())
	resp := call[message.FetchResponse](p, 12, req)
	return len(resp.Responses) > 0 && len(resp.Responses[0].Partitions[0].Records.Bytes) > 0
}

// A request of alice waits behind her replay, until bob asks for the same block.
func TestWaitForDownloadsIsVisibleAndStaysInItsTenant(t *testing.T) {
	t.Parallel()
	for name, read := range map[string]func(*rawClient) bool{
		"fetch":          func(p *rawClient) bool { return fetchCold(p, waitTimeout) },
		"lookup by time": func(p *rawClient) bool { return offsetAt(p, "t", 1).Timestamp > 0 },
		"share fetch": func(p *rawClient) bool {
			c := &shareClient{rawClient: p, topic: topicID(p, "t")}
			resp := c.shareFetch(0, func(r *message.ShareFetchRequest) { r.MaxWaitMs = int32(waitTimeout.Milliseconds()) })
			return strings.HasPrefix(shareSummary(resp), "0-")
		},
		"share group that starts by duration": func(p *rawClient) bool {
			c := &shareClient{rawClient: p, topic: topicID(p, "t")}
			resp := c.shareFetch(0, func(r *message.ShareFetchRequest) {
				r.GroupID, r.MaxWaitMs = new("new"), int32(waitTimeout.Milliseconds())
			})
			return strings.HasPrefix(shareSummary(resp), "0-")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := startColdBroker(t, "all")
			busy := dialAs(t, b.SASL, alice.name, alice.password)
			b.startReplay(busy)
			var reading sync.WaitGroup
			defer reading.Wait()
			defer b.release()
			reading.Go(func() {
				if !read(busy) {
					t.Error("alice has not got the record")
				}
			})
			eventually(t, "the usage shows a wait for downloads", func() bool {
				clients := getJSON[admin.Usage](t, b.Broker, "/v1/usage").Clients
				return slices.ContainsFunc(clients, func(c report.ClientUsage) bool {
					return c.User == "alice" && c.Waiting.For == "downloads"
				})
			})
			if !fetchCold(dialAs(t, b.SASL, bob.name, bob.password), waitTimeout) {
				t.Error("bob has not got the record")
			}
			reading.Wait()
			if ofAlice, ofBob := b.waited(t, "alice"), b.waited(t, "bob"); ofAlice < 0.5 || ofBob > 0 {
				t.Errorf("the metric has %g s for alice and %g s for bob, want at least 0.5 and 0", ofAlice, ofBob)
			}
		})
	}
}

func TestDownloadsStartInOrderWithoutTurns(t *testing.T) {
	t.Parallel()
	b := startColdBroker(t, "cpu")
	b.startReplay(dialAs(t, b.SASL, alice.name, alice.password))
	quiet := dialAs(t, b.SASL, bob.name, bob.password)
	if fetchCold(quiet, 300*ms) || b.waited(t, "bob") > 0 {
		t.Error("bob has passed the replay, or shows as waiting")
	}
	b.release()
	if !fetchCold(quiet, waitTimeout) {
		t.Error("bob has not got the record after the replay")
	}
}
