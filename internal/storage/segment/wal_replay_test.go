package segment

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
	"kaasd/test/soak"
)

func alwaysOptions(fsys vfs.FS) Options {
	o := testOptions(fsys, "/data")
	o.FlushAlways = true
	o.BootID = ""
	if c, ok := fsys.(*vfs.Crash); ok {
		o.BootID = c.BootID()
	}
	return o
}

// walTopic is what has been sent to one partition since its topic was created.
type walTopic struct {
	tp           kafka.TopicPartition
	id           kafka.TopicID
	values       []string // by offset and by sequence
	epochs       []int32  // of each value
	acked        int64
	start, asked int64 // of DeleteRecords
}

// walLoad makes seeded changes through a WAL that is reused after a few groups.
type walLoad struct {
	rng    *rand.Rand
	topics []*walTopic
}

func newWALLoad(seed uint64) *walLoad {
	return &walLoad{rng: rand.New(rand.NewPCG(seed, 1)), topics: []*walTopic{
		{tp: orders, id: kafka.TopicID{1}}, {tp: other, id: kafka.TopicID{2}}, {tp: groupLog, id: kafka.TopicID{3}},
	}}
}

func (*walLoad) options(c *vfs.Crash) Options {
	o := alwaysOptions(c)
	o.WALBytes = 160 << 10 // two files of four groups
	return o
}

// open deletes the log of an earlier topic first, as the broker does.
func (p *walTopic) open(s *Store) (storage.Log, error) {
	for _, old := range s.Partitions() {
		if old.TopicPartition == p.tp && old.ID != p.id && !old.ID.IsZero() {
			if err := s.Delete(old.TopicPartition, old.ID); err != nil {
				return nil, err
			}
		}
	}
	c := alwaysConfig()
	c.SegmentBytes = 2000
	return s.Open(p.tp, p.id, c)
}

func (p *walTopic) batch(offset int) record.Batch {
	return record.NewBuilder(record.None).Producer(producerID, 1, int32(offset)).Add(noon.UnixMilli(), nil, []byte(p.values[offset])).Batch()
}

