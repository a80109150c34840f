package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/cli/exit"
	"kaasd/test/harness"
)

// produceAged writes a record of each age to a partition.
func (b sharedBroker) produceAged(topic string, partition int32, ages ...time.Duration) {
	b.t.Helper()
	producer := b.connect(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for _, age := range ages {
		r := &kgo.Record{Topic: topic, Partition: partition, Value: []byte(age.String()), Timestamp: time.Now().Add(-age)}
		b.check(producer.ProduceSync(b.t.Context(), r).FirstErr())
	}
}

func TestPositionOutsideAPartition(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	b.must("topic create t --partitions 1")
	b.produceAged("t", 0, 72*time.Hour, 48*time.Hour, 5*time.Hour, 3*time.Hour)
	b.must("topic trim t --to 1 --yes")
	b.must("group reset g --topic t --to 2 --yes")
	const before, beyond = `is before the start of t-0 \(offset 1\)`, `is beyond the end of t-0 \(offset 4\)`
	at := time.Now().Add(-time.Hour).Truncate(time.Second).UTC()
	for _, command := range []string{
		"group reset g --dry-run --to ", "topic trim t --dry-run --to ", "topic consume t --from ", "topic consume t --group new --from ",
	} {
		for _, number := range []int64{at.Unix(), at.UnixMilli(), at.UnixMicro(), at.UnixNano()} {
			b.wantError(fmt.Sprint(command, number), exit.Usage, "looks like a Unix time: use "+at.Format(time.RFC3339))
		}
	}
	for _, command := range []string{"group reset g --dry-run --to ", "topic trim t --dry-run --to ", "topic consume t --from "} {
		for position, want := range map[string]string{"0": before, "-9": before, "1w": before, "1h": beyond} {
			b.want(command+position, want)
		}
		for _, inside := range []string{"earliest", "latest", "1", "4", "-1", "1d", "-4h"} {
			b.wantWithout(command+inside, "before the start", "beyond the end")
		}
	}
	b.want("group reset g --dry-run --to 1d", `t +0 +2 +2\n`)
	b.want("group reset g --dry-run --to 9999999999", `t +0 +2 +4\n`, beyond)
	b.want("topic trim t --dry-run --to +9", beyond)
	b.want("topic consume t --follow --max-records 1 --from 0", `^48h`, before)
	b.wantError(fmt.Sprint("topic consume t --follow --from ", at.Unix()), exit.Usage, "looks like a Unix time")
	b.wantWithout("topic consume t --group g --from 0", "before the start")
}

func TestCommandsLookUpOnlyWhatTheyNeed(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	b.must("topic create t --partitions 3")
	for p := range int32(3) {
		b.produceAged("t", p, 5*time.Hour, 3*time.Hour, time.Minute)
	}
	b.must("topic alter t --yes --config retention.ms=2h") // the active segment keeps the older records
	fetched := func() (bytes float64) {
		for series, value := range harness.Metrics(t, b.http) {
			if strings.HasPrefix(series, "kaasd_client_bytes_total{") && strings.Contains(series, `direction="fetch"`) {
				bytes += value
			}
		}
		return bytes
	}
	searchedBy := func(command string) float64 {
		before := fetched()
		b.must(command)
		return fetched() - before
	}
	all, one := searchedBy("topic trim t --to 1h --dry-run"), searchedBy("topic trim t --partition 1 --to 1h --dry-run")
	if one == 0 || all != 3*one {
		t.Errorf("got %v bytes searched for one partition and %v for three, want a third", one, all)
	}
	if got := searchedBy("topic alter t --config retention.ms=4h --dry-run"); got != 0 {
		t.Errorf("got %v bytes searched for a longer retention, want 0", got)
	}
}

func TestTrimWarnsOfAnOpenTransaction(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	b.must("topic create t --partitions 1")
	b.must("topic produce t")
	producer := b.connect(kgo.TransactionalID("tx"))
	b.check(producer.BeginTransaction())
	b.check(producer.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr())
	b.wantWithout("topic trim t --to 1 --dry-run", "transaction")
	b.want("topic trim t --to latest --dry-run", "deletes records of an open transaction in t-0")
}
