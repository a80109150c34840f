//go:build e2e

package differential

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

const (
	fixedHistories = 12 // seeds 1 to 12
	soakHistories  = 48 // per round
	shorteningTime = 3 * time.Minute

	// minCompared is the percentage of the fixed seeds' responses that must be compared. Without
	// it, each new difference could hide faults unnoticed.
	minCompared = 90
)

// TestSameResponsesAsKafka runs fixed seeds, or with SEED=N only that one. A soak
// runs rounds of new seeds, which end with the expiry of offsets.
func TestSameResponsesAsKafka(t *testing.T) {
	interruptions := []*action{restart, kill}
	if soak.On {
		interruptions = append(interruptions, restartToExpire)
	}
	switch text := os.Getenv("SEED"); {
	case text != "":
		seed, err := strconv.ParseUint(text, 10, 64)
		harness.Must(t, err)
		check(t, generateAll(seed, 1, interruptions), 0)
	case soak.On:
		total := 0
		for range soak.Runs(1, 8) {
			first := rand.Uint64N(1e9)
			t.Run(fmt.Sprint("seeds_from_", first), func(t *testing.T) {
				total += check(t, generateAll(first, soakHistories, interruptions), 0)
			})
		}
		t.Logf("%d operations compared in all rounds", total)
	default:
		check(t, generateAll(1, fixedHistories, interruptions), minCompared)
	}
}

// Release 0.2.0 did not know where an epoch ended once its records were deleted, so Java
// consumers skipped records. The random histories must find that.
func TestFindsSkippedRecordsInRelease(t *testing.T) {
	soak.Only(t)
	t.Setenv("KAASD_BINARY", harness.Release(t, "9f6ab4d"))
	kafka, release := runKafka(t), runSingleNode(t)
	histories := generateAll(1, fixedHistories, []*action{restart, kill})
	for _, f := range runAndCompare(t, kafka, []*system{release}, histories)[0].failures {
		m := f.mismatch
		if m.kafka.fields["Truncated"] == "false" && m.kaasd.fields["Truncated"] == "true" {
			t.Logf("found with seed %d:\n%s", f.history.seed, shorten(t, kafka, release, f, shorteningTime))
			return
		}
	}
	t.Error("no history makes a consumer see a truncation")
}

func generateAll(first uint64, n int, interruptions []*action) (histories []history) {
	for i := range uint64(n) {
		histories = append(histories, generate(first+i, interruptions))
	}
	return histories
}

// check compares a single node, a cluster and a namespace with Kafka, and returns the number of
// operations compared. They must be at least minPercent of all.
func check(t *testing.T, histories []history, minPercent float64) (compared int) {
	kafka := runKafka(t)
	subjects := []*system{runSingleNode(t), runCluster(t), runNamespace(t, 0)}
	if soak.On {
		subjects = append(subjects, runNamespace(t, clusterSize))
	}
	for i, r := range runAndCompare(t, kafka, subjects, histories) {
		subject := subjects[i]
		compared += r.compared
		t.Logf("%s: %d of %d responses compared (%.1f%%)", subject.name, r.compared, r.responses, r.percentCompared())
		if len(r.failures) == 0 && r.percentCompared() < minPercent {
			t.Errorf("%s: under %.0f%% of the responses were compared:\n%s", subject.name, minPercent, strings.Join(r.drops, "\n"))
		}
		failures := withoutKafkasRaces(t, kafka, subject, r.failures)
		slices.SortFunc(failures, func(a, b failure) int { return cmp.Compare(len(a.steps()), len(b.steps())) })
		for _, f := range failures {
			if t.Failed() {
				t.Errorf("%s differs with SEED=%d in step %d: %s", subject.name, f.history.seed, f.mismatch.step(), f.mismatch)
				continue
			}
			t.Errorf("%s differs with SEED=%d:\n%s", subject.name, f.history.seed, shorten(t, kafka, subject, f, shorteningTime))
		}
	}
	return compared
}

// withoutKafkasRaces runs the failed histories on Kafka again, and drops those in which it
// now agrees with all that kaasd did the first time. kaasd gets no second chance.
func withoutKafkasRaces(t *testing.T, kafka, subject *system, failures []failure) (confirmed []failure) {
	if len(failures) == 0 {
		return nil
	}
	var histories []history
	for _, f := range failures {
		histories = append(histories, f.history)
	}
	again, err := kafka.run(histories)
	harness.Must(t, err)
	for i, f := range failures {
		f.kafka = again[i]
		m := compare(f.kafka, f.kaasd, subject.isCluster()).mismatch
		if m == nil {
			t.Logf("with SEED=%d, Kafka differed from itself: %s", f.history.seed, f.mismatch)
			continue
		}
		f.mismatch = m
		confirmed = append(confirmed, f)
	}
	return confirmed
}

// A result sums up the histories of one kaasd system.
type result struct {
	responses int
	compared  int
	drops     []string
	failures  []failure
}

func (r result) percentCompared() float64 { return 100 * float64(r.compared) / float64(r.responses) }

// runAndCompare runs histories on all systems at once, and returns a result per subject.
func runAndCompare(t *testing.T, kafka *system, subjects []*system, histories []history) []result {
	t.Helper()
	systems := append([]*system{kafka}, subjects...)
	transcripts := make([][][]observation, len(systems))
	harness.Must(t, concurrently(systems, func(sys *system) (err error) {
		start := time.Now()
		transcripts[slices.Index(systems, sys)], err = sys.run(histories)
		t.Logf("%s ran %d histories in %.0f s", sys.name, len(histories), time.Since(start).Seconds())
		return err
	}))

	results := make([]result, len(subjects))
	for i, subject := range subjects {
		results[i] = summarize(histories, transcripts[0], transcripts[i+1], subject.isCluster())
	}
	return results
}

func summarize(histories []history, kafka, kaasd [][]observation, cluster bool) result {
	var r result
	for i, h := range histories {
		o := compare(kafka[i], kaasd[i], cluster)
		r.compared += o.compared
		r.responses += max(len(kafka[i]), len(kaasd[i]))
		for _, drop := range o.drops {
			r.drops = append(r.drops, fmt.Sprintf("SEED=%d: %s", h.seed, drop))
		}
		if o.mismatch != nil {
			r.failures = append(r.failures, failure{h, kafka[i], kaasd[i], o.mismatch})
		}
	}
	return r
}
