package integration

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/input/watch"
	"kaasd/internal/kafka"
)

// workerGroup calls functions in a loop, one goroutine each, until it is stopped.
type workerGroup struct {
	done chan struct{}
	wait sync.WaitGroup
}

func (d *workerGroup) start(step func(i int)) {
	d.wait.Go(func() {
		for i := 0; ; i++ {
			select {
			case <-d.done:
				return
			default:
				step(i)
			}
		}
	})
}

func (d *workerGroup) stop() {
	close(d.done)
	d.wait.Wait()
}

// Clients produce and fetch during quota changes, topic deletions, reloads and scrapes.
// Afterwards no connection is muted or leaked.
func TestTrafficDuringAdminChanges(t *testing.T) {
	bothModels(t, testTrafficDuringAdminChanges)
}

func testTrafficDuringAdminChanges(t *testing.T, model func(*broker.Config)) {
	path := filepath.Join(t.TempDir(), "credentials.json")
	replaceFile(t, path, credentialsWithProduceRate(1000))
	b := brokertest.Start(t, model, func(c *broker.Config) { c.CredentialsFile = path })
	admin := dial(t, b.Plain)
	admin.clientID = "admin"
	admin.newTopic("t")
	d := &workerGroup{done: make(chan struct{})}
	d.start(changeQuotas(dial(t, b.Plain)))
	d.start(changeTopics(dial(t, b.Plain)))
	d.start(func(i int) {
		if err := os.WriteFile(path, []byte(credentialsWithProduceRate(1000+i)), 0o600); err != nil {
			t.Error(err)
		}
		b.Reload(watch.TriggerSignal)
	})
	d.start(func(int) {
		for _, p := range []string{"/metrics", "/v1/quotas", "/v1/status", "/v1/quotas/resolve?user=alice"} {
			if status, _ := httpGet(t, b, p); status != http.StatusOK {
				t.Errorf("%s: %d", p, status)
			}
		}
	})
	produceAndFetch(t, b)
	d.stop()
	admin.removeQuotas()
	awaitMuted(t, b, "produce", 0)
	awaitMuted(t, b, "fetch", 0)
	eventually(t, "connections are closed", func() bool {
		all := scrape(t, b)
		return all.sum("kaasd_connections", "listener", "PLAINTEXT") == 3 && all.sum("kaasd_connections", "listener", "SASL_PLAINTEXT") == 0
	})
	admin.mustProduce("t", batch(10))
}

func credentialsWithProduceRate(quota int) string {
	return fileQuota(fmt.Sprintf(`"producerMaxByteRatePerBroker":%d`, quota))
}

// changeQuotas returns a function that sets or removes a quota at a random precedence
// level. The user model rejects most levels.
func changeQuotas(p *rawClient) func(i int) {
	p.clientID = "admin"
	entities := append(levels(), level{entity: entityOf(named(kafka.EntityUser, "alice"))})
	return func(i int) {
		rate := []float64{1, 1000, 1e6, 1e9}[rand.IntN(4)]
		o := ops(set(kafka.ProducerByteRate, rate), set(kafka.ConsumerByteRate, rate))
		if i%3 == 0 {
			o = ops(unset(kafka.ProducerByteRate), unset(kafka.ConsumerByteRate))
		}
		p.alterAll(1, false, message.AlterClientQuotasEntry{Entity: entities[rand.IntN(len(entities))].entity, Ops: o})
	}
}

func changeTopics(p *rawClient) func(int) {
	return func(int) {
		p.newTopic("temporary")
		call[message.DeleteTopicsResponse](p, 5, &message.DeleteTopicsRequest{TimeoutMs: 30_000, TopicNames: []string{"temporary"}})
	}
}

func produceAndFetch(t *testing.T, b *brokertest.Broker) {
	t.Helper()
	var clients sync.WaitGroup
	for range 3 {
		for _, p := range []*rawClient{dial(t, b.Plain), dialAs(t, b.SASL, "alice", "a-secret")} {
			clients.Go(func() {
				for i := range repetitions(12, 60) {
					p.produce([]string{"t", "temporary"}[i%2], batch(2000))
					call[message.FetchResponse](p, 12, fetchRequest([]string{"t", "temporary"}[i%2], 0))
				}
				_ = p.Close()
			})
		}
	}
	clients.Wait()
}

// removeQuotas undoes changeQuotas. It sets alice's overrides first, because removing a
// quota that exists only in the file is an error.
func (p *rawClient) removeQuotas() {
	p.t.Helper()
	p.alter("alice", set(kafka.ProducerByteRate, 1), set(kafka.ConsumerByteRate, 1))
	p.alter("alice", unset(kafka.ProducerByteRate), unset(kafka.ConsumerByteRate))
	for _, l := range levels() {
		p.alterAll(1, false, message.AlterClientQuotasEntry{Entity: l.entity, Ops: ops(unset(kafka.ProducerByteRate), unset(kafka.ConsumerByteRate))})
	}
}
