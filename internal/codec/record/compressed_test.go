package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"runtime"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"

	"kaasd/internal/kafka"
)

// withData returns a batch with the header of b and the given record data.
func withData(b Batch, c Codec, data []byte) Batch {
	b = slices.Concat(b[:HeaderSize], data)
	b[22] = b[22]&^codecMask | byte(c)
	b.seal()
	return b
}

func validateAll() Limits {
	l := defaultLimits
	l.ValidateCompressed = true
	return l
}

func recompressTo(c Codec) Limits {
	l := defaultLimits
	l.Recompress, l.Codec = true, c
	return l
}

func writeAndClose(t testing.TB, w io.WriteCloser, raw []byte) {
	t.Helper()
	_, err := w.Write(raw)
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
}

// allocated returns the bytes that f allocates, including garbage. It cannot
// measure LZ4 compression under the race detector, which makes the library's
// sync.Pool drop a hash table every few blocks.
func allocated(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func checkSlotsReleased(t *testing.T) {
	t.Helper()
	if slotsFor(smallBatch+1).Free() != pooledDecoders() || oversizedSlot.Free() != 1 {
		t.Fatal("a decoder slot was not released")
	}
}

func TestValidateDerivesMaxTimestamp(t *testing.T) {
	now := defaultLimits.Now
	for c := None; c <= Zstd; c++ {
		for _, tt := range []struct {
			name           string
			header, second int64
			limits         Limits
			want           kafka.Code
		}{
			{"unset", -1, now + 5, defaultLimits, kafka.NoError},
			{"zero", 0, now + 5, defaultLimits, kafka.NoError},
			{"below the first record", now - 1, now + 5, defaultLimits, kafka.NoError},
			{"too low", now, now + 5, validateAll(), kafka.NoError},
			{"too high", now + 9, now + 5, validateAll(), kafka.NoError},
			{"recompressed", now, now + 5, recompressTo((c + 1) % (Zstd + 1)), kafka.NoError},
			{"unset with a future record", -1, now + 24*hour, defaultLimits, kafka.InvalidTimestamp},
		} {
			b := NewBuilder(c).Add(now, nil, nil).Add(tt.second, nil, nil).Add(now, nil, nil).Batch()
			b.setCreateTime(tt.header)
			got, _, err := Validate(b, tt.limits)
			if kafka.CodeOf(err) != tt.want {
				t.Errorf("%s, %s: got %v, want %v", c, tt.name, err, tt.want)
			}
			if err == nil && (got.MaxTimestamp() != tt.second || got.Check() != nil) {
				t.Errorf("%s, %s: MaxTimestamp = %d, want %d (Check: %v)", c, tt.name, got.MaxTimestamp(), tt.second, got.Check())
			}
		}
	}
}

// malformedBatches have correct checksums, but consumers cannot read them.
func malformedBatches(t *testing.T) map[string]Batch {
	all := map[string]Batch{}
	single, three := batchOf(1, 4), batchOf(3, 4)
	for c := Gzip; c <= Zstd; c++ {
		add := func(name string, header Batch, raw []byte) {
			all[c.String()+" "+name] = withData(header, c, compress(nil, c, raw))
		}
		add("count too low", single, three[HeaderSize:])
		add("count too high", batchOf(5, 4), three[HeaderSize:])
		add("offset delta 1000", single, []byte{14, 0, 0, 0xd0, 0x0f, 1, 1, 0})
		add("repeated offset delta", three, bytes.Repeat(single[HeaderSize:], 3))
		add("six-byte varint", single, []byte{22, 0, 0, 0x80, 0x80, 0x80, 0x80, 0x80, 0, 1, 1, 0})
		add("plain text", single, []byte("these are not records"))
		whole := compress(nil, c, three[HeaderSize:])
		all[c.String()+" truncated"] = withData(three, c, whole[:len(whole)-4])
		all[c.String()+" not compressed"] = withData(single, c, []byte("this is not compressed"))
		all[c.String()+" empty"] = withData(single, c, nil)
	}

	// The Go libraries accept the following, but Kafka's Java client does not.
	b := jsonBatch(None, 200)
	raw := b[HeaderSize:]
	//lint:ignore SA1019 The test needs the deprecated format, to see it rejected.
	all["snappy with S2 extensions"] = withData(b, Snappy, s2.EncodeBest(nil, raw))
	all["lz4 two frames"] = withData(b, LZ4, compress(compress(nil, LZ4, raw[:100]), LZ4, raw[100:]))
	linked := compress(nil, LZ4, raw)
	copy(linked[4:], []byte{0x40, 0x40, 0xc0}) // flags, block descriptor, header checksum
	all["lz4 linked blocks"] = withData(b, LZ4, linked)
	all["lz4 legacy frame"] = withData(b, LZ4, lz4Frame(t, raw, lz4.LegacyOption(true)))
	return all
}

func lz4Frame(t testing.TB, raw []byte, options ...lz4.Option) []byte {
	var out bytes.Buffer
	w := lz4.NewWriter(&out)
	if err := w.Apply(options...); err != nil {
		t.Fatal(err)
	}
	writeAndClose(t, w, raw)
	return out.Bytes()
}

func TestValidateRejectsMalformedCompressedBatch(t *testing.T) {
	for name, b := range malformedBatches(t) {
		for _, limits := range []Limits{validateAll(), recompressTo(None), recompressTo(b.Codec()%Zstd + 1)} {
			if _, _, err := Validate(b, limits); kafka.CodeOf(err) != kafka.InvalidRecord {
				t.Errorf("%s: got %v, want INVALID_RECORD", name, err)
			}
			// The failure must not affect the next user of the pooled state.
			got, _, err := Validate(sample(b.Codec()).Batch(), limits)
			if err != nil || len(collect(t, got)) != 3 {
				t.Errorf("valid batch after %s: %v", name, err)
			}
		}
	}
}

func TestStoredBatchesMayUseFormatExtensions(t *testing.T) {
	all := malformedBatches(t)
	for _, name := range []string{"snappy with S2 extensions", "lz4 two frames", "lz4 linked blocks"} {
		if got := len(collect(t, all[name])); got != 200 {
			t.Errorf("%s: got %d records, want 200", name, got)
		}
	}
}

func TestValidateAcceptsOptionalLZ4Fields(t *testing.T) {
	b := jsonBatch(None, 1000)
	raw := b[HeaderSize:]
	frame := lz4Frame(t, raw, lz4.BlockSizeOption(lz4.Block64Kb), lz4.BlockChecksumOption(true), lz4.ChecksumOption(true), lz4.SizeOption(uint64(len(raw))))
	if _, _, err := Validate(withData(b, LZ4, frame), validateAll()); err != nil {
		t.Error(err)
	}
}

func TestRecompressEnforcesMaxBytes(t *testing.T) {
	for to := range Zstd {
		b, limits := jsonBatch(Zstd, 3000), recompressTo(to)
		got, _, err := Validate(b, limits)
		if err != nil {
			t.Fatal(err)
		}
		want, _ := b.decompressed()
		if raw, err := got.decompressed(); err != nil || !bytes.Equal(raw, want) {
			t.Errorf("%s: records changed (%v)", to, err)
		}
		limits.MaxBytes = len(got) - 1
		if _, _, err := Validate(b, limits); kafka.CodeOf(err) != kafka.MessageTooLarge {
			t.Errorf("%s, above the limit: got %v, want MESSAGE_TOO_LARGE", to, err)
		}
		limits.MaxBytes = max(len(got), len(b))
		if _, _, err := Validate(b, limits); err != nil {
			t.Errorf("%s, at the limit: %v", to, err)
		}
	}
}

func TestLargeRecordIsStreamed(t *testing.T) {
	plain := batchOf(1, pooledOutput+1<<20)
	for c := Gzip; c <= Zstd; c++ {
		b := withData(plain, c, compress(nil, c, plain[HeaderSize:]))
		var err error
		check := func(name string, want kafka.Code, f func()) {
			if n := allocated(f); n > 12<<20 || kafka.CodeOf(err) != want {
				t.Errorf("%s, %s: allocated %d MiB with error %v, want at most 12 MiB and %v", c, name, n>>20, err, want)
			}
		}
		check("validate", kafka.NoError, func() { _, _, err = Validate(b, validateAll()) })
		check("convert to gzip", kafka.NoError, func() { _, _, err = Validate(b, recompressTo(Gzip)) })
		check("convert to none", kafka.MessageTooLarge, func() { _, _, err = Validate(b, recompressTo(None)) })
		check("times", kafka.NoError, func() {
			for _, err = range b.Times() {
			}
		})
	}
}

func TestDecompressedSizeIsLimited(t *testing.T) {
	// 200 records of 1 MiB, as concatenated zstd frames. The zeros are the
	// value and the header count.
	zeros := compress(nil, Zstd, make([]byte, 1<<20+1))
	var many []byte
	for i := range int64(200) {
		head := binary.AppendVarint(append(binary.AppendVarint([]byte{0, 0}, i), 1), 1<<20)
		head = append(binary.AppendVarint(nil, int64(len(head))+1<<20+1), head...)
		many = append(compress(many, Zstd, head), zeros...)
	}
	for name, b := range map[string]Batch{
		"many records": withData(batchOf(200, 0), Zstd, many),
		"one record":   withData(batchOf(1, 0), Zstd, compress(nil, Zstd, binary.AppendVarint(nil, maxDecompressed+1))),
	} {
		var err error
		n := allocated(func() { _, _, err = Validate(b, recompressTo(Gzip)) })
		if kafka.CodeOf(err) != kafka.InvalidRecord || !errors.Is(err, errTooLarge) || n > 12<<20 {
			t.Errorf("%s: allocated %d MiB with error %v, want at most 12 MiB and %v", name, n>>20, err, errTooLarge)
		}
	}
}

// largeWindowFrame compresses raw and declares a window of 64 MiB.
func largeWindowFrame(t *testing.T, raw []byte) []byte {
	frame := compress(nil, Zstd, raw)
	frame[5] = (26 - 10) << 3 // window descriptor, RFC 8878 section 3.1.1.1.2
	var header zstd.Header
	if err := header.Decode(frame); err != nil || header.WindowSize != 64<<20 {
		t.Fatalf("window = %d (%v), want 64 MiB", header.WindowSize, err)
	}
	return frame
}

func TestMaxWindowLimitsMemoryInUse(t *testing.T) {
	small, large := batchOf(1, 1<<20), batchOf(12, 1<<20)
	largeZstd := withData(large, Zstd, largeWindowFrame(t, large[HeaderSize:]))
	largeSnappy := withData(large, Snappy, s2.EncodeSnappy(nil, large[HeaderSize:]))
	for i, tt := range []struct {
		batch     Batch
		maxWindow int
		want      error
	}{
		{withData(small, Zstd, largeWindowFrame(t, small[HeaderSize:])), 1, nil},
		{largeZstd, 1, errWindow},
		{largeZstd, 16 << 20, nil},
		{largeZstd, 0, nil},
		{largeSnappy, 1, errWindow},
		{largeSnappy, 16 << 20, nil},
	} {
		limits := validateAll()
		limits.MaxWindow = tt.maxWindow
		if _, _, err := Validate(tt.batch, limits); !errors.Is(err, tt.want) {
			t.Errorf("case %d: got %v, want %v", i, err, tt.want)
		}
	}
}

// The second frame exceeds the pooled decoder's window, which restarts the scan.
func TestTimesYieldsRecordsOnceAfterRestart(t *testing.T) {
	plain := batchOf(4, 1<<20)
	raw := plain[HeaderSize:]
	b := withData(plain, Zstd, append(compress(nil, Zstd, raw[:3<<20]), largeWindowFrame(t, raw[3<<20:])...))
	var got []int64
	for at, err := range b.Times() {
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, at.Offset)
	}
	if diff := cmp.Diff([]int64{0, 1, 2, 3}, got); diff != "" {
		t.Error(diff)
	}
	checkSlotsReleased(t)
}
