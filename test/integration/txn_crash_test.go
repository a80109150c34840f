package integration

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
	"kaasd/test/soak"
)

func onCrashFS(fs *vfs.Crash, flush storage.Flush, bootID string) func(*broker.Config) {
	return func(c *broker.Config) {
		c.DataDir, c.Storage.FS, c.Storage.Flush, c.Storage.BootID = "/data", fs, flush, bootID
	}
}

// txnProgress is what the producer knew at the time of a crash.
type txnProgress struct {
	producer     kafka.Producer
	acknowledged string // values of the acknowledged commits
	committing   string // value whose commit was in flight, if any
}

// txnCrash is a data directory as a crash left it.
type txnCrash struct {
	txnProgress
	name   string
	fs     *vfs.Crash
	killed bool // only the process died
}

// collectTxnCrashes commits "A", aborts "x" and commits "B". With log.flush=always, it goes on as a
// regular producer with "D" and "E". Each transaction writes to two topics and a group.
// It returns a kill and power failures for every file system call.
func collectTxnCrashes(t *testing.T, v txnVersions, flush storage.Flush) (crashes []txnCrash) {
	fs := vfs.NewCrash("/data")
	b := brokertest.Start(t, onCrashFS(fs, flush, "first boot"))
	c := startTxnClient(dial(t, b.Plain), v, "t", "u")
	var mu sync.Mutex
	progress := txnProgress{producer: c.producer}
	advance := func(acknowledged, committing string) {
		mu.Lock()
		defer mu.Unlock()
		progress = txnProgress{c.producer, progress.acknowledged + acknowledged, committing}
	}
	crash := func(call string) error {
		mu.Lock()
		defer mu.Unlock()
		crashes = append(crashes, txnCrash{progress, "kill before " + call, fs.AfterKill(), true})
		for _, seed := range []uint64{0, uint64(len(crashes))} {
			crashes = append(crashes, txnCrash{progress, fmt.Sprintf("power cut %d before %s", seed, call), fs.AfterPowerCut(seed), false})
		}
		return nil
	}
	fs.Fail(crash)
	values := []string{"A", "x", "B"}
	if flush == storage.FlushAlways {
		values = append(values, "D", "E")
	}
	for i, value := range values {
		c.write(value, "t", "u")
		c.writeOffset("t", int64(i))
		committed := strings.Trim(value, "x")
		advance("", committed)
		c.must(c.end(committed != ""))
		advance(committed, "")
		c.wantCommitted(t, "u", progress.acknowledged)
	}
	fs.Fail(nil)
	noErrors(t, crash("the end"))
	b.Stop()
	return crashes
}

func TestTransactionsSurviveACrashAtEveryCall(t *testing.T) {
	soak.NeverRaced(t)
	t.Parallel()
	for name, flush := range map[string]storage.Flush{"os": storage.FlushOS, "interval": storage.FlushInterval, "always": storage.FlushAlways} {
		t.Run(name, func(t *testing.T) {
			inBothTxnProtocols(t, func(t *testing.T, v txnVersions) {
				for _, crash := range collectTxnCrashes(t, v, flush) {
					if !t.Run(crash.name, func(t *testing.T) { crash.check(t, v, flush) }) {
						return
					}
				}
			})
		})
	}
}

