package fetch_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
	"kaasd/test/soak"
)

// An incremental response is the full response without the unchanged partitions, and arrives at
// the same time.
func TestSessionAgreesWithFullFetches(t *testing.T) {
	soak.RacedInSoak(t)
	for seed := range soak.Runs(16, 2000) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newSessionHistory(t, seed)
				for range 80 {
					for range h.IntN(3) {
						h.change()
					}
					h.compareFetches()
				}
			})
		})
	}
}

// sessionHistory changes a broker at random, and fetches with and without a session.
type sessionHistory struct {
	*rand.Rand
	t         *testing.T
	r         *Fixture
	version   int16
	isolation int8
	producer  int64 // the last ID
	denied    bool

	id, epoch  int32
	partitions []*consumed // in the order in which the session must read them
	forgotten  []message.FetchForgottenTopic
}

// consumed is what a consumer knows of a partition.
type consumed struct {
	topic *metadata.Topic
	message.FetchPartition
	listed               bool // the session has the position
	highWatermark, start int64
}

// fetched is one partition of a response.
type fetched struct {
	Topic string
	ID    kafka.TopicID
	message.FetchResponsePartition
}

const historyPartitions = 3

var historyTopics = []string{"shop.a", "shop.b", "shop.c"}

func newSessionHistory(t *testing.T, seed uint64) *sessionHistory {
	h := &sessionHistory{Rand: rand.New(rand.NewPCG(seed, 0)), t: t, r: NewTenantFixture(t), version: 12 + int16(seed%2)}
	shop := Team("shop", "shop")
	shop.Configs["namespace"] = fmt.Sprint(seed%4 >= 2)
	h.r.Commit(shop)
	for _, name := range historyTopics {
		h.r.Topic(name, historyPartitions)
	}
	return h
}

func (h *sessionHistory) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *sessionHistory) pick() (*metadata.Topic, int32) {
	topic, _ := h.r.Metadata.Image().Topic(historyTopics[h.IntN(len(historyTopics))])
	return topic, h.Int32N(historyPartitions)
}

func (h *sessionHistory) logOf(topic *metadata.Topic, index int32) storage.Log {
	log, err := h.r.Store.Open(kafka.TopicPartition{Topic: topic.Name, Partition: index}, topic.ID, h.r.Partitions.LogConfig(topic))
	h.must(err)
	return log
}

// change changes a log, the metadata or the consumer.
func (h *sessionHistory) change() {
	topic, index := h.pick()
	switch n := h.IntN(50); {
	case n < 25:
		h.changeLog()
	case n < 38:
		h.assign(topic, index)
	case n < 42 && len(h.partitions) > 1:
		h.forget(h.IntN(len(h.partitions)))
	case n < 45:
		h.isolation = 1 - h.isolation
	case n < 47:
		h.r.Commit(metadata.TopicDeleted{ID: topic.ID})
		h.r.Topic(topic.Name, historyPartitions)
	case n < 49 || h.denied:
		h.deny(!h.denied)
	default:
		h.throttledFetch()
	}
}

func (h *sessionHistory) changeLog() {
	log, now := h.logOf(h.pick()), time.Now()
	switch h.IntN(8) {
	case 0:
		_, err := log.DeleteRecords(h.t.Context(), h.Int64N(log.Offsets().HighWatermark+1))
		h.must(err)
	case 1:
		h.producer++
		b := record.NewBuilder(record.None).Producer(h.producer, 0, 0).Transactional().Add(now.UnixMilli(), nil, nil).Batch()
		guard, err := log.TxnGuard(b)
		h.must(err)
		_, err = log.AppendWith(b, now, storage.AppendOptions{Guard: guard})
		h.must(err)
	case 2, 3:
		producers, err := log.Producers()
		h.must(err)
		if i := slices.IndexFunc(producers, func(p storage.Producer) bool { return p.TxnStart >= 0 }); i >= 0 {
			_, err = log.AppendMarker(storage.Marker{ProducerID: producers[i].ID, Commit: h.IntN(2) == 0, Force: true}, now)
			h.must(err)
		}
	default:
		_, err := log.Append(Sized(100+h.IntN(200)), now)
		h.must(err)
	}
}

