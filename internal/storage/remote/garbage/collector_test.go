package garbage

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/object"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/internal/storage/remote/archive"
	"kaasd/internal/storage/remote/wal"
	"kaasd/internal/storage/vfs"
)

const (
	delay        = 11 * time.Minute // sweeps never coincide with scans, so calls have a fixed order
	scanInterval = 30 * time.Minute
	untilScanned = scanInterval + maxInterval + time.Second
)

// world is a cluster whose live incarnations and topics are the keys below live/ and topic/.
type world struct {
	t      *testing.T
	kv     *kvtest.Memory
	bucket *objecttest.Memory
}

func withWorld(t *testing.T, test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t, kvtest.NewMemory(), objecttest.NewMemory()}
		w.apply(kv.Put("live/controller", []byte("1")), kv.Put(lastScanKey, wal.EncodeNumber(time.Now().UnixMilli())))
		test(w)
	})
}

func (w *world) must(err error) {
	if err != nil {
		w.t.Error(err)
	}
}

func (w *world) apply(ops ...kv.Op) {
	_, err := w.kv.Txn(w.t.Context(), kv.Txn{Then: ops})
	w.must(err)
}

func (w *world) put(name string) { w.must(object.Write(w.t.Context(), w.bucket, name, nil)) }

func (w *world) addWAL(incarnation string) {
	w.apply(kv.Put(wal.HeadPrefix+incarnation, wal.EncodeNumber(1)), kv.Put(wal.FloorPrefix+incarnation, wal.EncodeNumber(1)))
	w.apply(kv.Put(wal.CopiesKey(incarnation, 2, 1), nil))
	w.put(wal.ObjectName(incarnation, 1))
}

func (w *world) addTopic(n byte) wal.LogID {
	id := wal.LogID{Topic: kafka.TopicID{n}}
	w.apply(kv.Put("topic/"+id.Topic.String(), nil))
	return id
}

// upload writes a segment and a manifest, and returns the operation that publishes them.
func (w *world) upload(id wal.LogID, incarnation string, epoch int32) (publish kv.Op) {
	store, err := archive.New(archive.Options{Bucket: w.bucket, FS: vfs.Memory(), Dir: "/cache"}, zap.NewNop(), nil)
	w.must(err)
	log, err := store.Open(w.t.Context(), archive.LogOptions{
		Partition: storage.Partition{TopicPartition: kafka.TopicPartition{Partition: id.Partition}, ID: id.Topic},
		Epoch:     epoch, Incarnation: incarnation,
		Publish: func(_ context.Context, manifest string, _ int64) error {
			publish = kv.Put(wal.LogKey(id), wal.Root{Manifest: manifest, Sources: []wal.Source{{Incarnation: incarnation, Epoch: epoch}}}.Encode())
			return nil
		},
	})
	w.must(err)
	b := record.NewBuilder(record.None).Add(1, nil, nil).Batch()
	w.must(log.Checkpoint(w.t.Context(), archive.Checkpoint{Data: bytes.NewReader(b), Size: b.Size(), End: 1}))
	return publish
}

func keySet(ctx context.Context, store kv.Store, prefix string) (map[string]bool, error) {
	entries, _, err := store.List(ctx, prefix)
	set := map[string]bool{}
	for _, e := range entries {
		set[strings.TrimPrefix(e.Key, prefix)] = true
	}
	return set, err
}

// collect runs a new controller for d. before, if set, decides the fault of each call to
// either store by its number. collect returns the number of calls.
func (w *world) collect(d time.Duration, before func(call int64) fault.Outcome) int64 {
	var calls atomic.Int64
	decide := func() (f fault.Fault) {
		if n := calls.Add(1); before != nil {
			f.Outcome = before(n)
		}
		return f
	}
	store, bucket := kvtest.NewFaulty(w.kv), objecttest.NewFaulty(w.bucket)
	store.SetHook(func(kvtest.Call) fault.Fault { return decide() })
	bucket.SetHook(func(objecttest.Call) fault.Fault { return decide() })
	ctx, cancel := context.WithTimeout(w.t.Context(), d)
	defer cancel()
	New(Options{
		KV: store, Bucket: bucket,
		Delay: func() time.Duration { return delay }, ScanInterval: func() time.Duration { return scanInterval },
		Incarnations: func(ctx context.Context) (map[string]bool, error) { return keySet(ctx, store, "live/") },
		Topics: func(ctx context.Context) (func(kafka.TopicID) bool, error) {
			topics, err := keySet(ctx, store, "topic/")
			return func(id kafka.TopicID) bool { return topics[id.String()] }, err
		},
	}, zap.NewNop(), nil).Run(ctx, kv.ValueEqual("live/controller", []byte("1")))
	return calls.Load()
}

