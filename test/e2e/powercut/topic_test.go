//go:build e2e && linux

package powercut

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"kaasd/internal/codec/record"
	"kaasd/test/harness"
)

// topic is written with requests that each append the same value to all of its partitions.
type topic struct {
	n          *node
	name       string
	id         kadm.TopicID
	partitions []int32
	requests   int
	want       [][]string // by partition
	unanswered int        // requests that may or may not be stored
}

func (n *node) createTopic(name string, partitions int32, configs map[string]*string) *topic {
	tp := &topic{n: n, name: name, want: make([][]string, partitions)}
	tp.id = harness.CreateTopic(n.t, []string{n.Address}, name, partitions, configs)
	for p := range partitions {
		tp.partitions = append(tp.partitions, p)
	}
	return tp
}

func (n *node) deleteTopic(name string) {
	admin := kadm.NewClient(newClient(n.t, n.Address))
	defer admin.Close()
	_, err := admin.DeleteTopic(n.t.Context(), name)
	harness.Must(n.t, err)
}

// tryWrite sends one request with a value of about size bytes. After an error, check must precede the next one.
func (tp *topic) tryWrite(size int) error {
	conn, err := harness.Dial(tp.n.Address, harness.Timeout)
	if err != nil {
		return err
	}
	defer conn.Close()
	tp.requests++
	value := fmt.Sprintf("%d %s %s", tp.requests, tp.id, strings.Repeat("x", size))
	batch := record.NewBuilder(record.None).Add(time.Now().UnixMilli(), nil, []byte(value)).Batch()
	if err := conn.Produce(harness.ProduceFrame(harness.Timeout, batch, tp.name, tp.partitions...)); err != nil {
		tp.unanswered++
		return err
	}
	for p := range tp.want {
		tp.want[p] = append(tp.want[p], value)
	}
	return nil
}

func (tp *topic) write(size int) {
	tp.n.t.Helper()
	harness.Must(tp.n.t, tp.tryWrite(size))
}

// writeAndCut cuts the power among writes that end both within a file's last block and in a new one.
func (tp *topic) writeAndCut() {
	var sent atomic.Int64
	failed := make(chan error, 1)
	go func() {
		var err error
		for err == nil {
			err = tp.tryWrite(int(sent.Add(1) % 7 * 300))
		}
		failed <- err
	}()
	requests := 3 + rand.Int64N(10)
	err := tp.n.WaitUntil(func() bool { return sent.Load() > requests || len(failed) > 0 })
	if len(failed) > 0 {
		tp.n.t.Fatalf("write to %s: %v", tp.name, <-failed)
	}
	tp.n.Kill()
	<-failed
	harness.Must(tp.n.t, err)
	tp.n.cutPower()
}

// check compares each partition with what was acknowledged. What it has read must survive from then on.
func (tp *topic) check() {
	t := tp.n.t
	t.Helper()
	for p, want := range tp.want {
		got := tp.n.readCommitted(tp.name, int32(p))
		if len(got) < len(want) || len(got) > len(want)+tp.unanswered {
			t.Fatalf("%s-%d has %d records, want %d and up to %d more", tp.name, p, len(got), len(want), tp.unanswered)
		}
		for offset := range want {
			if got[offset] != want[offset] {
				t.Fatalf("%s-%d, offset %d: got %.40q, want %.40q", tp.name, p, offset, got[offset], want[offset])
			}
		}
		tp.want[p] = got
	}
	tp.unanswered = 0
}

// checkEpochs compares the broker's history of the leader epochs with the batches of a partition.
func (tp *topic) checkEpochs() {
	t := tp.n.t
	ends := map[int32]int64{}
	for _, r := range tp.n.readFrom(tp.name, 0, 0) {
		ends[r.LeaderEpoch] = r.Offset + 1
	}
	admin := kadm.NewClient(newClient(t, tp.n.Address))
	defer admin.Close()
	for epoch, end := range ends {
		listed, err := admin.OffsetForLeaderEpoch(t.Context(), kadm.OffsetForLeaderEpochRequest{tp.name: {0: epoch}})
		harness.Must(t, err)
		if got := listed[tp.name][0]; got.LeaderEpoch != epoch || got.EndOffset != end {
			t.Errorf("%s-0: got %+v, want epoch %d to end at %d", tp.name, got, epoch, end)
		}
	}
}

// restartAndCheck starts the broker after a cut, which must have taken nothing.
func (n *node) restartAndCheck(topics ...*topic) {
	n.t.Helper()
	harness.Must(n.t, n.Start())
	for _, tp := range topics {
		tp.check()
		tp.checkEpochs()
	}
	n.checkReportsNoLoss()
}