func (h *sessionHistory) deny(denied bool) {
	acl := kafka.ACL{
		Type: kafka.ResourceTopic, Name: historyTopics[0], Pattern: kafka.PatternLiteral,
		Principal: "User:shop", Host: "*", Operation: kafka.OpRead, Permission: kafka.PermissionDeny,
	}
	h.denied = denied
	if denied {
		h.r.Commit(metadata.NewACLCreated(acl))
	} else {
		h.r.Commit(metadata.NewACLDeleted(acl))
	}
}

// key returns how requests and responses identify a topic.
func (h *sessionHistory) key(topic *metadata.Topic) (string, kafka.TopicID) {
	if h.version >= 13 {
		return "", topic.ID
	}
	return h.r.Metadata.Image().Tenants().OfUser("shop").Names.Local(kafka.TopicResource(topic.Name)), kafka.TopicID{}
}

func (h *sessionHistory) find(name string, id kafka.TopicID, index int32) int {
	return slices.IndexFunc(h.partitions, func(p *consumed) bool {
		ownName, ownID := h.key(p.topic)
		return ownName == name && ownID == id && p.Partition == index
	})
}

// assign adds a partition to the consumer, or seeks in it.
func (h *sessionHistory) assign(topic *metadata.Topic, index int32) {
	if len(h.forgotten) > 0 {
		return // a request that adds and forgets a partition forgets it
	}
	name, id := h.key(topic)
	if h.find(name, id, index) < 0 {
		h.partitions = append(h.partitions, &consumed{topic: topic, FetchPartition: positionAt(index, 0), highWatermark: -1, start: -1})
	}
	p, offsets := h.partitions[h.find(name, id, index)], h.logOf(topic, index).Offsets()
	p.FetchPartition = positionAt(index, max(offsets.Start, offsets.End-h.Int64N(3)))
	p.PartitionMaxBytes = 100 + h.Int32N(1000)
	p.listed = false
	if h.IntN(20) == 0 {
		p.CurrentLeaderEpoch = offsets.Epoch + 1
	}
}

func (h *sessionHistory) forget(i int) {
	name, id := h.key(h.partitions[i].topic)
	h.forgotten = append(h.forgotten, message.FetchForgottenTopic{Topic: name, TopicID: id, Partitions: []int32{h.partitions[i].Partition}})
	h.partitions = slices.Delete(h.partitions, i, i+1)
}

// throttledFetch sends a request of the session that gets no partitions, because of a quota.
func (h *sessionHistory) throttledFetch() {
	if h.id == 0 {
		return
	}
	h.r.Set(Entry("user", kafka.ConsumerByteRate, 1.0))
	p := h.r.SessionOf("shop")
	for p.Send(kafka.KeyFetch, 13, FetchFrom("", kafka.TopicID{9}, 0, 0)).Mute == nil {
	}
	_, incremental := h.requests()
	incremental.MaxWaitMs = 0
	got, id, _ := h.fetch(incremental)
	WantList(h.t, "partitions of a throttled fetch", got)
	h.advance(id)
	h.r.Set(Entry("user", kafka.ConsumerByteRate, 1e12))
	time.Sleep(time.Hour)
}

