//go:build e2e && linux

package powercut

import (
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
	"kaasd/test/harness/slowdisk"
	"kaasd/test/soak"
)

const (
	clientPartitions = 4
	loadSeconds      = 6
	feedRate         = 200 // records per second

	// maxBehind is how long a client may go on after its load. One that takes a flush of 10 ms for each
	// of feedRate records needs loadSeconds more.
	maxBehind = 3 * time.Second
)

// clientNode is a node with default settings on a disk with slow flushes, for real clients.
type clientNode struct {
	*node
	disk   *slowdisk.Disk
	client *kgo.Client
	fed    int // records in the topic "input"
}

func startClientNode(t *testing.T, binary string, flush time.Duration) *clientNode {
	disk := slowdisk.Mount(t, "ext4")
	n := &clientNode{node: startNode(t, binary, &volume{disk.Volume}), disk: disk}
	n.client = newClient(t, n.Address)
	for _, topic := range []string{"input", "output", "events", "counts"} {
		n.createTopic(topic, clientPartitions, nil)
	}
	disk.SlowWithFlushes(slowdisk.CloudBytesPerSecond, flush)
	return n
}

// atEachFlush runs a subtest on a new node for flushes of 1, 10 and 30 ms.
func atEachFlush(t *testing.T, name string, test func(*clientNode)) {
	soak.Only(t)
	t.Run(name, func(t *testing.T) {
		binary := harness.Binary(t)
		for _, flush := range []time.Duration{time.Millisecond, 10 * time.Millisecond, slowFlush} {
			t.Run(flush.String(), func(t *testing.T) { test(startClientNode(t, binary, flush)) })
		}
	})
}

func python(script string, args ...string) *exec.Cmd {
	return harness.Command(harness.Cache("venv", "bin", "python"), append([]string{script}, args...)...)
}

// startProgram runs a client until the test ends.
func startProgram(t *testing.T, cmd *exec.Cmd) *harness.Process {
	p, err := harness.Start(cmd)
	harness.Must(t, err)
	t.Cleanup(p.Kill)
	return p
}

func (n *clientNode) flushes() int64 { return harness.CountDiskRequests(n.t, n.disk.Dir).Flushes }

// stall calls begin and returns after a time, which is how long the disk's next flush takes.
func (n *clientNode) stall(length time.Duration, begin func()) {
	n.disk.SlowWithFlushes(slowdisk.CloudBytesPerSecond, length)
	begin()
	time.Sleep(length)
	n.disk.Fast()
}

// feed writes the values record-N to the topic "input", with a pause between them.
func (n *clientNode) feed(records int, pause time.Duration) {
	var results kgo.FirstErrPromise
	start := time.Now()
	for i := range records {
		time.Sleep(time.Until(start.Add(time.Duration(i) * pause)))
		value := fmt.Append(nil, "record-", n.fed)
		r := &kgo.Record{Topic: "input", Partition: int32(n.fed % clientPartitions), Key: value, Value: value}
		n.client.Produce(n.t.Context(), r, results.Promise())
		n.fed++
	}
	harness.Must(n.t, results.Err())
}

// awaitCommits waits until a group has committed all that was fed.
func (n *clientNode) awaitCommits(group string) {
	harness.Eventually(n.t, func() error {
		offsets, err := kadm.NewClient(n.client).FetchOffsets(n.t.Context(), group)
		sum := 0
		offsets.Each(func(o kadm.OffsetResponse) { sum += int(o.At) })
		if err == nil && sum != n.fed {
			err = fmt.Errorf("group %s has committed %d of %d records", group, sum, n.fed)
		}
		return err
	})
}

var (
	fedValue  = regexp.MustCompile(`record-\d+`)
	errorLine = regexp.MustCompile(`(?m)^error .*`)
)

// checkConsumer checks that a program has printed each fed record once, and no error.
func (n *clientNode) checkConsumer(p *harness.Process) {
	n.t.Helper()
	if errs := errorLine.FindAllString(p.Output(), -1); len(errs) > 0 {
		n.t.Errorf("got %d errors, want none; the first is %q", len(errs), errs[0])
	}
	checkOnce(n.t, fedValue.FindAllString(p.Output(), -1), n.fed)
}

func checkOnce(t *testing.T, values []string, want int) {
	t.Helper()
	distinct := len(slices.Compact(slices.Sorted(slices.Values(values))))
	if len(values) != want || distinct != want {
		t.Errorf("got %d records, of which %d are distinct, want %d", len(values), distinct, want)
	}
}

func checkKeptUp(t *testing.T, behind time.Duration) {
	t.Helper()
	t.Logf("ended %v after its load", behind.Round(time.Millisecond))
	if behind > maxBehind {
		t.Errorf("the client has fallen behind by %v, want at most %v", behind, maxBehind)
	}
}

// arrival is a committed record as a consumer has got it.
type arrival struct {
	text  string // key and value
	at    time.Time
	delay time.Duration // since its timestamp
}

// watch reads a topic in the background. The result returns the next records, and waits for them.
func (n *clientNode) watch(topic string) (next func(records int) []arrival) {
	t := n.t
	client := newClient(t, n.Address, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	arrivals := make(chan arrival, 100_000)
	go func() {
		for t.Context().Err() == nil {
			for r := range client.PollFetches(t.Context()).RecordsAll() {
				text := strings.TrimSpace(fmt.Sprintf("%s=%s", r.Key, r.Value))
				arrivals <- arrival{text, time.Now(), time.Since(r.Timestamp)}
			}
		}
	}()
	return func(records int) (got []arrival) {
		for timeout := time.After(harness.Timeout); len(got) < records; {
			select {
			case a := <-arrivals:
				got = append(got, a)
			case <-timeout:
				t.Fatalf("got %d records of %s, want %d", len(got), topic, records)
			}
		}
		return got
	}
}

// checkArrivals checks the distinct records of a load of loadSeconds.
func checkArrivals(t *testing.T, all []arrival) {
	t.Helper()
	var texts []string
	var delays []time.Duration
	for _, a := range all {
		texts = append(texts, a.text)
		delays = append(delays, a.delay.Round(time.Millisecond))
	}
	slices.Sort(delays)
	t.Logf("%d records, read after %v (median) and %v (p99)", len(all), delays[len(all)/2], delays[len(all)*99/100])
	checkOnce(t, texts, len(all))
	checkKeptUp(t, all[len(all)-1].at.Sub(all[0].at)-loadSeconds*time.Second)
}
