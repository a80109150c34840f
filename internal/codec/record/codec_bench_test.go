package record

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// jsonBatch returns n JSON records of about 150 bytes each.
func jsonBatch(c Codec, n int) Batch {
	b, rng := NewBuilder(c), rand.New(rand.NewPCG(1, 2))
	events := []string{"view", "click", "purchase", "logout"}
	for i := range n {
		b.Add(defaultLimits.Now+int64(i/50), nil, fmt.Appendf(nil,
			`{"id":%d,"user":"user-%d","event":%q,"session":"%016x","path":"/products/%d","amount":%.2f,"currency":"EUR"}`,
			1_000_000+i, rng.IntN(10_000), events[rng.IntN(len(events))], rng.Uint64(), rng.IntN(500), 100*rng.Float64()))
	}
	return b.Batch()
}

// BenchmarkValidateCodec reports throughput in uncompressed bytes.
func BenchmarkValidateCodec(bench *testing.B) {
	limits := defaultLimits
	limits.ValidateCompressed = true
	for c := None; c <= Zstd; c++ {
		for _, n := range []int{1, 500, 5000} {
			bench.Run(fmt.Sprintf("%s/records=%d", c, n), func(bench *testing.B) {
				b := jsonBatch(c, n)
				bench.SetBytes(int64(len(jsonBatch(None, n))))
				bench.ReportAllocs()
				for bench.Loop() {
					if _, _, err := Validate(b, limits); err != nil {
						bench.Fatal(err)
					}
				}
			})
		}
	}
}

func BenchmarkRecompress(bench *testing.B) {
	plain := jsonBatch(None, 500)
	for c := Gzip; c <= Zstd; c++ {
		bench.Run(c.String(), func(bench *testing.B) {
			bench.SetBytes(int64(len(plain)))
			bench.ReportAllocs()
			for bench.Loop() {
				if _, _, err := Validate(plain, recompressTo(c)); err != nil {
					bench.Fatal(err)
				}
			}
		})
	}
}