// requests returns the consumer's next fetch without and with a session.
func (h *sessionHistory) requests() (full, incremental *message.FetchRequest) {
	full = &message.FetchRequest{
		MaxWaitMs: 10_000, MinBytes: 1 + 300*h.Int32N(2), MaxBytes: 200 + h.Int32N(1000), IsolationLevel: h.isolation, SessionEpoch: -1,
	}
	incremental = new(*full)
	incremental.SessionID, incremental.SessionEpoch, incremental.ForgottenTopicsData = h.id, h.epoch, h.forgotten
	h.forgotten = nil
	for _, p := range h.partitions {
		name, id := h.key(p.topic)
		listed := message.FetchTopic{Topic: name, TopicID: id, Partitions: []message.FetchPartition{p.FetchPartition}}
		full.Topics = append(full.Topics, listed)
		if !p.listed || h.id == 0 {
			incremental.Topics = append(incremental.Topics, listed)
		}
		p.listed = true
	}
	return full, incremental
}

func (h *sessionHistory) fetch(req *message.FetchRequest) (list []fetched, session int32, at time.Time) {
	resp := h.r.SessionOf("shop").Send(kafka.KeyFetch, h.version, req).Message.(*message.FetchResponse)
	if resp.ErrorCode != kafka.NoError {
		h.t.Errorf("fetch failed with %s", resp.ErrorCode)
	}
	for _, topic := range resp.Responses {
		for _, p := range topic.Partitions {
			list = append(list, fetched{topic.Topic, topic.TopicID, p})
		}
	}
	return list, resp.SessionID, time.Now()
}

func (h *sessionHistory) advance(session int32) {
	h.id = session
	h.epoch++
	if session == 0 {
		h.epoch = 0
	}
}

// compareFetches sends both requests at once, and changes logs while they wait.
func (h *sessionHistory) compareFetches() {
	full, incremental := h.requests()
	var want, got []fetched
	var wantAt, gotAt time.Time
	var session int32
	var fetches sync.WaitGroup
	var responses atomic.Int32
	fetches.Go(func() {
		want, _, wantAt = h.fetch(full)
		responses.Add(1)
	})
	fetches.Go(func() {
		got, session, gotAt = h.fetch(incremental)
		responses.Add(1)
	})
	changes := h.IntN(4)
	for synctest.Wait(); responses.Load() < 2; synctest.Wait() {
		time.Sleep(1500 * time.Millisecond)
		synctest.Wait()
		if changes > 0 {
			changes--
			h.changeLog()
		}
	}
	fetches.Wait()
	inSession := h.id != 0 && session != 0
	if inSession {
		want = slices.DeleteFunc(want, h.unchanged)
	}
	if diff := cmp.Diff(want, got); diff != "" && len(want)+len(got) > 0 || !gotAt.Equal(wantAt) {
		h.t.Fatalf("epoch %d came %v later than the full fetch (-full +incremental):\n%s", h.epoch, gotAt.Sub(wantAt), diff)
	}
	h.advance(session)
	for _, p := range got {
		h.consume(p, inSession)
	}
}

func (h *sessionHistory) unchanged(p fetched) bool {
	known := h.partitions[h.find(p.Topic, p.ID, p.PartitionIndex)]
	sameOffsets := p.HighWatermark == known.highWatermark && p.LogStartOffset == known.start
	return sameOffsets && len(p.Records.Bytes) == 0 && p.ErrorCode == kafka.NoError
}

// consume applies a response to the consumer. It sometimes keeps its position, or a partition
// with an error.
func (h *sessionHistory) consume(p fetched, rotate bool) {
	i := h.find(p.Topic, p.ID, p.PartitionIndex)
	known := h.partitions[i]
	known.highWatermark, known.start = p.HighWatermark, p.LogStartOffset
	if p.ErrorCode != kafka.NoError && h.IntN(3) > 0 {
		h.forget(i)
	}
	if len(p.Records.Bytes) == 0 {
		return
	}
	if rotate {
		h.partitions = append(slices.Delete(h.partitions, i, i+1), known)
	}
	for rest := p.Records.Bytes; len(rest) > 0 && h.IntN(10) > 0; {
		b, after, err := record.Next(rest)
		h.must(err)
		known.FetchOffset, known.listed, rest = b.NextOffset(), false, after
	}
}
