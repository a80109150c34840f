package segment

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
	"kaasd/test/soak"
)

// diskFaults is a set of the ways in which a disk fails, besides kills and power cuts.
type diskFaults uint8

const (
	failedFlush diskFaults = 1 << iota
	badBlocksAtCut
	vanishingSpace
	interruptedRecovery
	reorderedRemovals
	hangs
	failedWrites
	fullWhileRunning

	allFaults = 1<<iota - 1
)

// waitLimit is the deadline of each wait for an acknowledgement.
const waitLimit = 25 * time.Second

// modelLog is what clients know of a log.
type modelLog struct {
	tp      kafka.TopicPartition
	id      kafka.TopicID
	acked   map[int64]string
	excused map[int64]bool // see syncLedger
	expired int64          // retention may have deleted the offsets below it
}

// isExcusedHole reports whether the metadata log refuses to load because it lacks an excused record before a later one.
func (m *modelLog) isExcusedHole(err error) bool {
	for offset, excused := range m.excused {
		if excused && errors.Is(err, errCorrupt) && strings.Contains(err.Error(), fmt.Sprintf(", offset %d: ", offset)) {
			return true
		}
	}
	return false
}

// badDisk runs a store on a disk that fails, several times, and checks each start:
//
//   - The store opens, and so do its internal logs.
//   - Every acknowledged record is readable, unless its log counts as offline or the store reports a loss.
//   - The only records that a failed flush may take are those whose sync has overtaken it. The test counts them.
//   - No log is offline and no loss is reported, unless a fault of that run explains it.
type badDisk struct {
	t      *testing.T
	rng    *rand.Rand
	faults diskFaults
	fs     *vfs.Crash
	syncs  *syncLedger // of the last start
	counts *historyCounts
	logs   []*modelLog
	serial int
	full   bool // another program has filled the disk before the last start, or the metadata has since needed the spare file

	keptFiles bool // a log has gone offline

	hadFailedFlush, hadOvertaking bool
	excusedRecords                int64

	// These say what the faults since the last check may have caused.
	destroyed bool // a bad block has had durable bytes, or the store cannot know that it has not
	lastGroup bool // it has had the last group of a run, which looks like one that was never acknowledged
	unnoted   bool // the process has died before it could note a failed flush, so a torn tail looks like damage
	overtaken bool // a sync has overtaken a failed flush, so the store may report a loss
	cutShort  bool // the process has then died, or its disk has failed again, before it could note that
	noSpare   bool // the space has vanished after a recovery or the metadata had freed the spare file

	lacksHeader bool // a file of the WAL has lost its first block, and its first group may be torn
}

// historyCounts sums up the histories of a test.
type historyCounts struct{ all, failedFlush, overtaken, excused, excusedRecords atomic.Int64 }

func newBadDisk(t *testing.T, seed uint64, faults diskFaults, counts *historyCounts) *badDisk {
	d := &badDisk{t: t, counts: counts, rng: rand.New(rand.NewPCG(seed, 7)), faults: faults, fs: vfs.NewCrash("/data")}
	for i, tp := range []kafka.TopicPartition{orders, other, {Topic: "expiring"}, groupLog, metadataLog} {
		d.logs = append(d.logs, &modelLog{tp: tp, id: kafka.TopicID{byte(i + 1)}, acked: map[int64]string{}, excused: map[int64]bool{}})
	}
	return d
}

func (d *badDisk) happens(fault diskFaults) bool { return d.faults&fault != 0 && d.rng.IntN(3) > 0 }

func (d *badDisk) options() Options {
	o := alwaysOptions(d.fs)
	o.WALBytes = 640 << 10
	o.DiskReserve = 0
	return o
}

// openStore starts a process. One of its first syncs may fail.
func (d *badDisk) openStore() (*Store, error) {
	d.syncs = newSyncLedger(d.fs)
	if d.happens(failedFlush) && d.rng.IntN(2) == 0 {
		d.failFlush(30)
	}
	o := d.options()
	o.FS = d.syncs
	s, err := Open(o, nop, nil)
	d.syncs.failure = nil
	if failed, _ := d.syncs.state(); failed {
		d.hadFailedFlush = true
		d.unnoted = d.unnoted || err != nil
		if err == nil && s.Healthy() != nil { // after the recovery
			terminate(s)
			return nil, s.Healthy()
		}
		d.syncs.failed, d.syncs.unseen, d.syncs.returned = false, false, false
	}
	d.syncs.store.Store(s)
	return s, err
}

