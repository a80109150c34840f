package metadata

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/auth"
	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/sorted"
	"kaasd/internal/storage"
	"kaasd/internal/storage/statelog"
	"kaasd/internal/storage/vfs"
	"kaasd/internal/tenant/stored"
	"kaasd/test/soak"
)

// oddNames exercise the encoding of names.
var oddNames = []string{"a", "b\xff", "\x00", "\u7528\u6237", "{\"bytes\":1}", "<default>", strings.Repeat("long", 50)}

func pick[T any](r *rand.Rand, from []T) T { return from[r.IntN(len(from))] }

func anyTopic(r *rand.Rand, m *Image) *Topic {
	if len(m.Topics()) == 0 {
		return nil
	}
	return pick(r, m.Topics())
}

func anyConfigs(r *rand.Rand, known string) map[string]string {
	return pick(r, []map[string]string{nil, {}, {known: fmt.Sprint(1 + r.IntN(1000))}, {known: "7", "later.thing": "x\u00e9"}})
}

func anyEntity(r *rand.Rand) kafka.Entity {
	part := func() kafka.EntityName {
		return pick(r, []kafka.EntityName{{Present: true, Default: true}, kafka.Named(pick(r, oddNames))})
	}
	return pick(r, []kafka.Entity{{User: part()}, {ClientID: part()}, {User: part(), ClientID: part()}, {IP: part()}})
}

// anyChange generates a random change of each kind for an image, or nil if none applies.
// Add new kinds here, so that the test detects state that snapshots omit.
var anyChange = map[string]func(*rand.Rand, *Image) Change{
	"TopicCreated": func(r *rand.Rand, _ *Image) Change {
		id := kafka.TopicID{1, byte(r.IntN(256)), 15: byte(r.IntN(256))}
		return TopicCreated{Name: fmt.Sprintf("t.%d", r.IntN(1000)), ID: id, Partitions: 1 + r.Int32N(5), Configs: anyConfigs(r, "retention.ms")}
	},
	"TopicDeleted": func(r *rand.Rand, m *Image) Change {
		if t := anyTopic(r, m); t != nil && r.IntN(3) == 0 {
			return TopicDeleted{ID: t.ID}
		}
		return nil
	},
	"PartitionsAdded": func(r *rand.Rand, m *Image) Change {
		if t := anyTopic(r, m); t != nil {
			return PartitionsAdded{ID: t.ID, Partitions: t.Partitions + 1}
		}
		return nil
	},
	"TopicConfigsSet": func(r *rand.Rand, m *Image) Change {
		if t := anyTopic(r, m); t != nil {
			return TopicConfigsSet{ID: t.ID, Configs: anyConfigs(r, "segment.ms")}
		}
		return nil
	},
	"BrokerConfigsSet": func(r *rand.Rand, _ *Image) Change {
		return BrokerConfigsSet{Broker: pick(r, []string{"", "1", "2"}), Configs: anyConfigs(r, "message.max.bytes")}
	},
	"GroupConfigsSet": func(r *rand.Rand, _ *Image) Change {
		return GroupConfigsSet{Group: pick(r, []string{"a", "b"}), Configs: anyConfigs(r, "consumer.assignment.interval.ms")}
	},
	"FeatureLevelsSet": func(r *rand.Rand, m *Image) Change {
		return FeatureLevelsSet{Levels: map[string]int16{pick(r, Features).Name: int16(r.IntN(2))}, Changes: m.features.Changes + 1}
	},
	"ProducerIDsReserved": func(r *rand.Rand, m *Image) Change {
		return ProducerIDsReserved{Next: m.NextProducerID + r.Int64N(1<<40)}
	},
	"ScramCredentialSet": func(r *rand.Rand, _ *Image) Change {
		mechanism := pick(r, kafka.ScramMechanisms)
		key := []byte(strings.Repeat("\xff", mechanism.KeySize()))
		return NewScramCredentialSet(pick(r, oddNames), kafka.ScramCredential{Mechanism: mechanism, Salt: key[:r.IntN(9)], StoredKey: key, ServerKey: key, Iterations: 1 + r.IntN(9000)})
	},
	"ScramCredentialRemoved": func(r *rand.Rand, m *Image) Change {
		if users := m.ScramUsers(); len(users) > 0 {
			return ScramCredentialRemoved{User: Name(pick(r, users)), Mechanism: pick(r, kafka.ScramMechanisms)}
		}
		return nil
	},
	"DelegationTokenSet": func(r *rand.Rand, _ *Image) Change {
		name := func() Name { return Name(pick(r, oddNames)) }
		return DelegationTokenSet{DelegationToken{
			Digest: pick(r, []string{"a", "b"}), ID: "id", Owner: name(), Requester: name(), Renewers: []Name{name()},
			IssueTime: r.Int64(), ExpiryTime: r.Int64(), MaxTime: r.Int64(),
		}}
	},
	"DelegationTokenRemoved": func(*rand.Rand, *Image) Change { return DelegationTokenRemoved{Digest: "a"} },
	"ACLCreated": func(r *rand.Rand, _ *Image) Change {
		a := pick(r, []kafka.ACL{readers, writers})
		a.Principal, a.Permission = "User:"+pick(r, oddNames), pick(r, []kafka.Permission{kafka.PermissionAllow, kafka.PermissionDeny})
		return NewACLCreated(a)
	},
	"ACLDeleted": func(r *rand.Rand, m *Image) Change {
		if acls := m.ACLs(); len(acls) > 5 {
			return NewACLDeleted(pick(r, acls))
		}
		return nil
	},
	"TenantSet": func(r *rand.Rand, _ *Image) Change {
		name := pick(r, []string{"shop", "bank"})
		keys := []map[string]string{nil, {"users": name}, {"users": name + ".*", "prefix": name + "."}}
		return TenantSet{Name: name, Configs: pick(r, keys), FromFile: pick(r, keys)}
	},
	"BrokerTotalSet": func(r *rand.Rand, _ *Image) Change {
		return BrokerTotalSet{Configs: pick(r, []map[string]string{nil, {"produce": "1MiB", "mode": "observe"}})}
	},
	"PrefixQuotaSet": func(r *rand.Rand, _ *Image) Change {
		e := kafka.Entity{User: anyEntity(r).User, ClientID: kafka.Prefixed(pick(r, oddNames))}
		return NewQuotaSet(e, pick(r, []map[string]float64{nil, {kafka.ProducerByteRate: 1}}), netip.Addr{})
	},
	"QuotaSet": func(r *rand.Rand, _ *Image) Change {
		e := anyEntity(r)
		var address netip.Addr
		if e.IP.Name != "" {
			address = netip.MustParseAddr("fe80::1%eth0")
		}
		values := pick(r, []map[string]float64{nil, {kafka.ProducerByteRate: 0.1 + r.Float64()*1e300}, {kafka.RequestPercentage: 1e-300, "later": 1 << 63}})
		return NewQuotaSet(e, values, address)
	},
}

