//go:build e2e

package compare

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"kaasd/test/harness"
)

// tenant is a user of the shared broker. It may use the topics and groups that begin with
// its name.
type tenant struct {
	broker    *broker
	user      string
	perSecond float64 // records
	light     bool
}

func (t tenant) prefix() string { return t.user + "." }
func (t tenant) topic() string  { return t.prefix() + "events" }

// hasNamespace is false for the brokers that lack namespaces.
func (t tenant) hasNamespace() bool {
	return !slices.Contains([]string{"kafka", "0.1.0", "0.2.0", "0.3.0"}, t.broker.name)
}

// local returns what the tenant's clients call one of its topics or groups.
func (t tenant) local(name string) string {
	if t.hasNamespace() {
		return name
	}
	return t.prefix() + name
}

// create adds the namespace, the user, its ACLs, its quotas and its topic. The quotas are well above the
// tenant's rate, so that every broker carries the same load.
func (t tenant) create(b *testing.B) {
	ctx, admin := b.Context(), t.broker.admin
	if t.hasNamespace() {
		harness.Run(b, harness.Command(t.broker.cli, "tenant", "create", t.user, "--namespace", "--access", "acl",
			"--bootstrap-server", t.broker.address, "--client-address", "SASL_SSL://"+t.broker.secureAddress,
			"--client-properties", filepath.Join(b.TempDir(), "client.properties")))
	}
	t.broker.createUser(b, t.user)

	acls := kadm.NewACLs().Allow("User:" + t.user).Topics(t.prefix()).Groups(t.prefix())
	acls.ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpRead, kadm.OpWrite)
	created, err := admin.CreateACLs(ctx, acls)
	check(b, err)
	for _, acl := range created {
		check(b, acl.Err)
	}

	byteRate := max(4*t.perSecond*recordBytes, 1e6)
	altered, err := admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &t.user}},
		Ops: []kadm.AlterClientQuotaOp{
			{Key: "producer_byte_rate", Value: byteRate},
			{Key: "consumer_byte_rate", Value: byteRate},
			{Key: "request_percentage", Value: 200},
		},
	}})
	check(b, err)
	check(b, altered[0].Err)

	_, err = admin.CreateTopic(ctx, tenantPartitions, 1, nil, t.topic())
	check(b, err)
}

// newClient logs in as the tenant. kgo uses the first of several logins, and the broker's options
// have that of a super user.
func (t tenant) newClient(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(slices.Concat([]kgo.Opt{login(t.user)}, t.broker.options, options)...)
}

// newConsumer returns the only member of one of the tenant's groups. It waits for records
// as long as the Java client does.
func (t tenant) newConsumer(b *testing.B, group string, options ...kgo.Opt) *kgo.Client {
	consumer, err := t.newClient(append(options, kgo.ConsumeTopics(t.local("events")),
		kgo.ConsumerGroup(t.local(group)), kgo.FetchMaxWait(500*time.Millisecond))...)
	check(b, err)
	return consumer
}

// tenantClients are a tenant's producer and consumer during one round.
type tenantClients struct {
	tenant
	schedule           schedule
	producer, consumer *kgo.Client
	latencies          []time.Duration // set by run
}

// newClients creates the clients. A light tenant sends each record at once, to its next
// partition. A heavy one fills batches.
func (t tenant) newClients(b *testing.B, length time.Duration) *tenantClients {
	linger, partitioner := 10*time.Millisecond, kgo.StickyPartitioner()
	if t.light {
		linger, partitioner = 0, kgo.RoundRobinPartitioner()
	}
	producer, err := t.newClient(kgo.DefaultProduceTopic(t.local("events")), kgo.UnknownTopicRetries(-1),
		kgo.ProducerLinger(linger), kgo.RecordPartitioner(partitioner), kgo.ProducerBatchCompression(kgo.NoCompression()))
	check(b, err)
	return &tenantClients{
		tenant:   t,
		schedule: schedule{records: int(t.perSecond * length.Seconds()), perSecond: t.perSecond},
		producer: producer,
		consumer: t.newConsumer(b, "readers"),
	}
}

// connect passes one record per partition from the producer to the consumer. Both have
// then logged in, and the group is stable.
func (c *tenantClients) connect(ctx context.Context) error {
	records := make([]*kgo.Record, tenantPartitions)
	for i := range records {
		records[i] = new(kgo.Record)
	}
	if err := c.producer.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return fmt.Errorf("connect %s: %w", c.user, err)
	}
	return consume(ctx, c.consumer, len(records), func(*kgo.Record, time.Time) {})
}

func (c *tenantClients) run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return c.schedule.produce(ctx, c.producer) })
	g.Go(func() (err error) {
		c.latencies, err = c.schedule.receive(ctx, c.consumer)
		return err
	})
	if err := g.Wait(); err != nil {
		return fmt.Errorf("%s: %w", c.user, err)
	}
	return nil
}

func (c *tenantClients) close() {
	c.producer.Close()
	c.consumer.Close()
}

// replayer is the tenant that reads its old records from the disk, at a fixed rate.
type replayer struct {
	tenant
	records int // per round
}

func newReplayer(b *testing.B, br *broker, length time.Duration) replayer {
	r := replayer{broker: br, user: "replayer", perSecond: float64(*replayMB) * 1e6 / recordBytes}
	r.records = int(r.perSecond * length.Seconds())
	r.create(b)
	t := &target{broker: br, topic: r.topic(), workload: workload{partitions: tenantPartitions, fillBatch: 64 * kib}}
	check(b, br.WaitUntil(func() bool { // Kafka creates the logs after it responds, topic by topic
		ends, err := br.admin.ListEndOffsets(b.Context(), t.topic)
		return err == nil && ends.Error() == nil && len(ends[t.topic]) == tenantPartitions
	}))
	check(b, t.fill(b.Context(), int64(r.records)+100)) // it rounds down, and connect reads one
	return r
}

// connect removes the topic from the page cache and joins a new group. The files must
// have been synced.
func (r replayer) connect(ctx context.Context, b *testing.B) *kgo.Client {
	segments, _ := filepath.Glob(filepath.Join(r.broker.dataDir, r.topic()+"-*", "*.log")) // the pattern is valid
	if len(segments) < tenantPartitions {
		b.Fatalf("%s: found %d segments of %s, want %d", r.broker.name, len(segments), r.topic(), tenantPartitions)
	}
	for _, path := range segments {
		f, err := os.Open(path)
		check(b, err)
		check(b, evict(f))
		check(b, f.Close())
	}
	consumer := r.newConsumer(b, fmt.Sprint(time.Now().UnixNano()), kgo.FetchMaxBytes(1<<20))
	check(b, consumer.PollRecords(ctx, 1).Err())
	return consumer
}

// read polls 500 records at a time, like the Java client, and pauses to keep the rate.
func (r replayer) read(ctx context.Context, consumer *kgo.Client, start time.Time) error {
	s := schedule{perSecond: r.perSecond, start: start}
	for n := 0; n < r.records; {
		time.Sleep(time.Until(s.due(n)))
		fetches := consumer.PollRecords(ctx, min(500, r.records-n))
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("replay after %d of %d records: %w", n, r.records, err)
		}
		n += fetches.NumRecords()
	}
	return nil
}