// failFlush lets one of the next syncs fail, and lose a quarter of the unsynced blocks.
func (d *badDisk) failFlush(within int) {
	rng := rand.New(rand.NewPCG(d.rng.Uint64(), 0))
	skip, evicts, starting := rng.IntN(within), rng.IntN(2) == 0, d.syncs.store.Load() == nil
	loses := func(b vfs.Block) bool {
		lost := rng.IntN(4) == 0
		// The start has already read that group, which was never synced, and cannot tell its loss from damage.
		if lost && evicts && starting && strings.HasSuffix(b.Name, ".wal") {
			d.unnoted = true
		}
		return lost
	}
	d.syncs.failFlush(vfs.FailedFlush{Skip: skip, Evicts: evicts, Loses: loses})
	d.syncs.delay = []time.Duration{0, time.Microsecond, 3 * time.Second}[rng.IntN(3)]
}

func (d *badDisk) open(s *Store, m *modelLog) storage.Log {
	c := alwaysConfig()
	c.Strict = m.tp == metadataLog
	if m.tp.Topic == "expiring" {
		c.SegmentBytes = 12 << 10
	}
	l, err := s.Open(m.tp, m.id, c)
	must(d.t, err)
	return l
}

// produce sends one request, and notes what is acknowledged.
func (d *badDisk) produce(s *Store) {
	type sent struct {
		m      *modelLog
		l      storage.Log
		offset int64
		serial int
		value  string
	}
	var batches []sent
	for _, m := range d.logs {
		if d.rng.IntN(3) == 0 {
			continue
		}
		size := d.rng.IntN(10_000)
		if m.tp == other && d.rng.IntN(4) == 0 {
			size += maxCopyBytes
		}
		d.serial++
		value := taggedValue(d.serial, strings.Repeat("x", size))
		l := d.open(s, m)
		if a, err := l.Append(record.NewBuilder(record.None).Add(noon.UnixMilli(), nil, []byte(value)).Batch(), noon); err == nil {
			batches = append(batches, sent{m, l, a.BaseOffset, d.serial, value})
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), waitLimit)
	defer cancel()
	if d.happens(hangs) && d.rng.IntN(8) == 0 {
		// A write of a buffer would hang with Log.mu, and virtual time stands still while anything waits for that.
		resume, err := s.WriteThrough()
		defer resume()
		if err == nil {
			time.AfterFunc(2*waitLimit, d.fs.Hang())
		}
		defer time.Sleep(2*waitLimit + time.Second)
	}
	start := time.Now()
	for _, b := range batches {
		if b.l.Wait(ctx, b.offset+1) == nil {
			b.m.acked[b.offset] = b.value
		}
	}
	if took := time.Since(start); took > waitLimit {
		d.t.Errorf("a wait has taken %v, beyond its deadline", took)
	}
	for _, b := range batches {
		b.m.excused[b.offset] = d.syncs.excuses(b.serial)
	}
}

// work runs a store until it stops or the disk's crash point comes.
func (d *badDisk) work(s *Store) {
	ctx, cancel := context.WithCancel(context.Background())
	stopped := make(chan error)
	go func() { stopped <- s.Run(ctx) }()
	ending, startCalls := d.rng.IntN(4), len(d.fs.Calls())
	if d.happens(failedFlush) {
		d.failFlush(20)
	}
	if ending > 0 {
		d.fs.CutAt(len(d.fs.Calls())+1+d.rng.IntN(250), d.rng.IntN(6000))
	}
	for range 16 {
		d.breakWrites()
		d.produce(s)
		synctest.Wait()
		d.syncs.settle()
		if ending == 0 {
			d.checkRunning(s)
		}
		switch d.rng.IntN(10) {
		case 4:
			time.Sleep(bufferTime)
		case 0:
			s.tryCheckpoint()
		case 1:
			s.releaseWAL()
		case 2, 3:
			if d.happens(reorderedRemovals) {
				d.expire(s)
			}
		}
	}
	d.keptFiles = d.keptFiles || s.broken.Load() != nil
	if ending > 0 {
		d.fs.Cut()
	}
	cancel()
	err := <-stopped
	d.fs.Cut()
	failed, overtaken := d.syncs.state()
	if failed && err == nil {
		d.t.Error("Run has succeeded after a failed flush")
	}
	d.hadFailedFlush = d.hadFailedFlush || failed
	d.hadOvertaking = d.hadOvertaking || overtaken
	d.overtaken = d.overtaken || overtaken || s.flushes.overtaken.Load() // it cannot know when during its call the flush failed
	d.cutShort = ending > 0
	d.full = d.full || slices.Contains(d.fs.Calls()[startCalls:], "remove wal/"+spareFile)
	p, _ := decodeProperties(d.readFile("/data/" + propertiesFile))
	d.unnoted = failed && p.bootID != ""
}