// run reports whether it has made all of its changes.
func (w *walLoad) run(c *vfs.Crash) bool {
	s, err := Open(w.options(c), nop, nil)
	if err != nil {
		return false
	}
	for step := 0; step < 24 && err == nil; step++ {
		err = w.step(s, step)
		synctest.Wait()
	}
	if err != nil {
		killIdle(s)
		return false
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return s.Run(ctx) == nil
}

func (w *walLoad) step(s *Store, step int) error {
	p := w.topics[w.rng.IntN(len(w.topics))]
	l, err := p.open(s)
	if err != nil {
		return err
	}
	switch step % 12 {
	case 2:
		return s.checkpoint()
	case 5, 11:
		p = w.topics[step%3%2]
		*p = walTopic{tp: p.tp, id: kafka.TopicID{byte(step), 1}}
		return w.produce(s)
	case 7:
		p.asked = max(p.acked-1, p.start)
		start, err := l.DeleteRecords(context.Background(), p.asked)
		p.start = max(p.start, start)
		return err
	case 9:
		return l.(*Log).sync(true) // as for a large append
	}
	return w.produce(s)
}

// produce sends one request, with up to two batches for each partition.
func (w *walLoad) produce(s *Store) error {
	var logs []storage.Log
	for _, p := range w.topics {
		l, err := p.open(s)
		if err != nil {
			return err
		}
		logs = append(logs, l)
		for range w.rng.IntN(3) {
			p.values = append(p.values, fmt.Sprint(p.id, len(p.values), strings.Repeat("x", w.rng.IntN(700))))
			p.epochs = append(p.epochs, s.Epoch())
			if _, err := l.Append(p.batch(len(p.values)-1), noon); err != nil {
				return err
			}
		}
	}
	for i, p := range w.topics {
		if err := logs[i].Wait(context.Background(), int64(len(p.values))); err != nil {
			return err
		}
		p.acked = int64(len(p.values))
	}
	return nil
}

// check finds every acknowledged record, and no report of a loss.
func (w *walLoad) check(t *testing.T, c *vfs.Crash) {
	t.Helper()
	s := openStore(t, w.options(c))
	defer killIdle(s)
	for _, p := range w.topics {
		l, err := p.open(s)
		must(t, err)
		history, err := l.Epochs()
		must(t, err)
		o := l.Offsets()
		if o.End < p.acked || o.End > int64(len(p.values)) || o.Start < p.start || o.Start > p.asked {
			t.Fatalf("%v: got %+v, with %d acknowledged and the start %d to %d", p.tp, o, p.acked, p.start, p.asked)
		}
		got := maps.Collect(valuesAt(t, l, o.Start))
		for offset := o.Start; offset < o.End; offset++ {
			if epoch := history.TruncateStart(offset)[0].Epoch; got[offset] != p.values[offset] || epoch != p.epochs[offset] {
				t.Fatalf("%v, offset %d: got %.30q of epoch %d, want %.30q", p.tp, offset, got[offset], epoch, p.values[offset])
			}
		}
		if o.End > 0 && !appendBatch(t, l, p.batch(int(o.End-1))).Duplicate {
			t.Fatalf("%v: a retry is stored twice", p.tp)
		}
	}
	if damage := testutil.ToFloat64(s.metrics.lostToDamage); s.MayHaveLostWrites() || damage != 0 {
		t.Fatalf("got lost writes = %t and damage at %v, want neither", s.MayHaveLostWrites(), damage)
	}
}

func failWithCalls(t *testing.T, c *vfs.Crash) {
	if calls := c.Calls(); t.Failed() {
		t.Fatalf("the last calls were %q", calls[max(0, len(calls)-12):])
	}
}

func TestCrashAtEveryCallOfTheWAL(t *testing.T) {
	soak.NeverRaced(t)
	t.Parallel()
	for seed := range soak.Runs(uint64(2), 30) {
		synctest.Test(t, func(t *testing.T) {
			whole := vfs.NewCrash("/data")
			finished := newWALLoad(seed).run(whole)
			if uses := strings.Count(fmt.Sprint(whole.Calls()), "write wal/0-0.wal 4096+"); !finished || uses < 2 {
				t.Fatalf("the load has failed, or has reused no file: %q", whole.Calls())
			}
			for call := range uint64(len(whole.Calls()) + 1) {
				c, w := vfs.NewCrash("/data"), newWALLoad(seed)
				c.CutAt(int(call+1), []int{30, 600, 1 << 20}[call%3])
				w.run(c)
				func() {
					defer failWithCalls(t, c)
					for _, after := range []*vfs.Crash{c.AfterKill(), c.AfterPowerCut(0), c.AfterPowerCut(call + 1), c.AfterPowerCut(call + 1000)} {
						w.check(t, after)
					}
				}()
			}
		})
	}
}

func TestCrashAtEveryCallOfTheReplay(t *testing.T) {
	soak.NeverRaced(t)
	t.Parallel()
	for seed := range soak.Runs(uint64(6), 100) {
		synctest.Test(t, func(t *testing.T) {
			first, w := vfs.NewCrash("/data"), newWALLoad(seed)
			first.CutAt(45+int(seed*37%150), 600)
			w.run(first)
			whole := first.AfterPowerCut(seed)
			killIdle(openStore(t, w.options(whole)))
			for call := range uint64(len(whole.Calls()) + 1) {
				c := first.AfterPowerCut(seed)
				c.CutAt(int(call+1), 30)
				if s, err := Open(w.options(c), nop, nil); err == nil {
					killIdle(s)
				}
				func() {
					defer failWithCalls(t, c)
					for _, after := range []*vfs.Crash{c.AfterKill(), c.AfterPowerCut(0), c.AfterPowerCut(call + 1)} {
						w.check(t, after)
					}
				}()
			}
		})
	}
}

const firstWALFile = "/data/wal/0-0.wal"

// killedWithCopies returns the files of a killed store. Each of two logs has a synced batch, and three more
// in as many groups of the WAL.
func killedWithCopies(t *testing.T) *vfs.Crash {
	t.Helper()
	c := vfs.NewCrash("/data")
	synctest.Test(t, func(t *testing.T) {
		s := openStore(t, alwaysOptions(c))
		logs := openSynced(t, s, 2, alwaysConfig())
		must(t, s.checkpoint())
		for _, value := range []string{"second", "third", "fourth"} {
			commitAll(t, logs, value)
		}
		drainBuffers(t, s)
		killIdle(s)
	})
	return c
}

var allFour = []string{"first", "second", "third", "fourth"}

func cutFiles(t *testing.T, c *vfs.Crash) []string {
	names, err := c.ReadDir(path.Dir(firstSegment))
	must(t, err)
	return slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, cutSuffix) })
}

