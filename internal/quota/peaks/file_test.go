package peaks

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"hash/crc32"
	"math"
	"os"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

// version1 is what 0.14.0 has stored for one request of 6,000 bytes from alice, of which 7 were excess.
const version1 = "" +
	"6b61617364207065616b7320310a00000007636c7573746572000000006b379540000000000000000000000001000000006b3795400000" +
	"0000000000006b379540000000000151530045bb80000000000045bb800000000000000000000000000040e00000000000000000000000" +
	"0000000000000100000005616c6963656b37954000000000000000006b379540000000000151530045bb80000000000045bb8000000000" +
	"00000000000000000040e0000000000000000000000000000000000001000000036170706b37954000000000000000006b379540000000" +
	"000151530045bb80000000000045bb800000000000000000000000000040e0000000000000000000000000000000000001000000036170" +
	"706b37954000000000000000006b379540000000000151530045bb80000000000045bb800000000000000000000000000040e000000000" +
	"0000e4c66e05"

func TestPeaksOfVersion1CarryOver(t *testing.T) {
	data, _ := hex.DecodeString(version1)
	d := restore(t, restore(t, data, 1<<20, 1).snapshot().Encode("cluster"), 1<<20, 2)
	p := d.month().Summary().Users[0]
	if p.Name != "alice" || math.Abs(p.ProduceSecond-6000) > 6 || math.Abs(p.Produce-6000.0/55) > 0.2 || p.ProduceLimited.ExcessBytes != 7 {
		t.Errorf("got %+v", p)
	}
	for rate, want := range map[float64]string{6010: Fits, 5990: Close, 1: Close} {
		if f := d.month().Of(Users, "alice").Forecast(model.Produce, rate, 10*time.Second); f.Verdict != want {
			t.Errorf("%g B/s: got %q, want %s", rate, f, want)
		}
	}

	reason := func() string { return d.month().Of(Users, "alice").Forecast(model.Produce, 500, 10*time.Second).Reason }
	if got := reason(); got != tooCoarse {
		t.Errorf("got the reason %q, want %q", got, tooCoarse)
	}
	d.produce("alice", 5200, 0) // too much to fit for certain, and too little to prove a throttle
	if got := reason(); got != "" {
		t.Errorf("got the reason %q, want none once a new day is close too", got)
	}
}

// sample returns a snapshot that uses every part of the format.
func sample() *Snapshot {
	d := newDays(1 << 20)
	d.NoteLoss()
	for d.n = range 2 {
		d.produce("alice", 6000, 7)
	}
	d.SetTime(d.wall(), 3*bucket.Second)
	d.Add(Client{"bob", "app", "app"}, model.Fetch, Sample{Bytes: 1, Muted: time.Second, Throttled: true})
	s := d.snapshot()
	key := TrialKey{kafka.Entity{User: kafka.Named("alice"), ClientID: kafka.Prefixed("app")}, model.Fetch}
	s.Trials = Trials{map[TrialKey]Trial{key: {1, 1000, time.Minute, 2, 3, 4, 5}}, 6}
	return s
}

func TestPeaksOfVersion2(t *testing.T) {
	stored, err := os.ReadFile("testdata/version2")
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(sample().Encode("cluster"), stored) {
		t.Error("the format has changed, so give it another title, and keep a reader for this one")
	}
	got, err := Decode(stored, "cluster")
	if err != nil {
		t.Fatal(err)
	}
	options := cmp.Options{cmp.Exporter(func(reflect.Type) bool { return true }), cmpopts.EquateEmpty(), cmpopts.IgnoreFields(Snapshot{}, "Samples")}
	if diff := cmp.Diff(sample(), got, options); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestDamageIsNoticed(t *testing.T) {
	old, _ := hex.DecodeString(version1)
	for _, data := range [][]byte{old, sample().Encode("cluster")} {
		if _, err := Decode(data, "other"); err == nil {
			t.Error("the peaks of another cluster were read")
		}
		for i := range data {
			flipped := slices.Clone(data)
			flipped[i] ^= 1
			for _, damaged := range [][]byte{flipped, data[:i]} {
				if _, err := Decode(damaged, "cluster"); err == nil {
					t.Fatalf("damage at byte %d went unnoticed", i)
				}
			}
		}
	}
}

// The checksum is added, so that the fuzzer gets past it.
func FuzzDecode(f *testing.F) {
	old, _ := hex.DecodeString(version1)
	for _, valid := range [][]byte{old, sample().Encode("cluster")} {
		f.Add(valid[:len(valid)-crc32.Size])
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		stored, err := Decode(order.AppendUint32(slices.Clone(data), crc32.Checksum(data, castagnoli)), "cluster")
		if err != nil {
			return
		}
		d := newDays(20 << 10)
		d.Restore(stored)
		d.produce("alice", 1, 0)
		m := d.month()
		m.Snapshots = append(m.Snapshots, stored)
		if _, err := json.Marshal([]any{m.Summary(), m.Of(Users, "alice").Forecast(model.Produce, 1, time.Second)}); err != nil {
			t.Error(err)
		}
		restore(t, d.snapshot().Encode("cluster"), 20<<10, 0)
	})
}