// breakWrites lets the writes of segments fail until its next call, or lets another program fill the volume.
func (d *badDisk) breakWrites() {
	d.fs.Fail(nil)
	if d.happens(failedWrites) && d.rng.IntN(3) == 0 {
		cause := []error{errInjected, vfs.ErrFull}[d.rng.IntN(2)]
		d.fs.Fail(func(call string) error {
			if strings.HasPrefix(call, "write ") && strings.Contains(call, logSuffix) {
				return cause
			}
			return nil
		})
	}
	if d.happens(fullWhileRunning) && d.rng.IntN(8) == 0 {
		d.fs.Fill()
	}
}

// checkRunning reads the acknowledged records from the running store, where some are only in a buffer.
func (d *badDisk) checkRunning(s *Store) {
	if d.faults&failedFlush != 0 { // the page cache can lose blocks that the next sync repairs
		return
	}
	for _, m := range d.logs {
		l := d.open(s, m)
		if _, err := l.Epochs(); err != nil {
			continue
		}
		start := l.Offsets().Start
		stored := maps.Collect(valuesAt(d.t, l, start))
		for offset, value := range m.acked {
			if offset >= start && stored[offset] != value {
				d.t.Errorf("the running store lacks offset %d of %v", offset, m.tp)
			}
		}
	}
}

func (d *badDisk) readFile(name string) []byte {
	data, _ := vfs.SalvageFile(d.fs.AfterQuickRestart(), name, 1<<30)
	return data
}

// expire lets retention delete all but the newest segment of a topic.
func (d *badDisk) expire(s *Store) {
	m := d.logs[2]
	l := d.open(s, m).(*Log)
	c := *l.cfg.Load()
	c.RetentionBytes = 1
	l.Configure(c)
	m.expired = max(m.expired, l.Offsets().End)
	s.retain(d.t.Context(), noon)
}

// crash replaces the file system with what the next start finds.
func (d *badDisk) crash() {
	if d.rng.IntN(3) == 0 {
		d.fs = d.fs.AfterQuickRestart()
		return
	}
	before := d.fs
	d.fs = before.AfterPowerCut(d.rng.Uint64())
	if d.happens(badBlocksAtCut) {
		d.breakBlock(before)
	}
}

// breakBlock makes a block unreadable that the disk was writing at the cut, or any block of the WAL.
func (d *badDisk) breakBlock(before *vfs.Crash) {
	blocks := before.Unsynced()
	names, _ := d.fs.ReadDir(walDir("/data"))
	if len(names) > 0 && (len(blocks) == 0 || d.rng.IntN(2) == 0) {
		name := path.Join(walDir("/data"), names[d.rng.IntN(len(names))])
		size, _ := d.fs.Stat(name)
		blocks = []vfs.Block{{Name: name, Pos: d.rng.Int64N(size/vfs.BlockSize+1) * vfs.BlockSize}}
	}
	if len(blocks) == 0 {
		return
	}
	b := blocks[d.rng.IntN(len(blocks))]
	durable, _ := vfs.SalvageFile(before.AfterPowerCut(0), b.Name, 1<<30)
	hasGroup := len(durable) > vfs.BlockSize
	durable = durable[min(b.Pos, int64(len(durable))):min(b.Pos+vfs.BlockSize, int64(len(durable)))]
	if !d.fs.MakeUnreadable(b) {
		return
	}
	d.t.Logf("unreadable: %+v", b)
	if path.Base(b.Name) == propertiesFile { // only a full disk has it written in place
		d.wantMarkRestored()
	} else if strings.HasSuffix(b.Name, ".wal") {
		isCopy := b.Pos > 0 && !isZeros(durable)
		failed, _ := d.syncs.state()
		d.lacksHeader = d.lacksHeader || b.Pos == 0 && (failed || !hasGroup)
		d.destroyed = d.destroyed || isCopy
		d.lastGroup = d.lastGroup || isCopy && d.isInLastGroup(before.AfterPowerCut(0), b)
	} else if strings.HasSuffix(b.Name, logSuffix) {
		d.destroyed = true
	}
}