func TestReplacedTailIsNoLoss(t *testing.T) {
	for name, tear := range map[string]func([]byte) []byte{
		"short": func(b []byte) []byte { return b[:len(b)-10] },
		"zeros": func(b []byte) []byte { return append(b[:100], make([]byte, 5000)...) },
		"hole":  func(b []byte) []byte { clear(b[100:170]); return b },
	} {
		c := killedWithCopies(t).AfterKill()
		edit(t, c, firstSegment, tear)
		s := openStore(t, alwaysOptions(c))
		if diff := cmp.Diff(allFour, values(t, openLog(t, s, alwaysConfig()), 0)); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
		cuts := testutil.ToFloat64(s.metrics.errors.WithLabelValues("cut"))
		if files := cutFiles(t, c); len(files) > 0 || cuts != 0 || s.MayHaveLostWrites() || walBytes(t, c) != 0 {
			t.Errorf("%s: got %q, %v cuts, lost writes = %t and a WAL of %d bytes", name, files, cuts, s.MayHaveLostWrites(), walBytes(t, c))
		}
	}
}

func TestTailBeyondTheWALIsKept(t *testing.T) {
	c := killedWithCopies(t).AfterKill()
	edit(t, c, firstSegment, func(b []byte) []byte { clear(b[100:170]); return append(b, strings.Repeat("x", 500)...) })
	s := openStore(t, alwaysOptions(c))
	if got := values(t, openLog(t, s, alwaysConfig()), 0); !slices.Equal(got, allFour) || len(cutFiles(t, c)) != 1 {
		t.Errorf("got %q, want four records and a .cut file", got)
	}
}

// The next commit syncs only the WAL. Behind a hole, the old tail may have batches that would continue it.
func TestTruncationIsDurableBeforeTheFirstCommit(t *testing.T) {
	c := vfs.NewCrash("/data")
	s := openStore(t, alwaysOptions(c))
	config := defaultConfig()
	config.SegmentBytes = 1500
	l := openSynced(t, s, 1, config)[0]
	size := l.Size()
	must(t, s.checkpoint())
	appendToAll(t, []*Log{l, l}, strings.Repeat("old", 300)) // the second one rolls
	killIdle(s)
	edit(t, c, firstSegment, func(b []byte) []byte { clear(b[size:][:30]); return b })
	c = c.AfterKill()
	failCalls(c, "create orders-0/", vfs.ErrDescriptors) // the log then loads on its first use
	s = openStore(t, alwaysOptions(c))
	c.Fail(nil)
	must(t, openLog(t, s, alwaysConfig()).ready())
	c = c.AfterPowerCut(0)
	got, err := c.Stat(firstSegment)
	must(t, err)
	if segments := filesWithSuffix(t, c, logSuffix); got != size || len(segments) != 1 {
		t.Errorf("got %q, the first with %d bytes, want one segment with %d", segments, got, size)
	}
}

