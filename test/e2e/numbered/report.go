//go:build e2e

package numbered

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

// Position is the place of a record in its topic.
type Position struct {
	Partition int32
	Offset    int64
}

// Record is a record that a client has produced or consumed.
type Record struct {
	Position
	Value   string
	SentAt  time.Time     // only if produced
	Latency time.Duration // likewise
}

// Report is what a client has printed.
type Report struct {
	Sent        int
	Acked, Read []Record
	Exhausted   int
	Errors      []string
}

// Report parses the client's output so far. It ignores the library's log.
func (c *Client) Report(t testing.TB) (report Report) {
	t.Helper()
	for line := range strings.Lines(c.Output()) {
		if !strings.HasSuffix(line, "\n") {
			break // the rest is not written yet
		}
		var r Record
		var err error
		switch kind, fields, _ := strings.Cut(line, " "); kind {
		case "acked":
			var sentAt, micros int64
			_, err = fmt.Sscan(fields, &r.Partition, &r.Offset, &r.Value, &sentAt, &micros)
			r.SentAt = time.UnixMilli(sentAt)
			r.Latency = time.Duration(micros) * time.Microsecond
			report.Acked = append(report.Acked, r)
		case "read":
			_, err = fmt.Sscan(fields, &r.Partition, &r.Offset, &r.Value)
			report.Read = append(report.Read, r)
		case "sent":
			_, err = fmt.Sscan(fields, &report.Sent)
		case "exhausted":
			report.Exhausted++
		case "error":
			report.Errors = append(report.Errors, fields)
		}
		if err != nil {
			t.Fatalf("%s printed %q: %v", c.Library, line, err)
		}
	}
	return report
}

// Latencies returns the sorted latencies of the records that were sent at the selected times.
func (r Report) Latencies(selected func(sentAt time.Time) bool) (latencies []time.Duration) {
	for _, record := range r.Acked {
		if selected(record.SentAt) {
			latencies = append(latencies, record.Latency)
		}
	}
	slices.Sort(latencies)
	return latencies
}

// Longest returns the longest latency of a record that was sent after a time.
func (r Report) Longest(since time.Time) time.Duration { return slices.Max(r.Latencies(since.Before)) }

// Stored reads the values of a topic that has no transactions.
func Stored(t testing.TB, servers []string, topic string) map[Position]string {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(servers...), kgo.ConsumeTopics(topic))
	harness.Must(t, err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), harness.Timeout)
	defer cancel()
	var ends kadm.ListedOffsets
	harness.Eventually(t, func() error {
		ends, err = kadm.NewClient(client).ListEndOffsets(ctx, topic)
		return errors.Join(err, ends.Error())
	})
	total := 0
	ends.Each(func(end kadm.ListedOffset) { total += int(end.Offset) })
	stored := map[Position]string{}
	for len(stored) < total {
		fetches := client.PollFetches(ctx)
		harness.Must(t, fetches.Err())
		for r := range fetches.RecordsAll() {
			stored[Position{r.Partition, r.Offset}] = string(r.Value)
		}
	}
	return stored
}

// Verify waits until a client that has stopped producing has read all stored records. It checks that no
// write has failed, that each acknowledged or consumed record is at its offset, and that an idempotent
// producer has stored its records once and in order. A consumer may read a record again after a rebalance.
func (c *Client) Verify(t testing.TB, stored map[Position]string) (report Report) {
	t.Helper()
	harness.Eventually(t, func() error {
		report = c.Report(t)
		if len(report.Errors) > 0 {
			t.Fatalf("%s: got %d errors, want none; the first is %s", c.Library, len(report.Errors), report.Errors[0])
		}
		unread := maps.Clone(stored)
		for _, r := range report.Read {
			delete(unread, r.Position)
		}
		if len(unread) > 0 {
			return fmt.Errorf("%s has not read %d of %d records", c.Library, len(unread), len(stored))
		}
		return nil
	})
	if len(report.Acked) == 0 || len(report.Acked)+report.Exhausted != report.Sent {
		t.Fatalf("%s: got %d acknowledgements, want %d", c.Library, len(report.Acked), report.Sent-report.Exhausted)
	}
	for _, r := range slices.Concat(report.Acked, report.Read) {
		if got := stored[r.Position]; got != r.Value {
			t.Fatalf("got %q at %+v, want %q, as %s was told", got, r.Position, r.Value, c.Library)
		}
	}
	if c.Library == "java" || c.Library == "franz-go" || slices.Contains(c.Settings, "enable.idempotence=true") {
		c.wantOnceAndInOrder(t, report, stored)
	}
	return report
}

func (c *Client) wantOnceAndInOrder(t testing.TB, report Report, stored map[Position]string) {
	t.Helper()
	positions := map[string]Position{}
	for _, r := range report.Acked {
		positions[r.Value] = r.Position
	}
	for at, value := range stored {
		if strings.HasPrefix(value, c.Library+"-") && positions[value] != at {
			t.Fatalf("got %s at %+v, want it only at %+v", value, at, positions[value])
		}
	}
	next := map[int32]int64{}
	for number := range report.Sent {
		p, ok := positions[fmt.Sprint(c.Library, "-", number)]
		if !ok || p.Offset < next[p.Partition] {
			t.Fatalf("%s: got record %d at %+v (%t), want it from offset %d", c.Library, number, p, ok, next[p.Partition])
		}
		next[p.Partition] = p.Offset + 1
	}
}