// sameImage compares images, ignoring their version counters.
var sameImage = cmp.Options{
	cmp.AllowUnexported(Image{}, packedQuota{}, quotaValue{}), cmpopts.IgnoreFields(Image{}, "opts", "aclsVersion", "scramVersion", "topicsVersion"), cmpopts.EquateEmpty(), cmpopts.EquateComparable(netip.Addr{}),
	asMap[string, *Topic](), asMap[kafka.TopicID, *Topic](), asMap[scramKey, *kafka.ScramCredential](), asMap[kafka.Entity, *packedQuota](),
	cmpopts.EquateComparable(scramKey{}), asMap[string, configuredGroup](), cmp.AllowUnexported(configuredGroup{}), asMap[string, DelegationToken](),
	cmp.Transformer("asList", func(x *auth.Index) []kafka.ACL { return slices.Collect(x.All()) }),
	cmp.Transformer("asNames", func(n sorted.Names) []string { return slices.Collect(n.Within("")) }),
	cmpopts.EquateComparable(tokenKey{}),
	cmp.Transformer("asChanges", func(s *stored.Set) []Change { return (&Image{tenants: s}).tenantChanges() }),
}

func asMap[K comparable, V any]() cmp.Option {
	return cmp.Transformer("asMap", func(s cowMap[K, V]) map[K]V { return maps.Collect(s.all()) })
}