// contents lists all keys and objects.
func (w *world) contents() []string {
	keys, err := keySet(w.t.Context(), w.kv, "")
	w.must(err)
	return append(slices.Sorted(maps.Keys(keys)), w.bucket.Names("")...)
}

func (w *world) expect(when string, want []string) {
	w.t.Helper()
	if diff := cmp.Diff(want, w.contents()); diff != "" {
		w.t.Fatalf("keys and objects %s (-want +got):\n%s", when, diff)
	}
}

// addNeeded adds everything that resembles garbage but must stay.
func (w *world) addNeeded() {
	w.addWAL("controller")
	w.addWAL("crashed")
	w.apply(w.upload(w.addTopic(1), "crashed", 5))
	w.upload(w.addTopic(1), "controller", 6) // about to be published
	w.upload(w.addTopic(2), "crashed", 1)    // its key was deleted by mistake
	w.apply(w.upload(w.addTopic(3), "crashed", 1))
	w.bucket.Corrupt(archive.TopicPrefix(kafka.TopicID{3})+"0/1-2-crashed.manifest", 3)
	w.apply(kv.Put(wal.LogKey(w.addTopic(4)), wal.Root{}.Encode()))
	w.upload(w.addTopic(4), "controller", 2)
	w.put("log/notes.txt")
	w.put("image/1")
}

func (w *world) addOrphans() {
	w.upload(w.addTopic(1), "gone", 7)
	w.upload(w.addTopic(1), "controller", 4)
	w.upload(w.addTopic(4), "gone", 1)
	w.upload(wal.LogID{Topic: kafka.TopicID{8}}, "controller", 1) // stored after its topic was swept
	w.put(wal.ObjectName("gone", 9))
}

func (w *world) addUnused(partitions int32) {
	w.addWAL("released")
	for i := range partitions {
		w.apply(w.upload(wal.LogID{Topic: kafka.TopicID{9}, Partition: i}, "controller", 1))
	}
}

func TestCollectsExactlyTheGarbage(t *testing.T) {
	withWorld(t, func(w *world) {
		w.addNeeded()
		for i := range int32(kv.MaxOps) {
			w.apply(w.upload(wal.LogID{Topic: w.addTopic(5).Topic, Partition: i}, "crashed", 1))
		}
		needed := w.contents()
		w.addOrphans()
		withOrphans := w.contents()
		w.addUnused(kv.MaxOps + 1)
		all := w.contents()

		w.collect(delay, nil)
		w.expect("within the delay", all)
		w.collect(delay*3/2, nil)
		w.expect("after the delay", withOrphans)
		w.collect(delay, nil) // no single controller has run for scanInterval
		w.expect("after the scan", needed)
	})
}

// atEachCall runs test with rising call numbers, until the collector makes fewer calls.
func atEachCall(t *testing.T, test func(w *world, at int64) (calls int64)) {
	for at, calls := int64(1), int64(1); at <= calls && !t.Failed(); at++ {
		withWorld(t, func(w *world) { calls = test(w, at) })
	}
}

func TestSuccessorResumesAfterCrashAtEachStep(t *testing.T) {
	atEachCall(t, func(w *world, at int64) int64 {
		w.addNeeded()
		needed := w.contents()
		w.addOrphans()
		w.addUnused(2)
		calls := w.collect(untilScanned, func(call int64) fault.Outcome {
			switch {
			case call < at:
				return fault.Pass
			case call == at:
				return fault.LoseReply
			}
			return fault.Fail
		})
		w.collect(delay*3/2, nil)
		w.expect("after the successor's term", needed)
		return calls
	})
}

func TestChangesBetweenAnyTwoReadsLoseNothing(t *testing.T) {
	for name, prepare := range map[string]func(*world) (change func()){
		"a broker publishes and dies": func(w *world) func() {
			id := w.addTopic(6)
			w.apply(kv.Put("live/dying", nil), kv.Put(wal.LogKey(id), wal.Root{}.Encode()))
			publish := w.upload(id, "dying", 1)
			return func() { w.apply(publish, kv.Delete("live/dying")) }
		},
		"a broker joins and a topic is created": func(w *world) func() {
			return func() {
				w.apply(kv.Put("live/new", nil))
				w.addWAL("new")
				w.upload(w.addTopic(1), "new", 9)
				w.apply(w.upload(w.addTopic(6), "new", 1))
			}
		},
		"etcd loses its data": func(w *world) func() {
			return func() { w.apply(kv.DeleteRange("a", "z")) }
		},
	} {
		t.Run(name, func(t *testing.T) {
			atEachCall(t, func(w *world, at int64) int64 {
				w.addNeeded()
				change, want := prepare(w), w.contents()
				time.Sleep(scanInterval)
				calls := w.collect(delay*3/2+time.Second, func(call int64) fault.Outcome {
					if call == at {
						change()
						want = w.contents()
					}
					return fault.Pass
				})
				w.expect("after the change", want)
				return calls
			})
		})
	}
}