func (crash txnCrash) check(t *testing.T, v txnVersions, flush storage.Flush) {
	bootID := map[bool]string{true: "first boot", false: "second boot"}[crash.killed]
	c := newTxnClient(dial(t, brokertest.Start(t, onCrashFS(crash.fs, flush, bootID)).Plain), v, "tx")
	c.producer = crash.producer
	want := crash.acknowledged
	switch lossless := crash.killed || flush == storage.FlushAlways; {
	case lossless && crash.committing != "":
		c.must(c.end(true))
		want += crash.committing
	case lossless:
		c.must(c.init())
	case crash.committing != "" && c.readCommitted(t, "t") == want+crash.committing && flush != storage.FlushOS:
		c.must(c.end(true)) // the retry of a recorded commit
		want += crash.committing
	case c.addPartitions("t") == kafka.NoError:
		t.Error("the producer can continue a transaction that may have lost writes")
	}
	inT, inU, offset := c.readCommitted(t, "t"), c.readCommitted(t, "u"), c.stableOffset("t")
	if strings.ContainsAny(inT+inU, ".x") || offset.ErrorCode != kafka.NoError {
		t.Errorf("a transaction hangs or an abort is visible: %q, %q, %s", inT, inU, offset.ErrorCode)
	}
	wantOffset := map[string]int64{"": -1, "A": 0, "AB": 2, "ABD": 3, "ABDE": 4}[want]
	if atomic := crash.killed || flush != storage.FlushOS; atomic && (inT != want || inU != want || offset.CommittedOffset != wantOffset) {
		t.Errorf("got %q, %q and offset %d, want %q and offset %d", inT, inU, offset.CommittedOffset, want, wantOffset)
	}
	if end := endOffset(c.rawClient, "t"); offset.CommittedOffset > end {
		t.Errorf("committed offset %d is beyond the log end %d", offset.CommittedOffset, end)
	}
	successor := startTxnClient(c.rawClient, v)
	successor.write("C", "t")
	successor.must(successor.end(true))
	c.wantCommitted(t, "t", inT+"C")
}

// Topic t keeps its write, while the registration and the write to u are lost.
func TestPartlyLostTransactionCannotCommit(t *testing.T) {
	t.Parallel()
	inBothTxnProtocols(t, func(t *testing.T, v txnVersions) {
		fs := vfs.NewCrash("/data")
		c := startTxnClient(dial(t, brokertest.Start(t, onCrashFS(fs, storage.FlushInterval, "first boot")).Plain), v, "u")
		c.newTopic("t", topicConfig("flush.messages", "1"))
		c.write("A", "t", "u")
		c.must(c.end(true))
		c.write("x", "t", "u")
		c.rawClient = dial(t, brokertest.Start(t, onCrashFS(fs.AfterPowerCut(0), storage.FlushInterval, "second boot")).Plain)
		c.want(c.end(true), kafka.ProducerFenced)
		c.wantCommitted(t, "t", "A")
		c.wantCommitted(t, "u", "A")
		c.must(c.init())
	})
}

func TestTransactionEndsWithinTheDiskReserve(t *testing.T) {
	t.Parallel()
	inBothTxnProtocols(t, func(t *testing.T, v txnVersions) {
		fs := vfs.NewCrash("/data")
		b := brokertest.Start(t, onCrashFS(fs, storage.FlushInterval, "boot"))
		c := startTxnClient(dial(t, b.Plain), v, "t")
		c.write("A", "t")
		c.writeOffset("t", 1)
		b.Stop()
		fs.SetFree(1 << 20)
		b = brokertest.Start(t, onCrashFS(fs, storage.FlushInterval, "boot"), func(c *broker.Config) { c.Storage.DiskReserve = 2 << 20 })
		c.rawClient = dial(t, b.Plain)
		c.want(c.produceValue("t", "x"), kafka.KafkaStorageError)
		c.must(c.end(true))
		c.wantCommitted(t, "t", "A")
		c.must(c.stableOffset("t").ErrorCode)
	})
}

func TestRestartShowsNoTransactionOfAnIdleProducer(t *testing.T) {
	t.Parallel()
	fs := vfs.NewCrash("/data")
	c := startTxnClient(dial(t, brokertest.Start(t, onCrashFS(fs, storage.FlushAlways, "first boot")).Plain), txnV2, "t")
	for _, value := range []string{"A", "B", "C"} {
		c.write(value, "t")
		c.must(c.end(true))
	}
	c.rawClient = dial(t, brokertest.Start(t, onCrashFS(fs.AfterPowerCut(0), storage.FlushAlways, "second boot")).Plain)
	if got := c.state().State; got != "CompleteCommit" {
		t.Errorf("got state %s, want CompleteCommit", got)
	}
	c.write("D", "t") // its registration waits again
	c.must(c.end(true))
	c.write("E", "t")
	c.must(c.end(true))
	c.wantCommitted(t, "t", "ABCDE")
}
