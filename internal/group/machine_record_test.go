package group

import (
	"bytes"
	"encoding/hex"
	"os"
	"testing"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/group/consumer"
	"kaasd/internal/group/epoch"
	"kaasd/internal/group/streams"
)

// storedState returns a full record of a group with two members in mid-rebalance.
func storedState(t testing.TB, groupType string) []byte {
	text, err := os.ReadFile("testdata/" + groupType + "-state.hex")
	if err != nil {
		t.Fatal(err)
	}
	data, err := hex.DecodeString(string(bytes.TrimSpace(text)))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// reencode replays data into a new machine and encodes its state.
func reencode(groupType string, data []byte) (epochMachine, []byte, error) {
	m := epochMachines[groupType]()
	if err := m.Replay(time.Now(), data); err != nil {
		return m, nil, err
	}
	encoded, err := codec.Encode(nil, 0, true, m.Changes(true))
	return m, encoded, err
}

func TestStateFormatIsStable(t *testing.T) {
	for _, groupType := range []string{consumer.Type, streams.Type} {
		want := storedState(t, groupType)
		m, got, err := reencode(groupType, want)
		if s := m.Summary(); err != nil || !bytes.Equal(got, want) || s.Members != 2 || s.State != epoch.Reconciling {
			t.Errorf("%s: got %+v, %v and\n%x, want\n%x", groupType, s, err, got, want)
		}
	}
}

// A snapshot can truncate the record that an incremental one builds on.
func TestReplaySkipsChangesBeforeFullState(t *testing.T) {
	b := newTestBed(t)
	first, s := subscriber("first"), b.shard.Load()
	b.beat(first)
	b.must(s.log.Snapshot(t.Context(), func() (err error) {
		b.settle(first, subscriber("second"))
		return s.update(time.Now(), "g", errNoGroup, s.appendGroup)
	}))
	b.restart()
	b.wantGroup(consumer.Type, epoch.Stable, 2)
}

func FuzzReplayState(f *testing.F) {
	f.Add(storedState(f, consumer.Type))
	f.Add(storedState(f, streams.Type))
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, groupType := range []string{consumer.Type, streams.Type} {
			if _, once, err := reencode(groupType, data); err == nil {
				if _, twice, err := reencode(groupType, once); err != nil || !bytes.Equal(once, twice) {
					t.Errorf("%s: got %x, %v; want %x", groupType, twice, err, once)
				}
			}
		}
	})
}