func TestDamagedWAL(t *testing.T) {
	flip := func(pos int) func(*vfs.Crash) {
		return func(c *vfs.Crash) { edit(t, c, firstWALFile, func(b []byte) []byte { b[pos] ^= 1; return b }) }
	}
	for name, tt := range map[string]struct {
		damage  func(*vfs.Crash)
		records int
		lost    bool
	}{
		"last group":   {flip(3*4096 + 50), 3, false},
		"middle group": {flip(2*4096 + 50), 2, true},
		"first group":  {flip(4096 + 50), 1, true},
		"first block":  {flip(5), 4, false},
		"first blocks": {func(c *vfs.Crash) { flip(5)(c); flip(4096 + 50)(c) }, 1, true},
		"directory":    {func(c *vfs.Crash) { must(t, c.Rename("/data/wal", "/data/elsewhere")) }, 1, true},
	} {
		c := killedWithCopies(t).AfterPowerCut(0)
		tt.damage(c)
		s := openStore(t, alwaysOptions(c))
		got, alerts := values(t, openLog(t, s, alwaysConfig()), 0), testutil.ToFloat64(s.metrics.lostUnsynced) > 0
		if !slices.Equal(got, allFour[:tt.records]) || s.MayHaveLostWrites() != tt.lost || alerts != tt.lost {
			t.Errorf("%s: got %q, lost writes = %t and an alert = %t, want %d records and %t",
				name, got, s.MayHaveLostWrites(), alerts, tt.records, tt.lost)
		}
	}
}

// A crash has taken the topic ID of a new log, but has left its first batch, of which the WAL has no copy.
func TestLogThatHasLostItsIDKeepsLaterCopies(t *testing.T) {
	c := vfs.NewCrash("/data")
	s := openStore(t, withoutWAL(alwaysOptions(c)))
	commitAll(t, []*Log{openLog(t, s, alwaysConfig())}, "first")
	killIdle(s)
	edit(t, c, "/data/orders-0/"+metadataFile, func([]byte) []byte { return nil })
	c = c.AfterKill().AfterPowerCut(0)
	s = openStore(t, alwaysOptions(c))
	commitAll(t, []*Log{openLog(t, s, alwaysConfig())}, "second")
	wantIntact(t, c, "first", "second")
}

func TestCopiesBeyondALostBatchAreReported(t *testing.T) {
	c := killedWithCopies(t).AfterPowerCut(0)
	must(t, c.Remove("/data/"+checkpointFile))
	edit(t, c, firstSegment, func([]byte) []byte { return nil })
	s := openStore(t, alwaysOptions(c))
	if damage := testutil.ToFloat64(s.metrics.lostToDamage); damage == 0 || !s.MayHaveLostWrites() {
		t.Errorf("got damage at %v and lost writes = %t, want both", damage, s.MayHaveLostWrites())
	}
}

func TestCopiesStayUntilTheirLogCanTakeThem(t *testing.T) {
	for call, cause := range map[string]error{"write orders-0/": vfs.ErrFull, "write orders-0/0": vfs.ErrDescriptors, "sync orders-0/": errInjected} {
		c := killedWithCopies(t).AfterPowerCut(0)
		for range 2 {
			failCalls(c, call, cause)
			o := alwaysOptions(c)
			o.MaxUnwrittenBytes = minBufferBytes // no buffer fits
			s := openStore(t, o)
			logs := openTopicOf(t, s, limitedLedger(), "orders", 2, alwaysConfig())
			if logs[0].ready() == nil || !errors.Is(s.CheckReplayed(), ErrNotReplayed) {
				t.Errorf("%s fails: the log can be served or backed up without its copies", call)
			}
			commitAll(t, logs[1:], "later")
			s.syncAll()
			terminate(s)
			c = c.AfterPowerCut(0)
		}
		if diff := cmp.Diff([]int64{4, 6}, endsAfterPowerCut(t, c, 2)); diff != "" {
			t.Errorf("%s fails: %s", call, diff)
		}
		s := openStore(t, alwaysOptions(c))
		if got := walBytes(t, c); got != 0 {
			t.Errorf("%s fails: after the replay, the WAL still has %d bytes", call, got)
		}
		stop(t, s)
	}
}

func TestLogTakesItsCopiesOnceTheDiskHasSpace(t *testing.T) {
	c := killedWithCopies(t).AfterPowerCut(0)
	failCalls(c, "write orders-0/", vfs.ErrFull)
	s := openStore(t, alwaysOptions(c))
	c.Fail(nil)
	if diff := cmp.Diff(allFour, values(t, openLog(t, s, defaultConfig()), 0)); diff != "" {
		t.Error(diff)
	}
	stop(t, s)
	if got := endsAfterPowerCut(t, c, 2); !slices.Equal(got, []int64{4, 4}) || walBytes(t, c) != 0 {
		t.Errorf("got the ends %v and a WAL of %d bytes, want 4, 4 and none", got, walBytes(t, c))
	}
}

