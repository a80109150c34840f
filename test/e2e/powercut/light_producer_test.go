//go:build e2e && linux

package powercut

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"golang.org/x/sync/errgroup"

	"kaasd/internal/codec/record"
	"kaasd/test/harness"
	"kaasd/test/harness/slowdisk"
	"kaasd/test/soak"
)

const (
	backfillDisk = 20_000_000 // bytes per second
	comparedTime = 20 * time.Second
	// A p99 below this shows how the machine schedules the clients, and no wait in the broker.
	schedulingNoise = 50 * time.Millisecond
)

// team is one tenant with a backfill and light producers, on a slow disk.
type team struct {
	t        *testing.T
	broker   *harness.Broker
	address  string
	password string // empty without a login
	seconds  int
	client   *kgo.Client
}

// The light producers do not wait for their responses, so a wait for each request would add up.
func TestLightProducersBesideTheirBackfill(t *testing.T) {
	soak.Only(t)
	t.Run("four librdkafka producers", func(t *testing.T) {
		m := startTeam(t, harness.Password, 100)
		m.run(m.startLibrdkafkaBackfill)
	})
	t.Run("200 connections without a login", func(t *testing.T) {
		m := startTeam(t, "", 50)
		m.run(m.startWideBackfill)
	})
}

func startTeam(t *testing.T, password string, seconds int) *team {
	disk := slowdisk.Mount(t, "ext4")
	b := harness.NewBroker(harness.Binary(t), filepath.Join(disk.Dir, "data"))
	m := &team{t: t, broker: b, address: b.Address, password: password, seconds: seconds}
	if password != "" {
		b.Users = []string{harness.Operator, "shop"}
	}
	b.Run(t)
	options := []kgo.Opt{kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())}
	if password != "" {
		b.StoreNamespace(t, "shop", "users=shop")
		m.address = b.LoginAddress
		options = append(options, kgo.SASL(plain.Auth{User: "shop", Pass: password}.AsMechanism()))
	}
	m.client = newClient(t, m.address, options...)
	configs := map[string]*string{"message.timestamp.type": new("LogAppendTime")}
	for topic, partitions := range map[string]int32{"backfill": 4, "events": 12} {
		_, err := kadm.NewClient(m.client).CreateTopic(t.Context(), partitions, 1, configs, topic)
		harness.Must(t, err)
	}
	disk.SlowTo(backfillDisk)
	return m
}

func (m *team) startLibrdkafka(role, argument string) *harness.Process {
	return startProgram(m.t, python("testdata/produce.py", m.address, m.password, fmt.Sprint(m.seconds), role, argument))
}

// startLibrdkafkaBackfill offers twice the disk. finish returns the acknowledged records and their size.
func (m *team) startLibrdkafkaBackfill() (finish func() (records, size int64)) {
	var producers []*harness.Process
	for partition := range 4 {
		producers = append(producers, m.startLibrdkafka("backfill", fmt.Sprint(partition)))
	}
	return func() (records, size int64) {
		for _, p := range producers {
			harness.Must(m.t, p.Wait())
			_, count, _ := strings.Cut(p.Output(), "acknowledged ")
			records += m.number(strings.TrimSpace(count))
		}
		return records, 100_000
	}
}

