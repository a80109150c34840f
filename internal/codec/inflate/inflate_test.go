package inflate

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"encoding/base64"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
)

var levels = []int{gzip.HuffmanOnly, gzip.NoCompression, gzip.BestSpeed, gzip.DefaultCompression}

func compress(t testing.TB, raw []byte, level int) []byte {
	t.Helper()
	var out bytes.Buffer
	w, err := gzip.NewWriterLevel(&out, level)
	if err != nil {
		t.Fatal(err)
	}
	_, err = w.Write(raw)
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// skewed returns data with rare bytes, which get long codes, and with matches
// of all lengths and distances.
func skewed(size int) []byte {
	rng := rand.New(rand.NewPCG(1, uint64(size)))
	data := []byte{0}
	for len(data) < size {
		if rng.IntN(4) > 0 {
			data = append(data, byte(8*rng.ExpFloat64()))
			continue
		}
		distance := 1 + rng.IntN(min(len(data), 1<<rng.IntN(16)))
		for range rng.IntN(1 << rng.IntN(10)) {
			data = append(data, data[len(data)-distance])
		}
	}
	return data[:size]
}

func TestGunzipDecodesEveryBlockType(t *testing.T) {
	var d Decoder
	for _, raw := range [][]byte{nil, skewed(1), skewed(50), skewed(3000), skewed(1 << 20), make([]byte, 100_000)} {
		for _, level := range levels {
			src := compress(t, raw, level)
			if got, ok := d.Gunzip(make([]byte, BufferSize(src)), src); !ok || !bytes.Equal(got, raw) {
				t.Errorf("level %d: got %d bytes, ok=%v, want the original %d bytes", level, len(got), ok, len(raw))
			}
		}
	}
}

func TestGunzipDeclinesOtherInput(t *testing.T) {
	src := compress(t, skewed(500), gzip.DefaultCompression)
	inputs := [][]byte{slices.Concat(src, src), slices.Concat(src, src[len(src)-trailerSize:])}
	for n := range src {
		inputs = append(inputs, src[:n])
		if n < len(plainHeader) || n >= len(src)-trailerSize {
			damaged := slices.Clone(src)
			damaged[n]++
			inputs = append(inputs, damaged)
		}
	}
	var d Decoder
	buf := make([]byte, 1<<20)
	for _, input := range inputs {
		if _, ok := d.Gunzip(buf, input); ok {
			t.Errorf("accepted %x", input)
		}
	}
	if _, ok := d.Gunzip(buf[:BufferSize(src)-1], src); ok {
		t.Error("accepted a buffer that is too small")
	}
}

// At the end of the input, peek returns zeros in place of the code that was looked up.
func TestGunzipDeclinesEveryTruncation(t *testing.T) {
	reported, err := base64.StdEncoding.DecodeString("H4sIAAAAAAAE/+39CYAcRfm/gfdmN9ckmwRARUVSBCAJzC67mzuBJLu5IRdJuASF3pnenSYz00P3TDaLCPFWUcH7VlTEW1HxFg2J" +
		"ijd43xpFBe8gqqCQ/f+f962eqd3dcPr9/b6//9/NZme6u6rqfd96661PvfVWtfffn//+/PfrjpfXAAABAA==")
	if err != nil {
		t.Fatal(err)
	}
	var d Decoder
	buf := make([]byte, 1<<17)
	if _, ok := d.Gunzip(buf, reported); ok {
		t.Error("accepted a truncated stream")
	}
	for _, level := range []int{gzip.HuffmanOnly, gzip.BestSpeed, gzip.DefaultCompression} {
		src := compress(t, skewed(20_000), level)
		if _, ok := d.Gunzip(buf, src); !ok || d.literals.endIndex[maxCodeLength] == d.literals.endIndex[tableBits] {
			t.Fatalf("level %d: ok=%v, want a valid stream with long codes", level, ok)
		}
		for n := headerSize; n < len(src)-trailerSize; n++ {
			// Without a trailer, the size in it cannot make Gunzip decline early.
			if s := (stream{src: src[:n], bit: 8 * headerSize, dst: buf[:21_000]}); d.blocks(&s) && s.nextByte() <= n {
				t.Fatalf("level %d: accepted the first %d bytes", level, n)
			}
		}
	}
}

// checkAgainstFlate fails if the decoder accepts DEFLATE data that compress/flate
// rejects or decodes differently. It bypasses the checksum, which would hide
// such a bug.
func checkAgainstFlate(t *testing.T, d *Decoder, data []byte) {
	s := stream{src: slices.Concat(data, make([]byte, trailerSize)), dst: make([]byte, 8<<10)}
	if !d.blocks(&s) || s.nextByte() > len(data) {
		return
	}
	want, err := io.ReadAll(flate.NewReader(bytes.NewReader(s.src)))
	if err != nil || !bytes.Equal(s.dst[:s.written], want) {
		t.Fatalf("%x: got %d bytes, want %d (%v)", data, s.written, len(want), err)
	}
}

func deflateSamples(t testing.TB) (all [][]byte) {
	for _, level := range levels {
		for _, size := range []int{40, 2000} {
			src := compress(t, skewed(size), level)
			all = append(all, src[headerSize:len(src)-trailerSize])
		}
	}
	return all
}

func TestBitFlipsMatchFlate(t *testing.T) {
	var d Decoder
	for _, data := range deflateSamples(t) {
		for bit := range 8 * min(len(data), 200) {
			data[bit/8] ^= 1 << (bit % 8)
			checkAgainstFlate(t, &d, data)
			data[bit/8] ^= 1 << (bit % 8)
		}
	}
}

func FuzzInflate(f *testing.F) {
	for _, data := range deflateSamples(f) {
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) { checkAgainstFlate(t, new(Decoder), data) })
}
