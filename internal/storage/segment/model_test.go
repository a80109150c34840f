package segment

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
	"kaasd/internal/storage/compact"
	"kaasd/internal/storage/vfs"
	"kaasd/test/soak"
)

// event is a record or a marker. Its offset is its index in model.history.
type event struct {
	producer       int64 // -1 outside transactions
	key            byte
	value          string // "" is a tombstone
	marker, commit bool
}

// model drives a compacted log and keeps its uncompacted history as the reference.
type model struct {
	t       *testing.T
	fs      *vfs.Crash
	store   *Store
	log     *Log
	reg     *prometheus.Registry
	errors  *observer.ObservedLogs
	config  storage.Config
	cleaner compact.Options
	codec   record.Codec
	now     time.Time
	history []event
}

func newModel(t *testing.T) *model {
	m := &model{t: t, config: smallSegments(), now: noon}
	m.config.Flush, m.config.IndexIntervalBytes = storage.FlushOS, 100
	m.config.Compact, m.config.Compaction.DeleteRetention = true, time.Hour
	m.cleaner = compact.Options{Threads: 1, KeyMapBytes: 1 << 20, LoadFactor: 1, BytesPerSecond: math.MaxFloat64, MemoryBytes: 1 << 20}
	m.start(vfs.NewCrash("/data"))
	return m
}

// start opens the store on fs.
func (m *model) start(fs *vfs.Crash) {
	core, errors := observer.New(zap.ErrorLevel)
	m.fs, m.errors, m.reg = fs, errors, prometheus.NewRegistry()
	var err error
	m.store, err = Open(testOptions(fs, "/data"), zap.New(core), m.reg)
	must(m.t, err)
	must(m.t, m.store.checkpoint())
	m.log = openLog(m.t, m.store, m.config)
}

// powerCut restarts after a power failure, which may shorten the history.
func (m *model) powerCut(seed uint64) {
	m.store.work.Wait()
	synced := m.log.currentEntry()
	m.start(m.fs.AfterPowerCut(seed))
	end := m.log.Offsets().End
	if synced != nil && end < synced.recoveryPoint {
		m.t.Fatalf("log ends at %d, but %d was synced", end, synced.recoveryPoint)
	}
	m.history = m.history[:end]
}

// producer returns the epoch and next sequence of a producer. Those with an even
// ID raise their epoch with each marker.
func (m *model) producer(id int64) (epoch int16, sequence int32) {
	for _, e := range m.history {
		switch {
		case e.producer != id:
		case !e.marker:
			sequence++
		case id%2 == 0:
			epoch, sequence = epoch+1, 0
		}
	}
	return epoch, sequence
}

// send appends one batch with a record per letter. Upper case is a tombstone.
func (m *model) send(producer int64, keys string) {
	builder := record.NewBuilder(m.codec)
	if producer >= 0 {
		epoch, sequence := m.producer(producer)
		builder.Producer(producer, epoch, sequence).Transactional()
	}
	for _, letter := range []byte(keys) {
		key, value := letter|0x20, []byte(nil)
		if key == letter {
			value = fmt.Append(nil, len(m.history))
		}
		builder.Add(m.now.UnixMilli(), []byte{key}, value)
		m.history = append(m.history, event{producer: producer, key: key, value: string(value)})
	}
	b := builder.Batch()
	guard, _ := m.log.TxnGuard(b) // only transactional batches get and need one
	m.wait(m.log.AppendWith(b, m.now, storage.AppendOptions{Guard: guard}))
}

func (m *model) end(producer int64, commit bool) {
	m.history = append(m.history, event{producer: producer, marker: true, commit: commit})
	epoch, _ := m.producer(producer)
	m.wait(m.log.AppendMarker(storage.Marker{ProducerID: producer, ProducerEpoch: epoch, Commit: commit, Force: true}, m.now))
}

func (m *model) wait(a storage.Appended, err error) {
	if err != nil || a.NextOffset != int64(len(m.history)) {
		m.t.Fatalf("append = %+v, %v; want it to end at %d", a, err, len(m.history))
	}
	must(m.t, m.log.Wait(m.t.Context(), a.NextOffset))
}

func (m *model) roll() {
	must(m.t, m.log.ready())
	m.log.rollAt(m.log.end.Load(), m.now)
}

// clean advances the clock, runs one round and reports whether a pass succeeded.
func (m *model) clean(after time.Duration) bool {
	m.now = m.now.Add(after)
	m.store.ConfigureCleaner(m.cleaner)
	return m.store.cleaner.Round(m.t.Context(), func() time.Time { return m.now }) > 0
}

// expected returns the last stable offset and the committed offsets below it.
func (m *model) expected() (stable int64, committed []int64) {
	stable, outcome := int64(len(m.history)), map[int64]bool{-1: true}
	for offset, e := range slices.Backward(m.history) {
		switch commit, ended := outcome[e.producer]; {
		case e.marker:
			outcome[e.producer] = e.commit
		case !ended:
			stable, committed = int64(offset), nil
		case commit:
			committed = append(committed, int64(offset))
		}
	}
	slices.Reverse(committed)
	return stable, committed
}