// startWideBackfill is startLibrdkafkaBackfill for 200 connections with requests of 1 MB.
func (m *team) startWideBackfill() (finish func() (records, size int64)) {
	const size = 1_000_000
	batch := record.NewBuilder(record.None).Add(time.Now().UnixMilli(), nil, make([]byte, size)).Batch()
	end := time.Now().Add(time.Duration(m.seconds) * time.Second)
	var connections errgroup.Group
	sent := make([]int64, 200)
	for i := range sent {
		conn, err := harness.Dial(m.address, harness.Timeout)
		harness.Must(m.t, err)
		conn.ClientID = new("rdkafka")
		frame := slowdisk.ProduceFrame(conn, "backfill", int32(i%4), batch)
		connections.Go(func() error {
			defer conn.Close()
			for ; time.Now().Before(end); sent[i]++ {
				if err := conn.Produce(frame); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return func() (records, _ int64) {
		harness.Must(m.t, connections.Wait())
		for _, n := range sent {
			records += n
		}
		return records, size
	}
}

func (m *team) number(text string) int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	harness.Must(m.t, err)
	return n
}

func (m *team) backfilled() (records int64) {
	topic := "backfill"
	ends, err := kadm.NewClient(m.client).ListEndOffsets(m.t.Context(), topic)
	harness.Must(m.t, err)
	harness.Must(m.t, ends.Error())
	for _, p := range ends[topic] {
		records += p.Offset
	}
	return records
}

func (m *team) run(startBackfill func() (finish func() (records, size int64))) {
	t := m.t
	finishBackfill := startBackfill()
	lights := map[string]*harness.Process{
		"kafkajs": startProgram(m.t, harness.Command("node", "testdata/produce.mjs", harness.Cache("node"), m.address, m.password, fmt.Sprint(m.seconds))),
	}
	for _, acks := range []string{"all", "1", "0"} {
		lights["acks="+acks] = m.startLibrdkafka("light", acks)
	}
	const settleSeconds = 10 // the broker measures the disk
	time.Sleep(settleSeconds * time.Second)
	before := m.backfilled()
	var oldest float64
	start := time.Now()
	for range 4 * (m.seconds - settleSeconds - 2) {
		time.Sleep(250 * time.Millisecond)
		oldest = max(oldest, m.broker.Metrics(t)["kaasd_storage_oldest_unsynced_seconds"])
	}
	perSecond := float64(m.backfilled()-before) / time.Since(start).Seconds()

	records, size := finishBackfill()
	if stored := m.backfilled(); stored != records {
		t.Errorf("the backfill stored %d records, want the %d that were acknowledged", stored, records)
	}
	part := perSecond * float64(size) / backfillDisk
	t.Logf("the backfill got %.2f of the disk, and the oldest unsynced record was %.1f s old", part, oldest)
	if part < 0.9 || oldest > 3 {
		t.Error("want at least 0.9 of the disk, and at most 3 s (is the machine idle?)")
	}
	for _, p := range lights {
		harness.Must(t, p.Wait())
	}
	stored := m.readEvents()
	for name, p := range lights {
		m.checkLight(name, p.Output(), stored)
	}
	if len(stored) > 0 {
		t.Errorf("%d records were stored and not acknowledged", len(stored))
	}
}

// readEvents returns the times at which each key was appended.
func (m *team) readEvents() map[string][]time.Time {
	ctx, cancel := context.WithTimeout(m.t.Context(), harness.Timeout)
	defer cancel()
	ends, err := kadm.NewClient(m.client).ListEndOffsets(ctx, "events")
	harness.Must(m.t, err)
	var left int64
	ends.Each(func(p kadm.ListedOffset) { left += p.Offset })
	m.client.AddConsumeTopics("events")
	stored := map[string][]time.Time{}
	for left > 0 {
		fetches := m.client.PollFetches(ctx)
		harness.Must(m.t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) {
			stored[string(r.Key)] = append(stored[string(r.Key)], r.Timestamp)
			left--
		})
	}
	return stored
}

var acknowledgement = regexp.MustCompile(`(?m)^record (\S+) (\d+) (\d+)$`)

// checkLight removes a light producer's records from stored.
func (m *team) checkLight(name, output string, stored map[string][]time.Time) {
	t := m.t
	type sample struct {
		sent  time.Time
		delay time.Duration
	}
	var samples []sample
	notOnce := 0
	for _, fields := range acknowledgement.FindAllStringSubmatch(output, -1) {
		s := sample{time.UnixMilli(m.number(fields[2])), time.Duration(m.number(fields[3])) * time.Microsecond}
		appended := stored[fields[1]]
		delete(stored, fields[1])
		if len(appended) != 1 {
			notOnce++
		} else if name == "acks=0" { // its client reports a record when it has sent it
			s.delay = appended[0].Sub(s.sent)
		}
		samples = append(samples, s)
	}
	if notOnce > 0 || len(samples) < 100*m.seconds {
		t.Errorf("%s: %d of %d records were not stored exactly once", name, notOnce, len(samples))
		return
	}
	slices.SortFunc(samples, func(a, b sample) int { return a.sent.Compare(b.sent) })
	quantile := func(part []sample, q float64) time.Duration {
		var delays []time.Duration
		for _, s := range part {
			delays = append(delays, s.delay)
		}
		slices.Sort(delays)
		return delays[int(q*float64(len(delays)-1))]
	}
	n := len(samples) * int(comparedTime.Seconds()) / m.seconds
	median, first, last := quantile(samples, 0.5), quantile(samples[:n], 0.99), quantile(samples[len(samples)-n:], 0.99)
	t.Logf("%s: %d records, median %v, longest %v, p99 %v at first and %v at last", name, len(samples), median, quantile(samples, 1), first, last)
	if median >= 500*time.Millisecond || last > max(2*first, schedulingNoise) {
		t.Errorf("%s falls behind: want a median under 0.5 s, and at most twice the first p99", name)
	}
}
