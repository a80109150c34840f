package segment

import (
	"errors"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// restarted returns a store in its second epoch, whose logs have one batch of the first.
func restarted(t *testing.T, c *vfs.Crash, partitions int32) (*Store, []*Log) {
	t.Helper()
	s := openStore(t, testOptions(c, "/data"))
	for _, l := range openSynced(t, s, partitions, defaultConfig()) {
		appendBatch(t, l, batch(1, 0, strings.Repeat("x", maxCopyBytes)))
	}
	stop(t, s)
	s = openStore(t, testOptions(c, "/data"))
	return s, openTopicOf(t, s, limitedLedger(), "orders", partitions, defaultConfig())
}

// expectBothEpochs cuts the power and checks the history of the first log.
func expectBothEpochs(t *testing.T, c *vfs.Crash) {
	t.Helper()
	s := openStore(t, testOptions(c.AfterPowerCut(0), "/data"))
	defer kill(s)
	got, err := openLog(t, s, defaultConfig()).Epochs()
	must(t, err)
	if diff := cmp.Diff(storage.Epochs{{Epoch: 0, Start: 0}, {Epoch: 1, Start: 2}, {Epoch: 2, Start: 3}}, got); diff != "" {
		t.Error(diff)
	}
}

func TestFirstWriteAfterRestartUsesTheWAL(t *testing.T) {
	c := vfs.NewCrash("/data")
	s, logs := restarted(t, c, 1)
	appendToAll(t, logs, "again")
	if diff := cmp.Diff([]string{"sync wal", "sync wal", "syncdir wal"}, syncCalls(c, s.commitDirty)); diff != "" {
		t.Error(diff)
	}
	expectBothEpochs(t, c)
	must(t, s.checkpoint())
	expectBothEpochs(t, c)
}

func TestCheckpointDoesNotPassUnsavedEpochs(t *testing.T) {
	const temp = "orders-0/" + epochFile + vfs.TempSuffix
	for call, injected := range map[string]error{
		"create " + temp: vfs.ErrDescriptors, "write " + temp: vfs.ErrFull, "sync " + temp: syscall.ENOSPC, "rename " + temp: errInjected,
	} {
		t.Run(call, func(t *testing.T) {
			c := vfs.NewCrash("/data")
			s, logs := restarted(t, c, 2)
			appendToAll(t, logs, "again")
			s.syncAll()
			failCalls(c, call, injected)
			err := s.checkpoint()
			if errors.Is(err, injected) != transient(injected) || (s.Healthy() == nil) != transient(injected) {
				t.Errorf("got the error %v and the health %v", err, s.Healthy())
			}
			if failed, other := logs[0].checkpointedTo.Load(), logs[1].checkpointedTo.Load(); failed != 2 || other != 3 {
				t.Errorf("got the recovery points %d and %d, want 2 and 3", failed, other)
			}
			expectBothEpochs(t, c)
			c.Fail(nil)
			must(t, s.checkpoint())
			expectBothEpochs(t, c)
		})
	}
}

func TestShutdownWithUnsavedEpochsIsNotClean(t *testing.T) {
	c := vfs.NewCrash("/data")
	s, logs := restarted(t, c, 1)
	appendToAll(t, logs, "again")
	failCalls(c, "sync orders-0/"+epochFile, errInjected)
	s.close()
	if err := s.stop(); !errors.Is(err, errInjected) || vfs.Exists(c, "/data/"+cleanFile) {
		t.Errorf("got %v, want the injected error and no marker", err)
	}
}

func TestEpochsOfDeletedLogStayOutOfNewTopic(t *testing.T) {
	c := vfs.NewCrash("/data")
	s, logs := restarted(t, c, 1)
	appendToAll(t, logs, "again")
	must(t, s.Delete(orders, ordersID))
	s.work.Wait()
	recreated, err := s.Open(orders, otherID, defaultConfig())
	must(t, err)
	appendBatch(t, recreated, batch(1, 0, "new"))
	s.saveEpochs(logs) // as a checkpoint does that has listed the logs before
	if vfs.Exists(c, "/data/orders-0/"+epochFile) || s.Healthy() != nil {
		t.Errorf("the new topic has the old one's epochs, or the store's health is %v", s.Healthy())
	}
}

func TestRecoveredCopyHasItsEpochs(t *testing.T) {
	c := vfs.NewCrash("/data")
	_, logs := restarted(t, c, 1)
	appendToAll(t, logs, "again")
	copied := c.AfterKill()
	properties, err := vfs.ReadFile(copied, "/data/"+propertiesFile, maxSmallFileBytes)
	must(t, err)
	must(t, RecoverCopy(copied, "/data", properties))
	expectBothEpochs(t, copied.AfterKill())
}
