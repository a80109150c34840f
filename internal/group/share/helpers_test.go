package share

import (
	"slices"
	"testing"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/group/epoch"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

type fakeTopics []*metadata.Topic

func (all fakeTopics) find(match func(*metadata.Topic) bool) (*metadata.Topic, bool) {
	if i := slices.IndexFunc(all, match); i >= 0 {
		return all[i], true
	}
	return nil, false
}

func (all fakeTopics) Topic(name string) (*metadata.Topic, bool) {
	return all.find(func(t *metadata.Topic) bool { return t.Name == name })
}

func (all fakeTopics) TopicByID(id kafka.TopicID) (*metadata.Topic, bool) {
	return all.find(func(t *metadata.Topic) bool { return t.ID == id })
}

func (all fakeTopics) Topics() []*metadata.Topic { return all }
func (fakeTopics) TopicsVersion() int            { return 1 }

var testKey = Key{Topic: kafka.TopicID{1}}

// fixture is a group with its log, and the batches of the partition testKey.
type fixture struct {
	*Group
	t        testing.TB
	env      *Env
	saved    [][]byte
	batches  []Batch
	logStart int64
	logEnd   int64
}

func newFixture(t testing.TB) *fixture {
	allow := func(int64) bool { return true }
	config := &metadata.GroupConfig{Share: metadata.ShareConfig{LockDuration: 30 * time.Second, DeliveryLimit: 4, MaxLocks: 20, Renew: true,
		MembershipConfig: metadata.MembershipConfig{SessionTimeout: 45 * time.Second, MaxSize: 200}}}
	topics := fakeTopics{{Name: "a", ID: testKey.Topic, Partitions: 2}, {Name: "b", ID: kafka.TopicID{2}, Partitions: 12}}
	return &fixture{Group: New(), t: t, env: &Env{Env: &epoch.Env{Now: time.Unix(1e9, 0), Topics: topics, Config: config, Reserve: allow},
		ReserveState: allow, ReserveSession: func() bool { return true }}}
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// save appends the group's changes. A snapshot replaces the log.
func (f *fixture) save(snapshot bool) {
	if snapshot {
		f.saved = nil
	}
	if changes := f.Changes(snapshot); changes != nil {
		data, err := codec.Encode(nil, 0, true, changes)
		f.must(err)
		f.saved = append(f.saved, data)
	}
}

func (f *fixture) restart() {
	f.save(false)
	hasTarget := f.HasTarget
	f.Group = New()
	f.HasTarget = hasTarget
	for _, data := range f.saved {
		f.must(f.Replay(f.env.Now, data))
	}
}

func (f *fixture) sleep(d time.Duration) {
	f.env.Now = f.env.Now.Add(d)
	if at := f.NextDeadline(); !at.IsZero() && !at.After(f.env.Now) {
		f.Expire(f.env.Now)
	}
}

func (f *fixture) produce(records int64, deliverable bool) {
	f.batches = append(f.batches, Batch{From: f.logEnd, To: f.logEnd + records, Size: 100, Deliverable: deliverable})
	f.logEnd += records
}

func (f *fixture) open(member string) Handle {
	h, err := f.Begin(f.env, &Request{MemberID: member, Add: []Key{testKey}})
	f.must(err)
	return h
}

func (f *fixture) scan(member string) *Scan {
	pos := &Position{Key: testKey, LogStart: f.logStart}
	f.must(f.Locate(f.env, f.open(member), []*Position{pos}))
	f.must(pos.Err)
	s := &Scan{From: pos.Offset, To: f.logEnd}
	for _, b := range f.batches {
		if b.To > s.From {
			b.From = max(b.From, s.From)
			var gaps []OffsetRange
			for _, gap := range b.Gaps {
				if gap.To > b.From {
					gaps = append(gaps, OffsetRange{max(gap.From, b.From), gap.To})
				}
			}
			b.Gaps = nil
			b.setGaps(gaps)
			s.add(b)
		}
	}
	return s
}

var noLimits = Limits{Records: 1000, RangeSize: 1000, Bytes: 1 << 20}

func (f *fixture) acquire(member string, s *Scan, limits Limits) Acquired {
	a, err := f.Acquire(f.env, f.open(member), testKey, s, limits)
	f.must(err)
	return a
}

func (f *fixture) expectFetch(want ...Range) {
	f.t.Helper()
	if got := f.acquire("m", f.scan("m"), noLimits).Ranges; !slices.Equal(got, want) {
		f.t.Errorf("acquired %v, want %v", got, want)
	}
}

func (f *fixture) ack(member string, first, last int64, types ...int8) error {
	f.open(member)
	r := &Request{MemberID: member, Epoch: 1, Renews: true, Acks: []PartitionAcks{{Key: testKey, Acks: []Ack{{first, last, types}}}}}
	_, err := f.Begin(f.env, r)
	f.must(err)
	return r.Acks[0].Err
}