func TestSnapshotRebuildsImage(t *testing.T) {
	soak.NeverRaced(t)
	kept, done := map[string]bool{}, map[string]bool{}
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, seed))
		d := newImage(&Options{NodeID: 1}).edit()
		for range r.IntN(100) {
			kind := pick(r, slices.Sorted(maps.Keys(anyChange)))
			if c := anyChange[kind](r, &d.Image); c != nil && d.Add(c) == nil {
				done[c.kind()] = true
			}
		}
		log := &memoryLog{}
		changes := d.snapshotChanges()
		if err := open(t, log).write(t.Context(), changes); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(d.done(), openLog(t, log, Options{NodeID: 1}).Image(), sameImage); diff != "" {
			t.Fatalf("seed %d: %s", seed, diff)
		}
		for _, c := range changes {
			kept[c.kind()] = true
		}
	}
	altering := []string{"TopicDeleted", "PartitionsAdded", "TopicConfigsSet", "ScramCredentialRemoved", "ACLDeleted", "DelegationTokenRemoved"}
	for kind := range decoders {
		if kept[kind] == slices.Contains(altering, kind) {
			t.Errorf("%s: got in snapshot=%v, want the opposite", kind, kept[kind])
		}
		if kind != (snapshotHeader{}).kind() && !done[kind] {
			t.Errorf("%s: anyChange generated no valid change", kind)
		}
	}
}

// records counts the records that a replay reads.
func records(t *testing.T, log storage.Log) (n int) {
	t.Helper()
	if _, err := statelog.New(log, logOptions).Replay(t.Context(), func(record.Record) error { n++; return nil }); err != nil {
		t.Fatal(err)
	}
	return n
}

// growLog adds at least size bytes to the log by overwriting one quota.
func growLog(t *testing.T, s *Store, size int64) {
	t.Helper()
	var changes []Change
	name := strings.Repeat("n", 10_000)
	for i := range size/10_000 + 1 {
		changes = append(changes, quotaOf(kafka.UserEntity(name), float64(i+1)))
	}
	commit(t, s, changes...)
}

func TestLogStaysSmall(t *testing.T) {
	soak.RacedInSoak(t)
	log, stop, err := openSegmentLog(vfs.Memory(), "/data", LogConfig())
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	s := open(t, log)
	commit(t, s, orders, NewACLCreated(readers))
	alterations, largest, end := 12_000, int64(0), int64(0)
	if soak.On {
		alterations = 100_000
	}
	for i := range alterations {
		commit(t, s, quotaOf(kafka.UserEntity(strings.Repeat("a", 300)), float64(i+1)))
		largest = max(largest, log.Size())
		if next := s.End(); next > end {
			end = next
		} else {
			t.Fatalf("the log end went from %d to %d, want an increase", end, next)
		}
	}
	if largest > 3<<20 {
		t.Errorf("the log reached %d bytes, want at most 3 MiB", largest)
	}
	if n := records(t, log); n > 2_500 {
		t.Errorf("replay reads %d records, want at most 2500", n)
	}
	again := openLog(t, log, Options{NodeID: 1})
	if diff := cmp.Diff(dump(s.Image()), dump(again.Image())); diff != "" {
		t.Error(diff)
	}
	if got, want := again.log.Size(), s.log.Size(); got != want || again.End() != end {
		t.Errorf("after a restart got size %d and end %d, want %d and %d", got, again.End(), want, end)
	}
}

func TestLiveStateIsSnapshottedRarely(t *testing.T) {
	soak.RacedInSoak(t)
	log := &memoryLog{}
	s := open(t, log)
	for i := range 100 {
		var changes []Change
		for j := range 300 {
			changes = append(changes, quotaOf(kafka.UserEntity(fmt.Sprint(i, "-", j)), 1))
		}
		commit(t, s, changes...)
	}
	extra := s.End() - int64(s.Image().QuotaCount())
	if extra > s.End()/2 || extra == 0 {
		t.Errorf("snapshots wrote %d of %d records, want some but at most half", extra, s.End())
	}
	if want, got := s.End(), open(t, log).End(); got != want {
		t.Errorf("a restart moved the log end from %d to %d", want, got)
	}
}

