package remote

import (
	"testing"
	"time"

	"kaasd/internal/codec/record"
)

func TestProducersExpireAlthoughTheirLogMoves(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.options.ProducerExpiry = 10 * time.Minute
		n := c.start()
		l := n.own(0)
		for _, step := range []struct {
			writer int64 // 0 for none
			want   []int64
		}{{1, []int64{1}}, {2, []int64{1, 2}}, {0, []int64{2}}, {0, nil}} {
			if step.writer != 0 {
				_, err := l.Append(record.NewBuilder(record.None).Producer(step.writer, 0, 0).Add(1, nil, nil).Batch(), time.Now())
				c.must(err)
			}
			c.must(n.Release(c.Context(), partition(0)))
			l = n.own(0)
			time.Sleep(4 * time.Minute)
			producers, err := l.Producers()
			c.must(err)
			var got []int64
			for _, p := range producers {
				got = append(got, p.ID)
			}
			equal(c, "producers", got, step.want)
		}
	})
}
