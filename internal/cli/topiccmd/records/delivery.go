package records

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Lines are ascending ranges of line numbers, each with its first and last line.
type Lines [][2]int

func (l Lines) String() string {
	parts := make([]string, len(l))
	for i, r := range l {
		parts[i] = fmt.Sprint(r[0])
		if r[1] > r[0] {
			parts[i] = fmt.Sprintf("%d-%d", r[0], r[1])
		}
	}
	return strings.Join(parts, ", ")
}

// delivery tracks the results of records. It is safe for concurrent use.
type delivery struct {
	mu    sync.Mutex
	state deliveryState
	// unstored has the pending and failed records by line. The client's buffer bounds it,
	// because nothing begins after a failure.
	unstored map[int]unstoredRecord
	lastLine int
}

type unstoredRecord struct {
	previous  int // the line of the record before it; those between are blank
	failed    bool
	partition int32 // if it failed
}

type deliveryState struct {
	pending, acknowledged int
	stopped               bool      // no more records begin
	active                time.Time // of the last progress; in the future while throttled

	// These describe the lowest line that failed.
	err       error
	errLine   int
	errRecord *kgo.Record
}

var _ kgo.HookBrokerThrottle = (*delivery)(nil)

func newDelivery() *delivery { return &delivery{unstored: map[int]unstoredRecord{}} }

func (d *delivery) OnBrokerThrottle(_ kgo.BrokerMetadata, throttle time.Duration, _ bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.state.activeUntil(time.Now().Add(throttle))
}

func (s *deliveryState) activeUntil(t time.Time) {
	if t.After(s.active) {
		s.active = t
	}
}

// begin counts a record as pending, unless the delivery has stopped.
func (d *delivery) begin(line int) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.state.stopped {
		return false
	}
	if d.state.pending == 0 {
		d.state.activeUntil(time.Now())
	}
	d.state.pending++
	d.unstored[line] = unstoredRecord{previous: d.lastLine}
	d.lastLine = line
	return true
}

// finish records a result. A failure stops the delivery.
func (d *delivery) finish(line int, r *kgo.Record, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := &d.state
	s.pending--
	s.activeUntil(time.Now())
	if err == nil {
		s.acknowledged++
		delete(d.unstored, line)
		return
	}
	s.stopped = true
	d.unstored[line] = unstoredRecord{previous: d.unstored[line].previous, failed: true, partition: r.Partition}
	if s.err == nil || line < s.errLine {
		s.err = err
		s.errLine = line
		s.errRecord = r
	}
}

func (d *delivery) stop() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.state.stopped = true
}

func (d *delivery) snapshot() deliveryState {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.state
}

func (d *delivery) result() Result {
	d.mu.Lock()
	defer d.mu.Unlock()
	result := Result{Records: d.state.acknowledged, Unknown: d.state.pending}
	first := 1
	add := func(last int) {
		if last >= first {
			result.Stored = append(result.Stored, [2]int{first, last})
		}
	}
	for _, line := range slices.Sorted(maps.Keys(d.unstored)) {
		add(d.unstored[line].previous)
		first = line + 1
	}
	add(d.lastLine)
	return result
}

// failedLines returns the lines that failed in a partition. They begin with the rejected batch.
func (d *delivery) failedLines(partition int32) []int {
	d.mu.Lock()
	defer d.mu.Unlock()
	var lines []int
	for line, r := range d.unstored {
		if r.failed && r.partition == partition {
			lines = append(lines, line)
		}
	}
	slices.Sort(lines)
	return lines
}
