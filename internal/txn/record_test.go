package txn

import (
	"encoding/hex"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/kafka"
)

var sampleUpdate = &update{
	State: state{
		Producer: kafka.Producer{ID: 1, Epoch: 2}, Previous: kafka.NoProducer, Committer: kafka.NoProducer,
		Status: Ongoing, TimeoutMs: 3, StartedAt: 4, UpdatedAt: 5,
	},
	Added: []Participant{{Group: "g"}}, Settled: 6,
	Decisions: []decision{{7, Decision{Producer: kafka.Producer{ID: 1, Epoch: 1}, Commit: true, Fence: true,
		Targets: []Target{{Participant{Topic: kafka.TopicID{8}, Partition: 9}, 10}}}}},
}

// The bytes are the disk format and must not change.
func TestRecordFormat(t *testing.T) {
	const want = "00" + "00000000000000010002" + "ffffffffffffffffffff" + "ffffffffffffffffffff" + "0100000000030000000000000004000000000000000500" +
		"02" + "00000000000000000000000000000000" + "00000000026700" +
		"02" + "0000000000000007" + "00000000000000010001" + "0101" +
		"02" + "08000000000000000000000000000000" + "0000000901000000000000000a0000" + "000000000000000600"
	value, err := sampleUpdate.encode()
	if got := hex.EncodeToString(value); err != nil || got != want {
		t.Errorf("got %s, %v, want %s", got, err, want)
	}
	value[0]++
	if _, err := decodeUpdate(value); err == nil {
		t.Error("decoded a record of a newer version")
	}
}

func FuzzUpdate(f *testing.F) {
	value, _ := sampleUpdate.encode()
	f.Add(value)
	f.Fuzz(func(t *testing.T, value []byte) {
		u, err := decodeUpdate(value)
		if err != nil {
			return
		}
		e := newEntry("id")
		if e.apply(u); !IsStatusName(e.status().String()) {
			t.Errorf("unknown state %d", e.status())
		}
		if value, err = u.encode(); err != nil {
			t.Fatal(err)
		}
		again, err := decodeUpdate(value)
		if diff := cmp.Diff(u, again); err != nil || diff != "" {
			t.Errorf("round trip: %v %s", err, diff)
		}
	})
}