// wantMarkRestored follows the advice of a start that cannot read meta.properties.
func (d *badDisk) wantMarkRestored() {
	if !slices.ContainsFunc(d.logs, func(m *modelLog) bool { return len(m.acked) > 0 }) {
		must(d.t, d.fs.Remove("/data/"+propertiesFile))
	}
	if err := CheckProperties(d.options()); err == nil && !vfs.Exists(d.fs, "/data/"+propertiesFile) {
		return // the directory is as good as new
	}
	if _, err := Open(d.options(), nop, nil); !strings.Contains(fmt.Sprint(err), "mark-restored") {
		d.t.Fatalf("got %v, want the advice to run mark-restored", err)
	}
	must(d.t, MarkRestored(d.fs, "/data", func(string) error { return nil }))
	d.destroyed = true
}

// isInLastGroup reports whether a block belongs to the newest group that the WAL has of its run. A file that
// an offline log has kept is a run of its own, because the files after it count it as released.
func (d *badDisk) isInLastGroup(c *vfs.Crash, b vfs.Block) (inLast bool) {
	var newest uint64
	names, _ := c.ReadDir(walDir("/data"))
	for _, name := range names {
		epoch, _, _ := strings.Cut(name, "-")
		if !strings.HasPrefix(path.Base(b.Name), epoch+"-") || d.keptFiles && name != path.Base(b.Name) {
			continue
		}
		name = path.Join(walDir("/data"), name)
		data, _ := vfs.SalvageFile(c, name, 1<<30)
		for pos := int64(vfs.BlockSize); pos < int64(len(data)); pos += vfs.BlockSize {
			salt := data[4:12]
			if isZeros(salt) { // an earlier crash has broken the first block, so the first group stands in
				salt = data[vfs.BlockSize+8:][:8]
			}
			group := data[pos:]
			sequence := binary.BigEndian.Uint64(group[16:])
			length := min(max(int(binary.BigEndian.Uint32(group[4:])), 4), len(group))
			valid := bytes.Equal(group[8:16], salt) && crc(group[4:length]) == binary.BigEndian.Uint32(group)
			if valid && sequence > newest {
				newest = sequence
				inLast = name == b.Name && pos <= b.Pos && b.Pos < pos+int64(length)
			}
		}
	}
	return inLast
}

// start opens the store, perhaps after recoveries that a further crash interrupts. It may return nil; see asksForRestore.
func (d *badDisk) start() *Store {
	spent := d.full // a store on a full disk cannot make a new spare file
	for ; ; spent = true {
		d.full = d.happens(vanishingSpace) && vfs.Exists(d.fs, "/data/"+propertiesFile)
		d.noSpare = d.full && spent
		if d.full {
			d.fs.Fill()
		}
		if !d.happens(interruptedRecovery) {
			s, err := d.openStore()
			if errors.Is(err, ErrSync) { // of meta.properties or the data directory, so the operator starts it again
				d.crash()
				continue
			}
			if err != nil && !d.asksForRestore(err) {
				d.t.Fatal(err)
			}
			return s
		}
		d.fs.CutAt(1+d.rng.IntN(60), d.rng.IntN(6000))
		if s, err := d.openStore(); err == nil {
			_ = d.open(s, d.logs[4]).(*Log).ready()
			d.fs.Cut()
			terminate(s)
		}
		d.crash()
	}
}

// asksForRestore reports whether an internal log rejects a bad block in its synced batches, as it does a wrong
// checksum. Only the operator can choose between a backup and the loss of that state.
func (d *badDisk) asksForRestore(err error) bool {
	return d.destroyed && strings.Contains(err.Error(), "from a backup")
}

