package usage

import (
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

var firstDay = time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)

// days is a table whose clocks move by whole days.
type days struct {
	*Table[struct{}]
	n int
}

func newDays(capacity int) *days {
	d := &days{Table: NewTable[struct{}](capacity)}
	d.peaks.since = firstDay.Unix()
	return d
}

func (d *days) wall() time.Time { return firstDay.AddDate(0, 0, d.n) }
func (d *days) ticks() int64    { return bucket.ToTicks(time.Duration(d.n) * 24 * time.Hour) }

// produce counts one request.
func (d *days) produce(user string, bytes, excess int64) {
	d.peaks.setTime(d.wall())
	sample := peakSample{counts: bucket.Counts{unitsCount: bytes, excessCount: excess}}
	d.peaks.add(Key{user, "app"}, "app", model.Produce, sample, d.ticks())
}

func (d *days) read() Peaks    { return d.Peaks(d.wall(), d.ticks()+120*bucket.Second) }
func (d *days) encode() []byte { return d.EncodePeaks("cluster", d.wall(), d.ticks()) }

// The model keeps every day, and never restarts.
func TestPeaksCoverTheLast31DaysAcrossRestarts(t *testing.T) {
	random, d := rand.New(rand.NewPCG(1, 2)), newDays(100)
	var sizes, excesses []int64
	for d.n = range 200 {
		sizes = append(sizes, 60*(1+random.Int64N(1000)))
		excesses = append(excesses, max(random.Int64N(10)-8, 0))
		d.produce("alice", sizes[d.n], excesses[d.n])
		if random.IntN(5) == 0 {
			restarted := &days{NewTable[struct{}](100), d.n}
			if err := restarted.RestorePeaks(d.encode(), "cluster", d.wall(), d.ticks()); err != nil {
				t.Fatal(err)
			}
			d.Table = restarted.Table
		}
		from := max(d.n-peakDays, 0)
		var excess int64
		for _, n := range excesses[from:] {
			excess += n
		}
		peaks := d.read()
		if got, want := peaks.Users[0].Produce, float64(slices.Max(sizes[from:])/60); got != want {
			t.Fatalf("day %d: got a peak of %g, want %g", d.n, got, want)
		}
		if got := peaks.Users[0].ProduceLimited.ExcessBytes; got != float64(excess) {
			t.Fatalf("day %d: got an excess of %g, want %d", d.n, got, excess)
		}
		if got, want := peaks.Since.YearDay(), firstDay.AddDate(0, 0, from).YearDay(); got != want {
			t.Fatalf("day %d: got peaks since day %d, want %d", d.n, got, want)
		}
	}
	d.n += peakDays + 1
	if peaks := d.read(); len(peaks.Users) > 0 || d.peaks.users.bytes != 0 {
		t.Errorf("after an idle month: got %+v in %d bytes, want nothing", peaks.Users, d.peaks.users.bytes)
	}
}

func TestPeaksOfTheFutureExpire(t *testing.T) {
	d := newDays(100)
	d.n = 1000
	d.produce("alice", 60, 0)
	restarted := newDays(100)
	if err := restarted.RestorePeaks(d.encode(), "cluster", restarted.wall(), 0); err != nil {
		t.Fatal(err)
	}
	if p := restarted.read(); len(p.Users) != 1 || p.Users[0].LastActiveAt.After(firstDay) || p.MeasuredSeconds != 0 {
		t.Errorf("got %+v, want alice, and no time in the future", p)
	}
	restarted.n = peakDays + 1
	if p := restarted.read(); len(p.Users) > 0 {
		t.Errorf("got %+v a month later, want nothing", p.Users)
	}
}

func TestPeaksKeepTheHighestWithinTheirMemory(t *testing.T) {
	large, small := newDays(1000), newDays(10)
	for i := range 1000 {
		large.produce(fmt.Sprint("user", i), int64(60*(1+i)), 0)
	}
	if err := small.RestorePeaks(large.encode(), "cluster", small.wall(), 0); err != nil {
		t.Fatal(err)
	}
	p, table := small.read(), small.peaks.users
	hasHighest := slices.ContainsFunc(p.Users, func(p Peak) bool { return p.Name == "user999" })
	if !hasHighest || !p.Incomplete || large.read().Incomplete || table.bytes > table.maxBytes+1000 {
		t.Errorf("got %d users in %d of %d bytes, the highest: %t, marked: %t",
			len(p.Users), table.bytes, table.maxBytes, hasHighest, p.Incomplete)
	}
}

const peaksVersion1 = "" +
	"6b61617364207065616b7320310a00000007636c7573746572000000006b379540000000000000000000000001000000006b3795400000" +
	"0000000000006b379540000000000151530045bb80000000000045bb800000000000000000000000000040e00000000000000000000000" +
	"0000000000000100000005616c6963656b37954000000000000000006b379540000000000151530045bb80000000000045bb8000000000" +
	"00000000000000000040e0000000000000000000000000000000000001000000036170706b37954000000000000000006b379540000000" +
	"000151530045bb80000000000045bb800000000000000000000000000040e0000000000000000000000000000000000001000000036170" +
	"706b37954000000000000000006b379540000000000151530045bb80000000000045bb800000000000000000000000000040e000000000" +
	"0000e4c66e05"

func TestPeaksOfVersion1(t *testing.T) {
	d := newDays(100)
	d.produce("alice", 6000, 7)
	data := d.encode()
	if got := hex.EncodeToString(data); got != peaksVersion1 {
		t.Errorf("the format has changed, so change peaksTitle too: got %s", got)
	}
	if again := d.encode(); again != nil {
		t.Errorf("got %d bytes without new traffic, want none", len(again))
	}
	restored := newDays(100)
	if err := restored.RestorePeaks(data, "other", firstDay, 0); err == nil {
		t.Error("the peaks of another cluster were restored")
	}
	for i := range data {
		flipped := slices.Clone(data)
		flipped[i] ^= 1
		for _, damaged := range [][]byte{flipped, data[:i]} {
			if err := restored.RestorePeaks(damaged, "cluster", firstDay, 0); err == nil {
				t.Fatalf("damage at byte %d went unnoticed", i)
			}
		}
	}
	if err := restored.RestorePeaks(data, "cluster", firstDay, 0); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(d.read(), restored.read()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// The checksum is added, so that the fuzzer gets past it.
func FuzzRestorePeaks(f *testing.F) {
	valid, _ := hex.DecodeString(peaksVersion1)
	f.Add(valid[:len(valid)-crc32.Size])
	f.Fuzz(func(t *testing.T, data []byte) {
		d := newDays(10)
		data = binary.BigEndian.AppendUint32(slices.Clone(data), crc32.Checksum(data, castagnoli))
		if d.RestorePeaks(data, "cluster", firstDay, 0) != nil {
			return
		}
		d.produce("alice", 1, 0)
		if _, err := json.Marshal(d.read()); err != nil {
			t.Error(err)
		}
		if err := newDays(10).RestorePeaks(d.encode(), "cluster", firstDay, 0); err != nil {
			t.Errorf("restore what was restored and saved: %v", err)
		}
	})
}