func TestReadersRefuseRecordsThatOnlyTheWALHas(t *testing.T) {
	c := killedWithCopies(t)
	verify := func(c *vfs.Crash) (int64, error) {
		checked, err := Verify(c, "/data", func(f Finding) { t.Errorf("verify: %s", f) })
		return checked.Records, err
	}
	if records, err := verify(c.AfterKill()); records != 8 || err != nil {
		t.Errorf("after a kill: got %d records and %v, want 8", records, err)
	}
	torn := c.AfterKill()
	edit(t, torn, firstSegment, func(b []byte) []byte { b[len(b)-1] ^= 1; return b })
	if _, err := verify(torn); !errors.Is(err, ErrNotReplayed) {
		t.Errorf("with a torn batch: got %v, want %v", err, ErrNotReplayed)
	}
	damaged := c.AfterKill()
	edit(t, damaged, firstWALFile, func(b []byte) []byte { b[4096+50] ^= 1; return b })
	if _, err := verify(damaged); err == nil || !strings.Contains(err.Error(), "is damaged") {
		t.Errorf("with a damaged WAL: got %v", err)
	}
	c = c.AfterPowerCut(0)
	if _, err := verify(c); !errors.Is(err, ErrNotReplayed) || !strings.Contains(err.Error(), "start the broker once") {
		t.Errorf("after a power cut: got %v, want %v", err, ErrNotReplayed)
	}
	must(t, MarkRestored(c, "/data", func(string) error { return nil }))
	stop(t, openStore(t, alwaysOptions(c)))
	if records, err := verify(c); records != 8 || err != nil {
		t.Errorf("after a start: got %d records and %v, want 8", records, err)
	}
}

// The copies of the deleted log continue in a second file, which the release does not reach.
func TestReleaseMakesADeletionDurable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfs.NewCrash("/data")
		s := openStore(t, alwaysOptions(c))
		logs := openSynced(t, s, 2, alwaysConfig())
		commitAll(t, logs[:1], "second")
		s.groups.wal.Seal()
		commitAll(t, logs, "third")
		must(t, s.Delete(orders, ordersID))
		logs[1].fail(errStopped)
		s.releaseWAL()
		killIdle(s)
		if s = openStore(t, alwaysOptions(c.AfterPowerCut(0))); lossesOf(s).damage {
			t.Error("the deleted topic is back, and reports lost records")
		}
	})
}

// One log keeps the damaged WAL, while the other uses the offsets of its lost copies again.
func TestLostCopiesDoNotFollowLaterRecords(t *testing.T) {
	c := killedWithCopies(t).AfterPowerCut(0)
	edit(t, c, firstWALFile, func(b []byte) []byte { b[2*4096+50] ^= 1; return b })
	failCalls(c, "write orders-1/", vfs.ErrFull)
	s := openStore(t, alwaysOptions(c))
	commitAll(t, []*Log{openLog(t, s, alwaysConfig())}, "later")
	killIdle(s)
	for _, after := range []*vfs.Crash{c.AfterKill(), c.AfterPowerCut(0)} {
		s = openStore(t, alwaysOptions(after))
		if diff := cmp.Diff([]string{"first", "second", "later"}, values(t, openLog(t, s, alwaysConfig()), 0)); diff != "" {
			t.Error(diff)
		}
	}
}

func TestPartlyRemovedWALIsNoDamage(t *testing.T) {
	c := vfs.NewCrash("/data")
	s := openStore(t, alwaysOptions(c))
	logs := openTopicOf(t, s, limitedLedger(), "orders", 1, alwaysConfig())
	for range 2 {
		commitAll(t, logs, "in its own file")
		s.groups.wal.Seal()
	}
	killIdle(s)
	c = c.AfterPowerCut(0)
	failCalls(c, "remove wal/0-1.wal", errInjected)
	killIdle(openStore(t, alwaysOptions(c)))
	if s = openStore(t, alwaysOptions(c.AfterKill())); s.MayHaveLostWrites() {
		t.Error("the file that was left counts as damage")
	}
}

