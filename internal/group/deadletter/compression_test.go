package deadletter_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/group/share"
)

// produceOrders appends jobs of 4.6 kB, in batches of 100, that zstd shrinks to about 300 bytes each.
func (n *node) produceOrders(count int) {
	shared := fmt.Sprintf("%x", noise(0, 2050))
	for first := 0; first < count; first += 100 {
		var values []string
		for i := range 100 {
			values = append(values, fmt.Sprintf("%x%s", noise(1+first+i, 250), shared))
		}
		n.produce("shop.jobs", values...)
	}
}

func TestLettersOfCompressedJobsTakeAboutTheirSpace(t *testing.T) {
	for _, limits := range [][]string{{"max_storage=8MiB"}, {"max_storage=8MiB", "produce=50000"}} {
		run(t, func(n *node) {
			n.setTenant("shop", limits...)
			n.produceOrders(4000)
			for range 2 { // windows
				n.reject()
				sleep(20 * time.Second)
			}
			n.want(state{written: 4000})
			n.wantLogs()
			if jobs, letters := n.log("shop.jobs").Size(), n.log("shop.dlq").Size(); letters > jobs*3/2 {
				n.t.Errorf("%v: got %d bytes of letters for %d bytes of jobs", limits, letters, jobs)
			}
		})
	}
}

func TestCopyHasTheCodecOfItsJobOrItsTarget(t *testing.T) {
	codecs := []record.Codec{record.Gzip, record.Gzip, record.None, record.Zstd, record.Snappy, record.LZ4, record.None}
	for compression, want := range map[string][]record.Codec{
		"producer":     codecs,
		"lz4":          slices.Repeat([]record.Codec{record.LZ4}, len(codecs)),
		"uncompressed": slices.Repeat([]record.Codec{record.None}, len(codecs)),
	} {
		run(t, func(n *node) {
			n.setTopic("shop.dlq", enabled, "compression.type="+compression)
			var letters []string
			for i, c := range codecs {
				n.append("shop.jobs", record.NewBuilder(c).Add(time.Now().UnixMilli(), nil, []byte(c.String())))
				letters = append(letters, fmt.Sprint("shop.g shop.jobs ", i, " ", c))
			}
			n.reject()
			n.wantLetters(letters...)
			var got []record.Codec
			for _, b := range n.batches("shop.dlq") {
				got = append(got, slices.Repeat([]record.Codec{b.Codec()}, int(b.Count()))...)
			}
			if !slices.Equal(got, want) {
				n.t.Errorf("compression.type=%s: got %v, want %v", compression, got, want)
			}
		})
	}
}

// One large batch would make the team's producers wait for its debt.
func TestBatchesStaySmallWhenJobsStopShrinking(t *testing.T) {
	run(t, func(n *node) {
		n.setTenant("shop", "produce=1000")
		n.produce("shop.jobs", slices.Repeat([]string{strings.Repeat("x", 10_000)}, 500)...)
		n.produce("shop.jobs", kilobytes(500)...)
		n.acknowledge("shop.g", "shop.jobs", share.Reject)
		sleep(15 * time.Minute)
		n.want(state{written: 1000})
		for _, b := range n.batches("shop.dlq") {
			if len(b) > 32<<10 {
				n.t.Errorf("got a batch of %d bytes at offset %d, want at most 32 KiB", len(b), b.BaseOffset())
			}
		}
	})
}
