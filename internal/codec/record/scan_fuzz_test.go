package record

import (
	"slices"
	"testing"
)

// FuzzTimes checks that Times and Records agree on results and errors.
func FuzzTimes(f *testing.F) {
	for c := None; c <= Zstd; c++ {
		f.Add([]byte(sample(c).Batch()))
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		b, _, err := Next(raw)
		if err != nil {
			return
		}
		var whole, streamed []Time
		var wholeErr, streamErr error
		for r, err := range b.Records() {
			if wholeErr = err; err == nil {
				whole = append(whole, Time{r.Offset, r.Timestamp})
			}
		}
		for at, err := range b.Times() {
			if streamErr = err; err == nil {
				streamed = append(streamed, at)
			}
		}
		if (wholeErr == nil) != (streamErr == nil) {
			t.Fatalf("Records: %v, Times: %v", wholeErr, streamErr)
		}
		if wholeErr == nil && !slices.Equal(whole, streamed) {
			t.Errorf("Records: %v, Times: %v", whole, streamed)
		}
		checkSlotsReleased(t)
	})
}

// FuzzSpanningRecords compares the in-place and the streaming record parser.
func FuzzSpanningRecords(f *testing.F) {
	good := sample(None).Batch()
	f.Add([]byte(good[HeaderSize:]), uint8(0))
	f.Fuzz(func(t *testing.T, raw []byte, blockSize uint8) {
		plain := withData(good, None, raw[:min(len(raw), 4096)])
		checkSameResult(t, plain, splitBatch(plain, 1+int(blockSize)), defaultLimits)
	})
}