// consume reads a log as a read_committed client does.
func consume(t *testing.T, l *Log, maxBytes int) (records []record.Record) {
	for offset, end := l.Offsets().Start, l.Offsets().LastStable; offset < end; {
		batches, s := readOnce(t, l, storage.Read{Offset: offset, MaxBytes: maxBytes, AtLeast1: true, Committed: true})
		aborting := map[int64]bool{}
		for _, b := range batches {
			s.Aborted = slices.DeleteFunc(s.Aborted, func(txn storage.AbortedTxn) bool {
				began := txn.FirstOffset < b.NextOffset()
				aborting[txn.ProducerID] = aborting[txn.ProducerID] || began
				return began
			})
			if marker, ok := b.Marker(); ok && !marker.Commit {
				delete(aborting, b.ProducerID())
			}
			for r, err := range b.Records() {
				if err != nil {
					t.Fatal(err)
				}
				if !b.Control() && !aborting[b.ProducerID()] {
					records = append(records, r)
				}
			}
			offset = b.NextOffset()
		}
	}
	return records
}

// check verifies that consumers see only committed records and reach the same table
// as from the history. It returns the numbers of records and of live keys.
func (m *model) check() (records, keys int) {
	m.t.Helper()
	stable, committed := m.expected()
	if o := m.log.Offsets(); o.LastStable != stable || o.End != int64(len(m.history)) {
		m.t.Fatalf("offsets = %+v, want last stable %d and end %d", o, stable, len(m.history))
	}
	got, want := map[byte]string{}, map[byte]string{}
	for _, offset := range committed {
		want[m.history[offset].key] = m.history[offset].value
	}
	read := consume(m.t, m.log, len(m.history)%4*150)
	for _, r := range read {
		if e := m.history[r.Offset]; !slices.Contains(committed, r.Offset) || e.key != r.Key[0] || e.value != string(r.Value) {
			m.t.Fatalf("read %s=%s at offset %d, which is not a committed record", r.Key, r.Value, r.Offset)
		}
		got[r.Key[0]] = string(r.Value)
	}
	for _, table := range []map[byte]string{got, want} {
		maps.DeleteFunc(table, func(_ byte, value string) bool { return value == "" })
	}
	if !maps.Equal(got, want) {
		m.t.Fatalf("table = %q, want %q", got, want)
	}
	return len(read), len(want)
}

// checkConverges cleans until nothing is due, which must leave one record per key.
func (m *model) checkConverges() {
	m.t.Helper()
	m.roll()
	for passes := 0; m.clean(time.Hour); passes++ {
		if passes > len(m.history) {
			m.t.Fatal("the cleaner does not finish")
		}
	}
	if records, keys := m.check(); records != keys {
		m.t.Fatalf("%d records remain for %d keys; errors: %v", records, keys, m.errors.All())
	}
}

func (m *model) verify() {
	_, err := Verify(m.fs.AfterKill(), "/data", func(f Finding) { m.t.Errorf("verify: %s", f) })
	must(m.t, err)
}

func (m *model) step(rng *rand.Rand) {
	switch n := rng.IntN(100); {
	case n < 45:
		keys := make([]byte, 1+rng.IntN(4))
		for i := range keys {
			keys[i] = "abcdefghijklABCDEF"[rng.IntN(18)]
		}
		m.send(rng.Int64N(4)-1, string(keys))
	case n < 75:
		m.end(rng.Int64N(3), rng.IntN(2) == 0)
	case n < 87:
		m.clean(time.Duration(rng.IntN(90)) * time.Minute)
	case n < 91:
		m.store.commitDirty()
		must(m.t, m.store.checkpoint())
	case n < 94:
		m.store.work.Wait()
		m.start(m.fs.AfterKill())
	case n < 97:
		m.powerCut(rng.Uint64N(4))
	default: // clean restart that loses some derived files
		stop(m.t, m.store)
		suffix := []string{abortSuffix, snapshotSuffix, indexSuffix, progressFile}[rng.IntN(4)]
		for _, name := range filesWithSuffix(m.t, m.fs, suffix) {
			if rng.IntN(3) > 0 {
				must(m.t, m.fs.Remove("/data/orders-0/"+name))
			}
		}
		m.start(m.fs)
	}
}

func TestModelOfTransactionsCompactionAndRestarts(t *testing.T) {
	soak.NeverRaced(t)
	for seed := range soak.Runs(30, 3000) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m, rng := newModel(t), rand.New(rand.NewPCG(seed, 0))
			m.config.Flush, m.codec, m.cleaner.KeyMapBytes = storage.Flush(seed%3), record.Codec(seed%5), 80<<rng.IntN(4)
			m.log.Configure(m.config)
			m.send(-1, "a")
			must(t, m.log.Sync(t.Context()))
			must(t, m.store.checkpoint())
			for range 200 {
				m.step(rng)
				if m.check(); m.errors.Len() > 0 {
					t.Fatalf("logged errors: %v", m.errors.All())
				}
			}
			for producer := range int64(3) {
				m.end(producer, true)
			}
			m.checkConverges()
			m.verify()
		})
	}
}
