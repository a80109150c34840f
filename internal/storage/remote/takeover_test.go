package remote

import (
	"testing"

	"kaasd/internal/kafka"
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
