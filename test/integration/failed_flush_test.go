package integration

import (
	"errors"
	"strings"
	"syscall"
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
	"kaasd/test/harness"
)

const lastFailedFlush = "kaasd_storage_last_failed_flush_timestamp_seconds"

func alwaysOn(fs *vfs.Crash) func(*broker.Config) {
	return onCrashFS(fs, storage.FlushAlways, fs.BootID())
}

func failSyncs(fs *vfs.Crash, prefix string) {
	fs.Fail(func(call string) error {
		if strings.HasPrefix(call, prefix) {
			return syscall.EIO
		}
		return nil
	})
}

// The broker stops, but not the program that it runs in.
func TestFailedFlushEndsTheBrokerWithAnError(t *testing.T) {
	t.Parallel()
	fs := vfs.NewCrash("/data")
	b := brokertest.Start(t, alwaysOn(fs))
	client := dial(t, b.Plain)
	client.newTopic("orders")
	client.produceBytes("orders", 100)

	failSyncs(fs, "sync wal/")
	conn, err := harness.Dial(b.Plain, harness.Timeout)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if conn.Produce(harness.ProduceFrame(harness.Timeout, batch(100), "orders", 0)) == nil {
		t.Error("a record is acknowledged although its flush has failed")
	}
	eventually(t, "the broker closes its listener", func() bool {
		conn, err := harness.Dial(b.Plain, harness.Timeout)
		if err == nil {
			conn.Close()
		}
		return err != nil
	})
	if err := b.TryStop(); !errors.Is(err, syscall.EIO) {
		t.Errorf("got %v, want the error of the flush", err)
	}

	b = brokertest.Start(t, alwaysOn(fs.AfterPowerCut(0)))
	expectEqual(t, "end offset", endOffset(dial(t, b.Plain), "orders"), 1)
	expectEqual(t, "the next start reports the flush", scrape(t, b).sum(lastFailedFlush) > 0, true)
}

// killedWithOffsets returns a disk whose topic and group log need a replay.
func killedWithOffsets(t *testing.T) *vfs.Crash {
	fs := vfs.NewCrash("/data")
	x := startTxnClient(dial(t, brokertest.Start(t, alwaysOn(fs)).Plain), txnV2, "orders")
	x.produceBytes("orders", 100)
	x.commitTo("reader", "orders", 1)
	return fs.AfterPowerCut(0)
}

func TestStartNeedsTheSyncsOfItsDirectory(t *testing.T) {
	t.Parallel()
	killed := killedWithOffsets(t)
	for _, call := range []string{"sync meta.properties", "syncdir ."} {
		fs := killed.AfterKill()
		failSyncs(fs, call)
		err := startError(t, alwaysOn(fs))
		if _, bad := errors.AsType[*broker.BadFile](err); !bad || !errors.Is(err, segment.ErrSync) {
			t.Errorf("%s fails: got %v, want an error that no supervisor retries", call, err)
		}
	}
}

func TestTopicsAreServedIfTheGroupLogCannotBeSynced(t *testing.T) {
	t.Parallel()
	fs := killedWithOffsets(t)
	failSyncs(fs, "sync __kaasd_groups-0/")
	b := brokertest.Start(t, alwaysOn(fs))
	client := dial(t, b.Plain)
	client.produceBytes("orders", 100)
	expectEqual(t, "end offset", endOffset(client, "orders"), 2)
	expectEqual(t, "groups", listGroupsCode(client), kafka.CoordinatorNotAvailable)
	expectEqual(t, "offline logs", scrape(t, b).sum("kaasd_storage_offline_logs"), 1)
	b.Stop()

	x := startTxnClient(dial(t, brokertest.Start(t, alwaysOn(fs.AfterPowerCut(0))).Plain), txnV2, "other")
	expectEqual(t, "committed offset", x.committedOffsetOf("reader", "orders"), 1)
}
