package integration

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
	"kaasd/test/soak"
)

var sessionTopics = []string{"a", "b", "c"}

// A session does not read an idle partition until its log reports a change. If such a report were lost, only the
// next write would wake the reader. So each round ends with readers that must catch up while nobody writes.
func TestSessionReadersReachTheEndWithoutAFurtherWrite(t *testing.T) {
	t.Parallel()
	for seed := range soak.Runs(uint64(6), 400) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			h := &sessionHistory{Rand: rand.New(rand.NewPCG(seed, 0)), t: t, fs: vfs.NewCrash("/data")}
			for isolation := range int8(4) {
				h.readers = append(h.readers, &sessionReader{isolation: isolation % 2, offsets: map[string]int64{}})
			}
			h.start()
			for range 30 {
				for range 1 + h.IntN(4) {
					h.writeDuringFetches()
				}
				if h.IntN(6) == 0 {
					h.restart()
				}
				h.wantReadersAtTheEnd()
			}
		})
	}
}

// sessionHistory writes to a broker at random, and restarts it.
type sessionHistory struct {
	*rand.Rand
	t       *testing.T
	fs      *vfs.Crash
	broker  *brokertest.Broker
	writer  *txnClient
	isOpen  bool // the writer is in a transaction
	readers []*sessionReader
}

// sessionReader lists only the partitions whose offset the session lacks, as franz-go does.
type sessionReader struct {
	*rawClient
	isolation       int8
	id, epoch       int32
	offsets, listed map[string]int64
}

func (h *sessionHistory) start() {
	h.broker = brokertest.Start(h.t, onCrashFS(h.fs, storage.FlushAlways, h.fs.BootID()))
	if conn := dial(h.t, h.broker.Plain); h.writer == nil {
		h.writer = startTxnClient(conn, []txnVersions{txnV1, txnV2}[h.IntN(2)], sessionTopics...)
	} else {
		h.writer.rawClient = conn
	}
	for _, r := range h.readers {
		r.rawClient = dial(h.t, h.broker.Plain)
		r.id, r.epoch, r.listed = 0, 0, map[string]int64{}
	}
}

// restart leaves a transaction open, if there is one.
func (h *sessionHistory) restart() {
	switch h.IntN(3) {
	case 0:
		h.broker.Stop()
		h.fs = h.fs.AfterKill()
	case 1:
		h.fs = h.fs.AfterKill()
	default:
		h.fs = h.fs.AfterPowerCut(h.Uint64())
	}
	h.broker.Stop()
	h.start()
}

// writeDuringFetches lets one write meet a fetch of each reader, which may be arriving, waiting or responding.
func (h *sessionHistory) writeDuringFetches() {
	topic := sessionTopics[h.IntN(len(sessionTopics))]
	for _, r := range h.readers {
		if h.IntN(8) == 0 {
			r.offsets[topic] = h.Int64N(r.offsets[topic] + 1)
		}
		r.beginFetch(h.Int32N(3))
	}
	switch n := h.IntN(10); {
	case n < 2:
		h.writer.produceBytes(topic, []int{100, 30_000, 100_000}[h.IntN(3)]) // the last is too large for the WAL
	case n < 6 || !h.isOpen:
		h.writer.write("x", sessionTopics[h.IntN(len(sessionTopics)):]...)
		h.isOpen = true
	default:
		h.writer.must(h.writer.end(h.IntN(3) > 0))
		h.isOpen = false
	}
	for _, r := range h.readers {
		r.endFetch(h.t, h.IntN(8) > 0)
	}
}

func (h *sessionHistory) wantReadersAtTheEnd() {
	for _, r := range h.readers {
		deadline := time.Now().Add(waitTimeout)
		for _, topic := range sessionTopics {
			for end := h.endFor(r, topic); r.offsets[topic] < end; end = h.endFor(r, topic) {
				if time.Now().After(deadline) {
					h.t.Fatalf("isolation level %d: the reader of %s stays at %d, want %d", r.isolation, topic, r.offsets[topic], end)
				}
				r.beginFetch(10)
				r.endFetch(h.t, true)
			}
		}
		r.beginFetch(0) // the partitions become idle
		r.endFetch(h.t, true)
	}
}

// endFor asks without a session how far r can read.
func (h *sessionHistory) endFor(r *sessionReader, topic string) int64 {
	req := fetchRequest(topic, r.offsets[topic])
	req.IsolationLevel = r.isolation
	got := h.writer.fetchOne(12, req)
	h.writer.must(got.ErrorCode)
	if r.isolation == 1 {
		return got.LastStableOffset
	}
	return got.HighWatermark
}

func (r *sessionReader) beginFetch(maxWaitMs int32) {
	req := &message.FetchRequest{
		ReplicaID: -1, MaxBytes: 1 << 20, MinBytes: 1, MaxWaitMs: maxWaitMs, IsolationLevel: r.isolation,
		SessionID: r.id, SessionEpoch: r.epoch,
	}
	for _, topic := range sessionTopics {
		if offset, ok := r.listed[topic]; !ok || offset != r.offsets[topic] {
			req.Topics = append(req.Topics, fetchRequest(topic, r.offsets[topic]).Topics...)
			r.listed[topic] = r.offsets[topic]
		}
	}
	r.send(12, req)
}

// endFetch drops the records unless keep is set, as a client does in a rebalance.
func (r *sessionReader) endFetch(t *testing.T, keep bool) {
	var resp message.FetchResponse
	r.read(&resp)
	if resp.ErrorCode != kafka.NoError || resp.SessionID == 0 {
		t.Fatalf("got %s and the session %d, want a session", resp.ErrorCode, resp.SessionID)
	}
	r.id = resp.SessionID
	r.epoch++
	for _, topic := range resp.Responses {
		if code := topic.Partitions[0].ErrorCode; code != kafka.NoError || !slices.Contains(sessionTopics, topic.Topic) {
			t.Fatalf("fetch %q: %s", topic.Topic, code)
		}
		next := r.offsets[topic.Topic]
		for _, b := range batches(t, topic.Partitions[0].Records.Bytes) {
			if b.BaseOffset() > next || b.NextOffset() <= next {
				t.Fatalf("%s: got a batch at %d, want one with the offset %d", topic.Topic, b.BaseOffset(), next)
			}
			next = b.NextOffset()
		}
		if keep {
			r.offsets[topic.Topic] = next
		}
	}
}
