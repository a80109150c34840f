package archive

import (
	"bytes"
	"context"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/compact"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/internal/storage/object/retry"
	"kaasd/internal/storage/producer"
	"kaasd/internal/storage/vfs"
)

const (
	garbageDelay = 10 * time.Minute
	discardCycle = time.Minute
)

// fixture plays the owner of one log.
type fixture struct {
	t       *testing.T
	objects *objecttest.Memory
	options Options
	config  storage.Config
	root    atomic.Pointer[string]
	retries bool // calls to the bucket are repeated, as in a broker

	// Replaced by restart.
	bucket    *objecttest.Faulty
	publishes *fault.Injector[string]
	store     *Store
	log       *Log
	epoch     int32
	stop      func()

	batches   []record.Batch // all that were appended
	end       int64
	producers *producer.State
	aborted   []storage.AbortedTxn
}

func withFixture(t *testing.T, test func(*testing.T, *fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{
			t: t, objects: objecttest.NewMemory(), stop: func() {},
			options: Options{Dir: "/cache", CacheBytes: 1 << 30, MemoryBytes: 1 << 20, RetentionInterval: time.Minute, GarbageDelay: garbageDelay, DiscardCycle: discardCycle},
			config:  storage.Config{SegmentBytes: 1 << 30, RetentionAge: -1, RetentionBytes: -1},
		}
		f.producers, _ = RestoreProducers(nil)
		f.root.Store(new(""))
		f.restart()
		defer func() { f.stop() }()
		test(t, f)
	})
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Fatalf("%s (-want +got):\n%s", what, diff)
	}
}

// restart moves the log to a new broker with an empty cache.
func (f *fixture) restart() {
	f.stop()
	publishes := new(fault.Injector[string])
	f.bucket, f.publishes, f.epoch = objecttest.NewFaulty(f.objects), publishes, f.epoch+1
	f.options.Bucket, f.options.FS = f.bucket, vfs.Memory()
	if f.retries {
		f.options.Bucket = retry.Wrap(f.bucket, nil)
	}
	store, err := New(f.options, zap.NewNop(), nil)
	must(f.t, err)
	store.ConfigureCleaner(compact.Options{
		Threads: 1, Backoff: 15 * time.Second, KeyMapBytes: 1 << 16, LoadFactor: 0.9, BytesPerSecond: 1e12, MemoryBytes: 1 << 20,
	})
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { store.Run(ctx) })
	f.store, f.stop = store, func() { cancel(); wg.Wait(); synctest.Wait() }
	f.log, err = store.Open(ctx, LogOptions{
		Partition: storage.Partition{TopicPartition: kafka.TopicPartition{Topic: "orders"}, ID: kafka.TopicID{7}},
		Epoch:     f.epoch, Incarnation: "broker", Config: f.config, Manifest: *f.root.Load(),
		Publish: func(ctx context.Context, manifest string, _ int64) error {
			return fault.Run(ctx, publishes, manifest, func(context.Context) error { f.root.Store(&manifest); return nil })
		},
	})
	must(f.t, err)
	synctest.Wait()
}

func (f *fixture) configure(change func(*storage.Config)) {
	change(&f.config)
	f.log.Configure(f.config)
}

func sleep(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// sized returns a batch with one record whose value has size bytes.
func sized(size int) record.Batch {
	return record.NewBuilder(record.None).Add(time.Now().UnixMilli(), []byte("key"), make([]byte, size)).Batch()
}

func (f *fixture) append(batches ...record.Batch) {
	for _, b := range batches {
		b.Stamp(f.end, f.epoch)
		if txn, aborted := f.producers.Apply(b, 0); aborted {
			f.aborted = append(f.aborted, txn)
		}
		f.batches, f.end = append(f.batches, b), b.NextOffset()
	}
}

// pending returns a checkpoint of all batches, including those already archived.
func (f *fixture) pending() Checkpoint {
	data := slices.Concat(f.batches...)
	return Checkpoint{Data: bytes.NewReader(data), Size: int64(len(data)), End: f.end, Producers: f.producers.Snapshot(), Aborted: f.aborted}
}

// checkpoint appends and archives batches, and waits for the maintenance that follows.
func (f *fixture) checkpoint(batches ...record.Batch) {
	f.t.Helper()
	f.append(batches...)
	must(f.t, f.log.Checkpoint(f.t.Context(), f.pending()))
	synctest.Wait()
}

func (f *fixture) read(offset int64, miss storage.Miss) (storage.Slice, error) {
	r := storage.Read{Offset: offset, MaxBytes: math.MaxInt, AtLeast1: true, Committed: true, Miss: miss}
	return f.log.Read(f.t.Context(), r, math.MaxInt64, f.aborted)
}

// take releases s and returns its batches.
func (f *fixture) take(s storage.Slice, err error) (batches []record.Batch) {
	f.t.Helper()
	if must(f.t, err); s.Records == nil {
		return nil
	}
	defer s.Records.Release()
	var data bytes.Buffer
	_, err = s.Records.WriteTo(&data)
	must(f.t, err)
	equal(f.t, "size", s.Records.Size(), data.Len())
	must(f.t, scanBatches(&data, int64(data.Len()), func(b record.Batch) error {
		batches = append(batches, slices.Clone(b))
		return nil
	}))
	equal(f.t, "next offset", s.Next, batches[len(batches)-1].NextOffset())
	return batches
}

func (f *fixture) sameBatches(got, want []record.Batch) {
	f.t.Helper()
	if !slices.EqualFunc(got, want, func(a, b record.Batch) bool { return bytes.Equal(a, b) }) {
		f.t.Fatalf("got %d batches that differ from the %d expected", len(got), len(want))
	}
}

func (f *fixture) readAll() (batches []record.Batch) {
	f.t.Helper()
	for offset := f.log.State().Start; offset < f.log.State().End; offset = batches[len(batches)-1].NextOffset() {
		batches = append(batches, f.take(f.read(offset, storage.MissWait))...)
	}
	return batches
}

func (f *fixture) segments() []segment { return f.log.current.Load().segments }

// countGets makes each GET take a second.
func (f *fixture) countGets() *atomic.Int64 {
	gets := new(atomic.Int64)
	f.bucket.SetHook(func(c objecttest.Call) fault.Fault {
		if c.Method != objecttest.Get {
			return fault.Fault{}
		}
		gets.Add(1)
		return fault.Fault{Delay: time.Second}
	})
	return gets
}
