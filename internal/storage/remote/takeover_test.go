package remote

import (
	"testing"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/remote/wal"
)

func TestUnreadableDirectoryAffectsOnlyLogsThatMayNeedIt(t *testing.T) {
	const offline, unreadable = "offline", "unreadable"
	// Object n holds one batch of partition writes[n-1]. Partition 4 is idle.
	writes := []int32{0, 1, 2, 3, 0, 2}
	for name, tt := range map[string]struct {
		lost []int64
		want []string
	}{
		"the next object repeats it": {[]int64{3}, []string{"ae", "b", unreadable, "d", ""}},
		"only later batches tell":    {[]int64{3, 4}, []string{"ae", offline, offline, unreadable, offline}},
		"the last object":            {[]int64{6}, []string{offline, offline, offline, offline, offline}},
	} {
		simulate(t, func(c *cluster) {
			old := c.start()
			logs := old.ownAll(5)
			for i, index := range writes {
				c.commit(logs[index], string(rune('a'+i)))
			}
			old.kill()
			for _, n := range tt.lost {
				c.must(c.bucket.Delete(c.Context(), wal.ObjectName(old.name, n)))
			}
			n := c.start()
			var got []string
			for index := range int32(len(logs)) {
				l, err := n.Acquire(c.Context(), c.assign(partition(index)))
				if kafka.CodeOf(err) == kafka.KafkaStorageError {
					got = append(got, offline)
					continue
				}
				c.must(err)
				values, err := consume(c.Context(), l)
				if kafka.CodeOf(err) == kafka.KafkaStorageError {
					values = unreadable
				}
				got = append(got, values)
			}
			equal(c, name, got, tt.want)
		})
	}
}

func TestUnknownProducerStartsAtZeroJustAfterAMove(t *testing.T) {
	const known, fresh, expired, copier = 1, 2, 3, 4
	batch := func(producer int64, sequence int32) record.Batch {
		return record.NewBuilder(record.None).Producer(producer, 0, sequence).Add(0, nil, []byte("x")).Batch()
	}
	for _, crash := range []bool{false, true} {
		simulate(t, func(c *cluster) {
			old := c.start()
			l := old.own(0)
			send := func(producer int64, sequence int32) kafka.Code {
				_, err := l.Append(batch(producer, sequence), time.Now())
				return kafka.CodeOf(err)
			}
			equal(c, "any sequence in a recreated topic", send(known, 7), kafka.NoError)
			c.commit(l, "a")
			if crash {
				old.kill()
			} else {
				c.must(old.Release(c.Context(), partition(0)))
			}
			l = c.start().own(0)
			equal(c, "a known producer", send(known, 8), kafka.NoError)
			equal(c, "no idempotence", appendCode(l), kafka.NoError)
			copied := batch(copier, 5)
			copied.Stamp(l.Offsets().End, 0)
			_, err := l.AppendWith(copied, time.Now(), storage.AppendOptions{KeepOffsets: true})
			c.must(err)

			time.Sleep(2900 * time.Millisecond)
			equal(c, "a second batch that comes first", send(fresh, 1), kafka.NotEnoughReplicas)
			equal(c, "the first batch", send(fresh, 0), kafka.NoError)
			equal(c, "the second batch again", send(fresh, 1), kafka.NoError)
			equal(c, "an expired producer", send(expired, 9), kafka.NotEnoughReplicas)
			time.Sleep(100 * time.Millisecond)
			equal(c, "its retry", send(expired, 9), kafka.NoError)
		})
	}
}