func TestSnapshotOfAnInternalLogDoesNotDependOnTheWAL(t *testing.T) {
	c := vfs.NewCrash("/data")
	s := openStore(t, alwaysOptions(c))
	l, err := s.Open(groupLog, otherID, alwaysConfig())
	must(t, err)
	for _, value := range []string{"old", "snapshot"} {
		commitAll(t, []*Log{l.(*Log)}, value)
	}
	_, err = l.DeleteRecords(t.Context(), 1)
	must(t, err)
	killIdle(s)
	c = c.AfterPowerCut(0)
	must(t, c.Remove(firstWALFile))
	l, err = openStore(t, alwaysOptions(c)).Open(groupLog, otherID, alwaysConfig())
	must(t, err)
	if diff := cmp.Diff([]string{"snapshot"}, values(t, l, 1)); diff != "" {
		t.Error(diff)
	}
}

func TestCopiesStayIfTheTopicIDIsUnreadable(t *testing.T) {
	const name = "/data/orders-0/" + metadataFile
	c := vfs.NewCrash("/data")
	s := openStore(t, alwaysOptions(c))
	commitAll(t, openSynced(t, s, 1, alwaysConfig()), "second")
	killIdle(s)
	c = c.AfterPowerCut(0)
	must(t, vfs.WriteFile(c, name, []byte("garbage")))
	terminate(openStore(t, alwaysOptions(c)))
	must(t, vfs.WriteFile(c, name, encodeMetadata(ordersID)))
	if got := values(t, openLog(t, openStore(t, alwaysOptions(c)), alwaysConfig()), 0); !slices.Equal(got, allFour[:2]) {
		t.Errorf("got %q, want %q", got, allFour[:2])
	}
}

func TestReplayBringsBackNoPartOfADeletedTopic(t *testing.T) {
	c := vfs.NewCrash("/data")
	s := openStore(t, alwaysOptions(c))
	logs := openTopicOf(t, s, limitedLedger(), "orders", 1, alwaysConfig())
	for _, value := range []string{"copied", strings.Repeat("x", maxCopyBytes), "copied"} {
		commitAll(t, logs, value)
	}
	must(t, s.Delete(orders, ordersID))
	killIdle(s)
	if got := openStore(t, alwaysOptions(c.AfterKill())).Partitions(); len(got) > 0 {
		t.Errorf("got %v, want no log", got)
	}
}

func TestRepeatedReplaySyncsTheDirectoryThatItHasCreated(t *testing.T) {
	c := vfs.NewCrash("/data")
	s := openStore(t, alwaysOptions(c))
	commitAll(t, []*Log{openLog(t, s, alwaysConfig())}, "first")
	killIdle(s)
	c = c.AfterPowerCut(0)
	failCalls(c, "write orders-0/0", vfs.ErrFull)
	s = openStore(t, alwaysOptions(c))
	c.Fail(nil)
	commitAll(t, []*Log{openLog(t, s, alwaysConfig())}, strings.Repeat("x", maxCopyBytes))
	if got := endsAfterPowerCut(t, c, 1); got[0] != 2 {
		t.Errorf("got the end offset %d, want 2", got)
	}
}

func TestCopiesFollowDamageInSyncedBatches(t *testing.T) {
	c := vfs.NewCrash("/data")
	s := openStore(t, alwaysOptions(c))
	logs := openSynced(t, s, 1, alwaysConfig())
	commitAll(t, logs, "second")
	must(t, s.checkpoint())
	commitAll(t, logs, "third")
	killIdle(s)
	c = c.AfterPowerCut(0)
	edit(t, c, firstSegment, func(b []byte) []byte { clear(b[:30]); return b })
	s = openStore(t, alwaysOptions(c))
	got := maps.Collect(valuesAt(t, openLog(t, s, alwaysConfig()), 0))
	if diff := cmp.Diff(map[int64]string{1: "second", 2: "third"}, got); diff != "" || !lossesOf(s).damage {
		t.Errorf("got the losses %+v, and the records: %s", lossesOf(s), diff)
	}
}