func TestOpenKeepsDeletionsUntilTheNextCommit(t *testing.T) {
	log := &memoryLog{}
	s := open(t, log)
	commit(t, s, orders)
	commit(t, s, TopicDeleted{ID: orders.ID})
	s.log.SetLiveSize(1 << 40)
	growLog(t, s, logOptions.Slack)
	for i := range 2 {
		s = open(t, log)
		if got := s.TakeDeleted(); len(got) != 1 || got[0].ID != orders.ID || got[0].Name != orders.Name {
			t.Errorf("open %d: got the deleted topics %v, want %s", i, got, orders.Name)
		}
	}
	commit(t, s, orders)
	if n := records(t, log); n != 4 {
		t.Errorf("got %d records, want a snapshot of 4", n)
	}
}

// Records that this version cannot reproduce stay in the log until a newer version takes
// a snapshot.
func TestUnknownRecordsPreventSnapshots(t *testing.T) {
	for _, c := range []struct{ name, kind, value string }{
		{"a kind", "FutureThing", `{"x":1}`},
		{"a field", "ProducerIDsReserved", `{"next":7,"colour":"red"}`},
		{"a nested field", "QuotaSet", `{"user":{"name":"u","tenant":"t"},"values":{"producer_byte_rate":1}}`},
	} {
		t.Run(c.name, func(t *testing.T) {
			log := &memoryLog{}
			commit(t, open(t, log), orders)
			appendRaw(log, c.kind, c.value)
			core, logs := observer.New(zap.WarnLevel)
			s, err := Open(t.Context(), log, Options{NodeID: 1}, zap.New(core), prometheus.NewRegistry())
			if err != nil {
				t.Fatal(err)
			}
			if logs.FilterMessageSnippet("from a newer version").Len() != 1 {
				t.Errorf("got %v", logs.All())
			}
			growLog(t, s, logOptions.Slack)
			if s = open(t, log); log.start != 0 {
				t.Error("the log was truncated")
			}
			if err := forceSnapshot(s); err != nil { // as the newer version would
				t.Fatal(err)
			}
			if s = open(t, log); s.unknownRecords != 0 {
				t.Errorf("got %d unknown records", s.unknownRecords)
			}
			appendRaw(log, c.kind, c.value)
			if s = open(t, log); s.unknownRecords != 1 {
				t.Errorf("got %d unknown records", s.unknownRecords)
			}
		})
	}
}

// Commits continue after a failed snapshot, and a later snapshot succeeds.
func TestFailedSnapshotIsRetried(t *testing.T) {
	for _, c := range []struct {
		name string
		set  func(l *memoryLog, err error)
	}{
		{"append", func(l *memoryLog, err error) { l.appendErr = err }},
		{"move", func(l *memoryLog, err error) { l.truncateErr = err }},
		{"sync", func(l *memoryLog, err error) { l.syncErr = err }},
	} {
		t.Run(c.name, func(t *testing.T) {
			log := &memoryLog{}
			s := open(t, log)
			commit(t, s, orders)
			growLog(t, s, logOptions.Slack/2)
			c.set(log, errDisk)
			s.log.SetLiveSize(-logOptions.Slack) // makes a snapshot due
			s.snapshotIfDue(t.Context())
			c.set(log, nil)
			if log.start != 0 || s.log.NeedsSnapshot() {
				t.Errorf("got log start %d and snapshot due=%v, want 0 and false", log.start, s.log.NeedsSnapshot())
			}
			commit(t, s, TopicDeleted{ID: orders.ID})
			if diff := cmp.Diff(dump(s.Image()), dump(open(t, log).Image())); diff != "" {
				t.Error(diff)
			}
			growLog(t, s, s.log.Size()+logOptions.Slack)
			if log.start == 0 {
				t.Error("the snapshot was not retried")
			}
		})
	}
}

func TestOpenRejectsMissingRecords(t *testing.T) {
	for _, c := range []struct {
		name, want string
		damage     func(l *memoryLog)
	}{
		{"start of the log", "read the metadata log: offset 1: ACLCreated: the log was truncated", func(l *memoryLog) { l.DeleteRecords(t.Context(), 1) }},
		{"start of a snapshot", "read the metadata log: offset 4: ProducerIDsReserved: the log was truncated", func(l *memoryLog) { l.start = 4 }},
		{"everything", "read the metadata log: offset 8: the log is empty", func(l *memoryLog) { l.DeleteRecords(t.Context(), 8) }},
		{"end of a snapshot", "read the metadata log: offset 9: the log ends inside a snapshot; 5 of its records are missing", func(l *memoryLog) {
			appendRaw(l, "ImageBegan", `{"changes":5}`)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			log := &memoryLog{}
			s := open(t, log)
			commit(t, s, orders)
			commit(t, s, NewACLCreated(readers), NewACLCreated(writers))
			log.truncateErr = errDisk
			if err := forceSnapshot(s); err == nil {
				t.Fatal("truncation succeeded, want the injected error")
			}
			log.truncateErr = nil
			c.damage(log)
			_, err := Open(t.Context(), log, Options{NodeID: 1}, zap.NewNop(), nil)
			if err == nil || !strings.HasPrefix(err.Error(), c.want) {
				t.Errorf("got %v, want %s...", err, c.want)
			}
		})
	}
}

