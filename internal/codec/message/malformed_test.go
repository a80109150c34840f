package message_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
)

// allocated returns the total bytes that f allocates.
func allocated(f func()) int {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return int(after.TotalAlloc - before.TotalAlloc)
}

// slack allows for allocations outside the budget, such as the cursor and the error.
const slack = 16 << 10

// Every truncation yields an error with a field path and an offset inside the input.
func TestTruncated(t *testing.T) {
	eachVersion(t, func(t *testing.T, a message.API, v int16, d direction) {
		m := d.ours()
		fill(rand.New(rand.NewPCG(7, 7)), reflect.ValueOf(m).Elem())
		whole := encode(t, a, v, m)
		for n := range whole {
			err := codec.Decode(whole[:n], v, a.IsFlexible(v), d.ours(), largeBudget)
			var e *codec.Error
			if !errors.As(err, &e) || e.Field == "" || e.Offset > n {
				t.Fatalf("truncated at %d of %d: %v", n, len(whole), err)
			}
		}
	})
}

func TestCorruptByteStaysWithinBudget(t *testing.T) {
	eachVersion(t, func(t *testing.T, a message.API, v int16, d direction) {
		m := d.ours()
		fill(rand.New(rand.NewPCG(8, 8)), reflect.ValueOf(m).Elem())
		b := encode(t, a, v, m)
		budget := 16 * len(b)
		cost := allocated(func() {
			for i := range min(len(b), 2000) {
				for _, x := range []byte{0, 0x7f, 0x80, 0xff} {
					was := b[i]
					b[i] = x
					_ = codec.Decode(b, v, a.IsFlexible(v), d.ours(), budget)
					b[i] = was
				}
			}
		})
		// The runtime allocates a little by itself, also beside an empty message.
		if limit := 4*len(b)*(budget+slack) + slack; cost > limit {
			t.Fatalf("allocated %d bytes, limit %d", cost, limit)
		}
	})
}

// bombs returns bodies whose length prefixes are invalid or imply large allocations.
func bombs() map[string][]byte {
	huge := binary.AppendUvarint(nil, 1<<32-1)
	zeros := strings.Repeat("\x00", 64)
	return map[string][]byte{
		"varint of ones":                         []byte(strings.Repeat("\xff", 64)),
		"largest compact length":                 append(huge, zeros...),
		"largest length":                         []byte("\x7f\xff\xff\xff" + zeros),
		"negative length":                        []byte("\x80\x00\x00\x00" + zeros),
		"length -2":                              []byte("\xff\xff\xff\xfe" + zeros),
		"as many elements as bytes":              append(binary.AppendUvarint(nil, 1<<20), make([]byte, 1<<20)...),
		"as many elements as bytes, not compact": append(binary.BigEndian.AppendUint32(nil, 1<<20), make([]byte, 1<<20)...),
		"many one-byte strings":                  []byte(strings.Repeat("\x02a", 1<<19)),
	}
}

func TestHugeLengthsStayWithinBudget(t *testing.T) {
	bodies := bombs()
	eachVersion(t, func(t *testing.T, a message.API, v int16, d direction) {
		for name, b := range bodies {
			const budget = 64 << 10
			cost := allocated(func() { _ = codec.Decode(b, v, a.IsFlexible(v), d.ours(), budget) })
			if cost > budget+slack {
				t.Errorf("%s: allocated %d bytes, budget %d", name, cost, budget)
			}
		}
	})
}

// Without a budget, these 1 MiB bodies can allocate hundreds of megabytes.
func TestArrayBomb(t *testing.T) {
	for _, c := range []struct {
		key     string
		version int16
	}{{"Metadata", 1}, {"CreateTopics", 2}, {"Metadata", 9}} {
		t.Run(fmt.Sprintf("%s/v%d", c.key, c.version), func(t *testing.T) {
			a := apiByName(t, c.key)
			const size = 1 << 20
			b := binary.BigEndian.AppendUint32(nil, size-4)
			if a.IsFlexible(c.version) {
				b = binary.AppendUvarint(nil, size-4)
			}
			b = append(b, make([]byte, size-len(b))...)
			var err error
			cost := allocated(func() { err = codec.Decode(b, c.version, a.IsFlexible(c.version), a.NewRequest(), 16*size) })
			if cost > 16*size+slack {
				t.Fatalf("allocated %d bytes for a body of %d", cost, size)
			}
			t.Logf("allocated %d bytes, error %v", cost, err)
		})
	}
}

// A short section that declares 2^28 tags fails immediately.
func TestTagBomb(t *testing.T) {
	count := binary.AppendUvarint(nil, 1<<28)
	t.Run("body", func(t *testing.T) {
		a := apiByName(t, "ApiVersions")
		body := append([]byte{1, 1}, count...)
		if err := codec.Decode(body, 3, true, a.NewRequest(), largeBudget); err == nil {
			t.Fatal("no error")
		}
	})
	t.Run("header", func(t *testing.T) {
		frame := append([]byte{0, 18, 0, 3, 0, 0, 0, 1, 0xff, 0xff}, count...)
		if _, _, err := codec.ParseHeader(frame, true); err == nil {
			t.Fatal("no error")
		}
	})
	t.Run("as many as fit", func(t *testing.T) {
		const tags = 1 << 16
		body := append([]byte{1, 1}, binary.AppendUvarint(nil, tags)...)
		for range tags {
			body = append(body, 9, 0)
		}
		a := apiByName(t, "ApiVersions")
		if err := codec.Decode(body, 3, true, a.NewRequest(), 0); err != nil {
			t.Fatal(err)
		}
	})
}

func apiByName(t testing.TB, name string) message.API {
	t.Helper()
	for _, a := range message.APIs() {
		if a.Name == name {
			return a
		}
	}
	t.Fatalf("no API %s", name)
	return message.API{}
}
