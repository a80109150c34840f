package integration

import (
	"testing"
	"time"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// backUp returns a function that starts a broker on a new copy of fs as it is now.
func backUp(t *testing.T, fs *vfs.Crash) (restore func() *rawClient) {
	backup := fs.AfterKill()
	return func() *rawClient { return dial(t, brokertest.Start(t, onBackupFS(backup.AfterKill())).Plain) }
}

func onBackupFS(fs *vfs.Crash) func(*broker.Config) {
	return onCrashFS(fs, storage.FlushAlways, "boot")
}

func TestProducersFromBeforeARestoreLoseNoRecords(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"copy before any producer", "copy", "volume snapshot"} {
		t.Run(kind, func(t *testing.T) {
			fs := vfs.NewCrash("/data")
			b := brokertest.Start(t, onBackupFS(fs))
			p := dial(t, b.Plain)
			p.newTopic("t")
			var running []int64
			if kind != "copy before any producer" {
				running = append(running, p.newProducer())
			}
			if kind != "volume snapshot" {
				b.Stop()
			}
			restore := backUp(t, fs)
			if kind == "volume snapshot" {
				for range 1001 { // into the next block
					running = append(running[:1], p.newProducer())
				}
			}
			for range 3 {
				p = restore()
				running = append(running, p.newProducer(), p.newProducer())
				for _, id := range running {
					p.mustProduce("t", idempotentBatch(id, 0, 0))
				}
				if got := endOffset(p, "t"); got != int64(2*len(running)) {
					t.Fatalf("stored %d records of the producers %v, want two each", got, running)
				}
			}
		})
	}
}

func TestConsumerCanDetectARestore(t *testing.T) {
	t.Parallel()
	fs := vfs.NewCrash("/data")
	b := brokertest.Start(t, onBackupFS(fs))
	p := dial(t, b.Plain)
	p.newTopic("t")
	appendMany(t, p, "t", 2, 10)
	b.Stop()
	restore := backUp(t, fs)
	p = restore()
	appendMany(t, p, "t", 3, 10)
	known := offsetAt(p, "t", -1).LeaderEpoch

	time.Sleep(2 * time.Second) // both starts so far may have been within one second
	p = restore()
	appendMany(t, p, "t", 5, 10)
	got := call[message.OffsetForLeaderEpochResponse](p, 4, &message.OffsetForLeaderEpochRequest{ReplicaID: -1, Topics: []message.OffsetForLeaderEpochTopic{{
		Topic: "t", Partitions: []message.OffsetForLeaderEpochPartition{{CurrentLeaderEpoch: -1, LeaderEpoch: known}},
	}}}).Topics[0].Partitions[0]
	if got.ErrorCode != kafka.NoError || got.EndOffset != 2 {
		t.Errorf("end of the lost epoch %d = %+v, want offset 2", known, got)
	}
}

func TestRestoreFencesTransactionalProducerOfALaterEpoch(t *testing.T) {
	t.Parallel()
	inBothTxnProtocols(t, func(t *testing.T, v txnVersions) {
		fs := vfs.NewCrash("/data")
		c := startTxnClient(dial(t, brokertest.Start(t, onBackupFS(fs)).Plain), v, "t")
		restore := backUp(t, fs)
		c.must(c.init())
		c.write("a", "t")
		c.rawClient = restore()
		c.want(c.end(true), kafka.ProducerFenced)
		c.want(c.init(), kafka.ProducerFenced)
	})
}