// A version without snapshot support either replays the same image or fails to start.
func TestReplayWithoutSnapshotSupport(t *testing.T) {
	log := &memoryLog{}
	s := open(t, log)
	commit(t, s, quotaOf(oddEntity, 1), NewACLCreated(readers), scramOf("u", kafka.ScramSHA256), ProducerIDsReserved{Next: 1000})
	snapshot := func(move error) {
		log.truncateErr = move
		if err := forceSnapshot(s); (err == nil) != (move == nil) {
			t.Fatal(err)
		}
	}
	before := func() (*Store, error) {
		known := decoders["ImageBegan"]
		delete(decoders, "ImageBegan")
		defer func() { decoders["ImageBegan"] = known }()
		return Open(t.Context(), log, Options{NodeID: 1}, zap.NewNop(), nil)
	}
	same := func(what string) {
		t.Helper()
		old, err := before()
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(dump(s.Image()), dump(old.Image())); diff != "" {
			t.Errorf("%s: %s", what, diff)
		}
	}
	snapshot(errDisk)
	same("untruncated log without topics")
	commit(t, s, quotaOf(oddEntity, 2), orders)
	snapshot(nil)
	same("snapshot")
	commit(t, s, TopicDeleted{ID: orders.ID}, TopicCreated{Name: "more", ID: kafka.TopicID{2}, Partitions: 1})
	same("changes after a snapshot")
	snapshot(errDisk)
	if _, err := before(); err == nil {
		t.Error("got no error for duplicate topics")
	}
}

// populate commits 10,000 topics and 10,000 quotas.
func populate(b *testing.B, s *Store) {
	b.Helper()
	changes := quotasOfTenThousand()
	for i := range 10_000 {
		changes = append(changes, TopicCreated{Name: fmt.Sprintf("topic-%05d", i), ID: kafka.TopicID{1, byte(i), byte(i >> 8), 15: byte(i)}, Partitions: 1})
	}
	if _, err := s.Commit(b.Context(), changes...); err != nil {
		b.Fatal(err)
	}
}

// BenchmarkSnapshot measures how long a snapshot blocks other commits.
func BenchmarkSnapshot(b *testing.B) {
	s, stop, err := openIn(vfs.OS(), b.TempDir(), LogConfig())
	if err != nil {
		b.Fatal(err)
	}
	defer stop()
	populate(b, s)
	b.ReportAllocs()
	for b.Loop() {
		if err := forceSnapshot(s); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkReplayAlterations replays a log in which one quota was changed 100,000 times.
func BenchmarkReplayAlterations(b *testing.B) {
	for _, c := range []struct {
		name     string
		liveSize int64
	}{{"snapshots", 0}, {"no snapshots", 1 << 40}} {
		b.Run(c.name, func(b *testing.B) {
			s, stop, err := openIn(vfs.Memory(), "/data", LogConfig())
			if err != nil {
				b.Fatal(err)
			}
			defer stop()
			s.log.SetLiveSize(c.liveSize)
			for i := range 100_000 {
				if _, err := s.Commit(b.Context(), quotaOf(kafka.UserEntity("alice"), float64(i+1))); err != nil {
					b.Fatal(err)
				}
			}
			for s.log.Size() < logOptions.Slack-1000 { // until just before the next snapshot
				if _, err := s.Commit(b.Context(), quotaOf(kafka.UserEntity("alice"), 1)); err != nil {
					b.Fatal(err)
				}
			}
			for b.Loop() {
				empty := Store{log: s.log, logger: zap.NewNop()}
				if _, err := empty.replay(b.Context(), newImage(&Options{NodeID: 1})); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
