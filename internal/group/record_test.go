package group

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"kaasd/internal/group/classic"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
	"kaasd/test/soak"
)

// Members and offsets survive a restart, with and without a snapshot.
func TestRestart(t *testing.T) {
	fs := vfs.Memory()
	o := DefaultOptions()
	o.Classic.InitialDelay = 0
	c, stop, err := openOn(fs, o)
	if err != nil {
		t.Fatal(err)
	}
	static := classicJoin("")
	static.InstanceID = "i"
	v := c.Join(time.Now(), "g", static).await()
	c.Sync(time.Now(), "g", &classic.SyncRequest{MemberID: v.MemberID, Generation: 1, InstanceID: "i", Assignments: map[string][]byte{v.MemberID: []byte("all")}})
	r := &CommitRequest{MemberID: v.MemberID, InstanceID: "i", Generation: 1, Topics: offset(1, 0, 5)}
	r.Topics[0].Partitions[0].Metadata = "note\xff"
	if err := c.Commit(t.Context(), time.Now(), "g", r); err != nil {
		t.Fatal(err)
	}
	before, offsets := fmt.Sprintf("%+v", describe(t, c, "g")), allOffsets(t, c, "g")
	for _, name := range []string{"restart", "snapshot and restart"} {
		if name != "restart" {
			if err := c.shard.Load().snapshot(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		stop()
		if c, stop, err = openOn(fs, o); err != nil {
			t.Fatal(err)
		}
		if after := fmt.Sprintf("%+v", describe(t, c, "g")); after != before {
			t.Errorf("%s: got\n%s, want\n%s", name, after, before)
		}
		if diff := cmp.Diff(offsets, allOffsets(t, c, "g")); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
		if err := c.Heartbeat(time.Now(), "g", &classic.HeartbeatRequest{MemberID: v.MemberID, InstanceID: "i", Generation: 1}); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	// The restarted static member rejoins without a rebalance.
	f := c.Join(time.Now(), "g", static)
	if f.await().Err != nil || f.await().Generation != 1 {
		t.Errorf("%+v", f.await())
	}
	stop()
}

func TestLogStaysSmall(t *testing.T) {
	soak.RacedInSoak(t)
	synctest.Test(t, func(t *testing.T) {
		o, cfg := DefaultOptions(), LogConfig(storage.FlushInterval)
		o.SnapshotSlack, cfg.SegmentBytes = 64<<10, 32<<10
		log := newLog(t, cfg)
		c, stop := start(t, log, o)
		for i := range int64(20000) {
			mustCommit(t, c, fmt.Sprint("g", i%7), offset(byte(i%5), int32(i%11), i))
			if i%100 == 99 {
				synctest.Wait()
			}
		}
		if size, limit := log.Size(), 3*o.SnapshotSlack; size > limit {
			t.Errorf("got a log of %d bytes, want at most %d", size, limit)
		}
		want := dumpOffsets(c)
		stop()
		c, _ = start(t, log, o)
		if diff := cmp.Diff(want, dumpOffsets(c)); diff != "" {
			t.Error(diff)
		}
	})
}

func TestLiveStateIsSnapshottedRarely(t *testing.T) {
	soak.RacedInSoak(t)
	synctest.Test(t, func(t *testing.T) {
		const groups = 2000
		c := open(t, func(o *Options) { o.SnapshotSlack = 4 << 10 })
		for i := range groups {
			mustCommit(t, c, fmt.Sprint("g", i), offset(1, 0, 5))
			synctest.Wait()
		}
		if got := c.log.Offsets().End - groups; got == 0 || got > 2*groups {
			t.Errorf("snapshots wrote %d records, want 1 to %d", got, 2*groups)
		}
	})
}

// The expected bytes were written by an earlier release and must not change.
func TestRecordFormat(t *testing.T) {
	member := classic.MemberSnapshot{ID: "m", Instance: "i", ClientID: "c", Host: "h", SessionMs: 9, RebalanceMs: 10,
		Protocols: []classic.Protocol{{Name: "range", Metadata: []byte{11}}}, Assignment: []byte{12}}
	for _, tc := range []struct {
		key, value string
		record     change
	}{
		{"OffsetsCommitted", "000267020100000000000000000000000000000002740200000002000000000000000300000004026d00000000000000050000000000000006000000",
			&offsetsCommitted{Group: "g", Topics: []Topic{{kafka.TopicID{1}, "t", []Partition{{Partition: 2, Committed: Committed{3, 4, false, "m", 5, 6}}}}}}},
		{"OffsetsDropped", "00026702010000000000000000000000000000000300000001000000020000",
			&offsetsDropped{"g", []droppedTopic{{kafka.TopicID{1}, []int32{1, 2}}}}},
		{"MembersChanged", "00026709636f6e73756d65720672616e6765026c00000007000000000000000802026d026902630268000000090000000a020672616e6765020b00020c0000",
			&membersChanged{Group: "g", Snapshot: classic.Snapshot{ProtocolType: "consumer", Protocol: "range", Leader: "l", Generation: 7, Since: 8, Members: []classic.MemberSnapshot{member}}}},
		{"GroupDeleted", "00026700", &groupDeleted{"g"}},
		{"Rewritten", "0000", &snapshotEnd{}},
	} {
		value, err := encode(tc.record)
		if err != nil || tc.record.kind() != tc.key || fmt.Sprintf("%x", value) != tc.value {
			t.Errorf("got %s %x, %v, want %s %s", tc.record.kind(), value, err, tc.key, tc.value)
		}
		got, err := decode([]byte(tc.key), value, new(offsetsCommitted))
		if diff := cmp.Diff(tc.record, got); err != nil || diff != "" {
			t.Errorf("decode %s: %v %s", tc.key, err, diff)
		}
	}
}

func TestSnapshotSplitsLargeGroup(t *testing.T) {
	g := &group{name: "g"}
	for topic := range byte(3) {
		for p := range int32(1700) {
			g.offsets.put(offset(topic, p, int64(p)))
		}
	}
	again := &group{name: "g"}
	var sizes []int
	for c := range g.records() {
		b, err := encode(c)
		if err != nil {
			t.Fatal(err)
		}
		back, err := decode([]byte(c.kind()), b, new(offsetsCommitted))
		if err != nil {
			t.Fatal(err)
		}
		topics := back.(*offsetsCommitted).Topics
		n := 0
		for _, topic := range topics {
			n += len(topic.Partitions)
		}
		sizes = append(sizes, n)
		again.offsets.put(topics)
	}
	if !slices.Equal(sizes, []int{1000, 1000, 1000, 1000, 1000, 100}) {
		t.Error(sizes)
	}
	if diff := cmp.Diff(g.offsets.topics(), again.offsets.topics()); diff != "" {
		t.Error(diff)
	}
}

func TestDecodeIntoReusedCommit(t *testing.T) {
	var memory offsetsCommitted
	r := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		c := &offsetsCommitted{Group: string('a' + rune(r.IntN(3)))}
		for range r.IntN(4) {
			topic := Topic{ID: kafka.TopicID{byte(r.IntN(3))}, Name: string('x' + rune(r.IntN(3)))}
			for range r.IntN(5) {
				topic.Partitions = append(topic.Partitions, Partition{Partition: r.Int32(), Committed: Committed{r.Int64(), r.Int32(), r.IntN(2) == 0, []string{"", "n", "note"}[r.IntN(3)], r.Int64(), -1}})
			}
			c.Topics = append(c.Topics, topic)
		}
		value, err := encode(c)
		if err != nil {
			t.Fatal(err)
		}
		back, err := decode([]byte(c.kind()), value, &memory)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(change(c), back, cmpopts.EquateEmpty()); diff != "" {
			t.Fatal(diff)
		}
	}
}

func TestFailedFsyncIsNotAcknowledged(t *testing.T) {
	f := vfs.NewCrash("/data")
	c, stop, err := openSmall(f, storage.FlushAlways)
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	f.Fail(func(call string) error {
		if strings.HasPrefix(call, "sync") {
			return fmt.Errorf("injected disk error")
		}
		return nil
	})
	if err := c.Commit(t.Context(), time.Now(), "g", &CommitRequest{Generation: -1, Topics: offset(1, 0, 5)}); kafka.CodeOf(err) != kafka.CoordinatorNotAvailable {
		t.Errorf("got %v, want COORDINATOR_NOT_AVAILABLE", err)
	}
}

// FuzzChange checks that any record that decodes also round-trips.
func FuzzChange(f *testing.F) {
	f.Add("OffsetsCommitted", []byte{0, 2, 'g', 1})
	for _, c := range []change{
		&offsetsCommitted{Group: "g", Topics: offset(1, 2, 3)}, &groupDeleted{Group: "g"},
		&offsetsPending{Group: "g", Topics: offset(1, 2, 3)}, &transactionEnded{Group: "g"},
		&offsetsDropped{Group: "g", Topics: []droppedTopic{{ID: kafka.TopicID{1}, Partitions: []int32{1, 2}}}},
		&membersChanged{Group: "g", Snapshot: classic.Snapshot{Members: []classic.MemberSnapshot{{ID: "m", Protocols: classicJoin("").Protocols}}}},
	} {
		value, err := encode(c)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(c.kind(), value)
	}
	f.Fuzz(func(t *testing.T, kind string, value []byte) {
		c, err := decode([]byte(kind), value, new(offsetsCommitted))
		if err != nil || c == nil {
			return
		}
		once, err := encode(c)
		if err != nil {
			t.Fatal(err)
		}
		again, err := decode([]byte(kind), once, new(offsetsCommitted))
		if err != nil {
			t.Fatal(err)
		}
		twice, err := encode(again)
		if err != nil || !bytes.Equal(once, twice) {
			t.Fatalf("written as %x, then as %x, %v", once, twice, err)
		}
	})
}
