//go:build e2e && linux

package powercut

import (
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kerr"

	"kaasd/internal/codec/record"
	"kaasd/test/harness"
	"kaasd/test/soak"
)

// hangAfterFastCommit hangs the disk after a commit below 2 ms, if the machine manages one. On such a disk,
// the broker may let the next request write for itself. The caller defers disk.Fast.
func (n *clientNode) hangAfterFastCommit() {
	conn := n.dial()
	for offset := range int64(1000) {
		start := time.Now()
		harness.Must(n.t, commitOffset(conn, "fast", "input", offset))
		if offset > 10 && time.Since(start) < 2*time.Millisecond {
			break
		}
	}
	n.disk.Hang()
}

// Only the first commit of a hang is at risk, so each client has a broker of its own.
func TestCommitEndsWhenAFastDiskHangs(t *testing.T) {
	soak.Only(t)
	binary := harness.Binary(t)
	start := func(t *testing.T) *clientNode {
		n := startClientNode(t, binary, 0)
		n.disk.Fast()
		t.Parallel() // only now, because mount looks at every loop device, also at one that hangs
		return n
	}
	t.Run("response", func(t *testing.T) {
		const limit, sessionTimeout = 25 * time.Second, 45 * time.Second
		n := start(t)
		conn := n.dial()
		n.hangAfterFastCommit()
		defer n.disk.Fast()
		sent := time.Now()
		harness.Must(t, conn.SetDeadline(sent.Add(sessionTimeout)))
		err := commitOffset(conn, "readers", "input", 1)
		if took := time.Since(sent); !errors.Is(err, kerr.CoordinatorNotAvailable) || took < limit {
			t.Fatalf("got %v after %v, want COORDINATOR_NOT_AVAILABLE after %v", err, took, limit)
		}
		n.disk.Fast()
		harness.Must(t, commitOffset(n.dial(), "readers", "input", 2))
		n.checkOffset("readers", "input", 2)
	})
	t.Run("librdkafka", func(t *testing.T) {
		n := start(t)
		c := committer{"librdkafka", "classic", "async"}
		consumer := n.startCommitter(c)
		n.feed(clientPartitions, 0)
		n.awaitCommits(c.String())
		before := n.members()

		consumer.Pause() // its next commit is then the first write that hangs
		n.feed(1, 0)
		n.hangAfterFastCommit()
		defer n.disk.Fast()
		consumer.Resume()
		time.Sleep(55 * time.Second)
		n.disk.Fast()

		n.feed(20, 100*time.Millisecond) // outlasts the retries of earlier commits
		n.awaitCommits(c.String())
		if diff := cmp.Diff(before, n.members()); diff != "" || len(before) != 1 {
			t.Errorf("got %d members before the hang, want 1, and no change (-before +after):\n%s", len(before), diff)
		}
	})
}

func TestGoroutinesStayLevelWhileTheDiskHangs(t *testing.T) {
	soak.Only(t)
	n := startClientNode(t, harness.Binary(t), 0)
	n.disk.Fast()
	tp := n.createTopic("wide", 32, nil)
	tp.write(100)
	conn := n.dial()
	n.hangAfterFastCommit()
	defer n.disk.Fast()
	batch := record.NewBuilder(record.None).Add(time.Now().UnixMilli(), nil, []byte("waits")).Batch()
	_, err := conn.Write(harness.ProduceFrame(harness.Timeout, batch, tp.name, tp.partitions...))
	harness.Must(t, err)

	time.Sleep(5 * time.Second) // until each periodic task has begun to wait
	before := n.Metrics(t)["go_goroutines"]
	time.Sleep(15 * time.Second)
	const margin = 15 // a waiter for each tick of the flusher would add 120
	if got := n.Metrics(t)["go_goroutines"]; before == 0 || got > before+margin {
		t.Errorf("got %v goroutines, and %v after 15 s more, want at most %d new ones", before, got, margin)
	}
	n.disk.Fast()
	harness.Must(t, conn.AwaitAck())
}