// check reports whether the history can go on.
func (d *badDisk) check(s *Store) bool {
	t := d.t
	offline, missing, excused := 0, 0, 0
	for _, m := range d.logs {
		l := d.open(s, m)
		if _, err := l.Epochs(); err != nil {
			offline++
			if m.isExcusedHole(err) {
				d.excusedRecords++
				return false
			}
			if !d.asksForRestore(err) && (!d.noSpare || !errors.Is(err, vfs.ErrFull)) {
				t.Fatalf("%v is offline: %v", m.tp, err)
			}
			continue
		}
		start := l.Offsets().Start
		stored := maps.Collect(valuesAt(t, l, start))
		for _, offset := range slices.Sorted(maps.Keys(m.acked)) {
			if stored[offset] == m.acked[offset] {
				continue
			}
			if offset >= min(start, m.expired) && m.excused[offset] {
				excused++
			} else if offset >= min(start, m.expired) {
				missing++
				t.Logf("%v lacks offset %d", m.tp, offset)
			}
			delete(m.acked, offset)
		}
	}
	if got := s.OfflineLogs(); got != offline {
		t.Fatalf("%d logs cannot be served, but %d count as offline", offline, got)
	}
	reported := s.MayHaveLostWrites() || lossesOf(s) != losses{}
	switch {
	case missing > 0 && !d.destroyed:
		t.Fatalf("%d acknowledged records are lost, although the disk has kept them", missing)
	case missing > 0 && !reported && !d.lastGroup:
		t.Fatalf("%d acknowledged records are lost without a report", missing)
	case excused > 0 && !reported && !d.cutShort:
		t.Fatalf("%d records whose sync has overtaken a failed flush are lost without a report", excused)
	case reported && !d.destroyed && !d.unnoted && !d.overtaken && !d.lacksHeader:
		t.Fatalf("got the losses %+v, although nothing is lost", lossesOf(s))
	}
	d.excusedRecords += int64(excused)
	if offline == 0 && !d.destroyed {
		must(t, s.AcknowledgeLostWrites())
		d.unnoted, d.overtaken, d.lacksHeader = false, false, false
	}
	return !d.destroyed
}

// count adds the history to the sums.
func (d *badDisk) count() {
	d.counts.all.Add(1)
	d.counts.excusedRecords.Add(d.excusedRecords)
	for sum, applies := range map[*atomic.Int64]bool{
		&d.counts.failedFlush: d.hadFailedFlush, &d.counts.overtaken: d.hadOvertaking, &d.counts.excused: d.excusedRecords > 0,
	} {
		if applies {
			sum.Add(1)
		}
	}
}

func (d *badDisk) run() {
	defer d.count()
	for run := range 4 {
		d.t.Logf("run %d", run)
		s := d.start()
		if s == nil {
			return
		}
		if !d.check(s) || run == 3 {
			terminate(s)
			return
		}
		d.work(s)
		boot := d.fs.BootID()
		d.crash()
		d.unnoted = d.unnoted && d.fs.BootID() == boot
	}
}

func TestBadDiskCostsNoRecord(t *testing.T) {
	soak.NeverRaced(t)
	t.Parallel()
	var counts historyCounts
	for name, faults := range map[string]diskFaults{
		"failed flush": failedFlush, "bad blocks": badBlocksAtCut, "vanishing space": vanishingSpace,
		"interrupted recovery": interruptedRecovery, "reordered removals": reorderedRemovals, "hangs": hangs,
		"failed writes": failedWrites, "full while running": fullWhileRunning, "all": allFaults,
	} {
		runs := soak.Runs(uint64(20), 1000)
		if faults == allFaults {
			runs *= 4
		}
		for seed := range runs {
			t.Run(fmt.Sprint(name, "/", seed), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { newBadDisk(t, seed, faults, &counts).run() })
			})
		}
	}
	t.Logf("%d histories, %d with a failed flush, %d with a sync that has overtaken it; %d have lost %d excused records",
		counts.all.Load(), counts.failedFlush.Load(), counts.overtaken.Load(), counts.excused.Load(), counts.excusedRecords.Load())
}
