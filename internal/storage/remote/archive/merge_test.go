package archive

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"kaasd/internal/storage"
	"kaasd/test/soak"
)

// mergedLog applies the merge policy to segments without data.
type mergedLog struct {
	phase    float64
	segments []segment
	end      int64
}

// checkpoint adds a segment, and returns the sizes of the merges that follow.
func (l *mergedLog) checkpoint(size int64) (merges []int64) {
	l.segments = append(l.segments, segment{base: l.end, size: size})
	l.end++
	for {
		run := planMerge(l.segments, l.phase, maxSegmentBytes, 7*24*time.Hour)
		if run == nil {
			// Nothing merges across a large segment, and the test is quicker without them.
			for len(l.segments) > 0 && l.segments[0].size >= checkpointBytes {
				l.segments = l.segments[1:]
			}
			return merges
		}
		merged := segment{base: run[0].base, size: sizeOf(run), level: run[0].level + 1}
		merges = append(merges, merged.size)
		i := slices.Index(l.segments, run[0])
		l.segments = slices.Replace(l.segments, i, i+len(run), merged)
	}
}

// mergedLogs returns the logs that one of three brokers leads.
func mergedLogs(count int, ownTopics bool, random *rand.Rand) []mergedLog {
	logs := make([]mergedLog, count)
	p := storage.Partition{Topic: "orders"}
	for i := range logs {
		if i == 0 || ownTopics {
			binary.BigEndian.PutUint64(p.ID[:], random.Uint64())
			binary.BigEndian.PutUint64(p.ID[8:], random.Uint64())
		} else {
			p.Partition += 3
		}
		logs[i].phase = mergePhase(p)
	}
	return logs
}

// The logs checkpoint together once a minute, or at 64 MiB, through their second merges.
func TestMergesAreSpread(t *testing.T) {
	soak.NeverRaced(t)
	const rounds = 3 * mergeWidth * mergeWidth
	for _, rate := range []int64{1e6, 5e6, 12e6} {
		for _, count := range []int{4, 32, 500} {
			for _, ownTopics := range []bool{false, true} {
				if count == 500 && (rate > 1e6 || ownTopics) && !soak.On { // each takes a second
					continue
				}
				t.Run(fmt.Sprintf("%dMBps-%d-topics=%v", rate/1e6, count, ownTopics), func(t *testing.T) {
					logs := mergedLogs(count, ownTopics, rand.New(rand.NewPCG(uint64(rate), uint64(count))))
					size := min(rate*60/int64(count), checkpointBytes)
					var perRound [rounds]int64
					var total, largest int64
					for round := range rounds {
						for i := range logs {
							for _, merged := range logs[i].checkpoint(size) {
								perRound[round] += merged
								total += merged
								largest = max(largest, merged)
							}
						}
					}
					if (total == 0) != (size == checkpointBytes) || largest > maxSegmentBytes {
						t.Fatalf("segments of %d bytes were merged into %d bytes, the largest into %d", size, total, largest)
					}
					for round := 1; round < rounds; round++ {
						if got, limit := perRound[round-1]+perRound[round], 4*2*total/rounds+largest; got > limit {
							t.Fatalf("minute %d: merges uploaded %d MB in two minutes, want at most %d", round, got/1e6, limit/1e6)
						}
					}
				})
			}
		}
	}
}

func TestWaitingMergesLeaveFewSegments(t *testing.T) {
	for _, phase := range []float64{0, 0.3, 0.9999} {
		l := mergedLog{phase: phase}
		for range 2*mergeWidth*mergeWidth*mergeWidth + mergeWidth {
			l.checkpoint(1)
			var perLevel [5]int
			for _, s := range l.segments {
				perLevel[s.level]++
			}
			if got := slices.Max(perLevel[:]); got >= 2*mergeWidth {
				t.Fatalf("phase %g: got %v segments by level, want at most %d of each", phase, perLevel, 2*mergeWidth-1)
			}
		}
		equal(t, "level of the first segment", l.segments[0].level, 3)
	}
}

func TestLargeSegmentsDoNotStrandAWaitingMerge(t *testing.T) {
	l := mergedLog{phase: 0.9999}
	var merges []int64
	for i := range 2*mergeWidth - 1 {
		size := int64(1)
		if i >= mergeWidth {
			size = checkpointBytes
		}
		merges = append(merges, l.checkpoint(size)...)
	}
	equal(t, "merges", merges, []int64{mergeWidth})
}

func TestCoordinatorLogsMergeAtOnce(t *testing.T) {
	for shard := range int32(4) {
		equal(t, "phase", mergePhase(storage.Partition{Topic: "__kaasd_groups", Partition: shard}), 0)
	}
}
