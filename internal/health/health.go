// Package health gives the verdict on a single node or a cluster: healthy, or what is wrong, where, and since when.
//
// Each broker lists the faults that it knows from its own state, so that it needs neither etcd nor the bucket for
// that. Combine merges the lists of any number of brokers. A Fault holds no text from elsewhere, so a verdict cannot
// show a tenant the name or the address of a store.
package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"kaasd/internal/input/duration"
)

// Kind says what is wrong.
type Kind string

// The kinds of faults.
const (
	Stalled    Kind = "stalled"    // a broker cannot commit writes
	NoLease    Kind = "no_lease"   // a running broker serves nothing
	Down       Kind = "down"       // a broker has lost its registration without a handover
	Leaderless Kind = "leaderless" // partitions or coordinator shards
	DiskFull   Kind = "disk_full"  // of a single node
	Offline    Kind = "offline"    // logs of a single node
)

// order puts a cause before its effects.
var order = []Kind{Stalled, NoLease, Down, Leaderless, DiskFull, Offline}

// Cause says which store a broker waits for.
type Cause string

// The causes of Stalled and NoLease.
const (
	Bucket  Cause = "bucket"  // no request succeeds
	Uploads Cause = "uploads" // other requests succeed, as in a full bucket
	Etcd    Cause = "etcd"
)

var causeTexts = map[Cause]string{
	Bucket: "cannot reach the bucket", Uploads: "the bucket does not complete uploads", Etcd: "cannot write to etcd",
	"": "the broker's log has the cause",
}

// Fault is one thing that is wrong.
type Fault struct {
	Kind    Kind    `json:"kind"`
	Cause   Cause   `json:"cause,omitempty"`
	Brokers []int32 `json:"brokers,omitempty"`
	// Partitions is 0 for a tenant, because it counts those of all tenants.
	Partitions int `json:"partitions,omitempty"`
	// Seconds is how long it has lasted. Unlike a time, that needs no clocks that agree.
	Seconds int64 `json:"seconds"`
}

// Since returns the Fault.Seconds of a fault that began at a time.
func Since(began time.Time) int64 { return int64(time.Since(began) / time.Second) }

// Verdict is the result of Combine.
type Verdict struct {
	Text   string  `json:"text"`   // one line: "healthy", or each fault
	Faults []Fault `json:"faults"` // empty if healthy
}

// IsBad reports whether anything is wrong.
func (v Verdict) IsBad() bool { return len(v.Faults) > 0 }

// Lines returns what heads a report on clients, which is nothing if the verdict is healthy.
func (v Verdict) Lines() []string {
	if !v.IsBad() {
		return nil
	}
	lines := []string{v.Text}
	if slices.ContainsFunc(v.Faults, Fault.rejectsWrites) {
		lines = append(lines, "Quotas count each retry of a rejected write, so producers may show as throttled until that ends.")
	}
	return lines
}

func (f Fault) rejectsWrites() bool { return f.Kind != Down } // a broker that is down counts nothing

// Combine returns the verdict on the faults that some brokers report.
func Combine(reported []Fault) Verdict {
	faults := []Fault{}
	for _, f := range reported {
		i := slices.IndexFunc(faults, f.combinesWith)
		if i < 0 {
			i = len(faults)
			faults = append(faults, Fault{Kind: f.Kind, Cause: f.Cause})
		}
		sum := &faults[i]
		sum.Brokers = slices.Compact(slices.Sorted(slices.Values(append(sum.Brokers, f.Brokers...))))
		sum.Partitions = max(sum.Partitions, f.Partitions) // each broker counts them all
		sum.Seconds = max(sum.Seconds, f.Seconds)
	}
	slices.SortFunc(faults, func(a, b Fault) int {
		return cmp.Or(slices.Index(order, a.Kind)-slices.Index(order, b.Kind), cmp.Compare(a.Cause, b.Cause), slices.Compare(a.Brokers, b.Brokers))
	})
	var texts []string
	for _, f := range faults {
		texts = append(texts, f.String())
	}
	return Verdict{Text: cmp.Or(strings.Join(texts, "; "), "healthy"), Faults: faults}
}

// combinesWith keeps the brokers that are down apart, because each has its own time.
func (f Fault) combinesWith(other Fault) bool {
	return f.Kind == other.Kind && f.Cause == other.Cause && (f.Kind != Down || slices.Equal(f.Brokers, other.Brokers))
}

func (f Fault) String() string {
	age, brokers := duration.Approx(time.Duration(f.Seconds)*time.Second), NameBrokers(f.Brokers)
	partitions := fmt.Sprint(f.Partitions, " partitions have")
	switch f.Partitions {
	case 0:
		partitions = "partitions have"
	case 1:
		partitions = "1 partition has"
	}
	switch f.Kind {
	case Stalled:
		return fmt.Sprintf("writes have stalled for %s on %s: %s", age, brokers, causeTexts[f.Cause])
	case NoLease:
		return fmt.Sprintf("the lease has been lost for %s on %s: %s", age, brokers, causeTexts[f.Cause])
	case Down:
		return fmt.Sprintf("%s has been down for %s: it has crashed, hangs or is cut off", brokers, age)
	case Leaderless:
		return fmt.Sprintf("%s had no leader for %s", partitions, age)
	case DiskFull:
		return fmt.Sprintf("writes have been rejected for %s: the disk is full", age)
	case Offline:
		return fmt.Sprintf("%s been offline for %s: %s", partitions, age, causeTexts[f.Cause])
	}
	return fmt.Sprintf("%q for %s", f.Kind, age) // from a later release
}

// NameBrokers formats sorted IDs, as in "broker 1", "brokers 1, 3" or "brokers 1 to 3".
func NameBrokers[ID ~int32](ids []ID) string {
	switch n := len(ids); {
	case n == 1:
		return fmt.Sprint("broker ", ids[0])
	case n > 2 && int(ids[n-1]-ids[0]) == n-1:
		return fmt.Sprintf("brokers %d to %d", ids[0], ids[n-1])
	}
	return "brokers " + strings.ReplaceAll(strings.Trim(fmt.Sprint(ids), "[]"), " ", ", ")
}
