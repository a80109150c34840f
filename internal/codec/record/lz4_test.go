package record

import (
	"bytes"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/pierrec/lz4/v4"
)

// checkLZ4 compares the decoder with the library's reader.
func checkLZ4(t *testing.T, frame []byte) {
	t.Helper()
	const limit = 8 << 20
	want, wantErr := io.ReadAll(io.LimitReader(lz4.NewReader(bytes.NewReader(frame)), limit+1))
	if len(want) > limit {
		return
	}
	got, err := Decompress(LZ4, frame, limit)
	if (err == nil) != (wantErr == nil) || err == nil && !bytes.Equal(got, want) {
		t.Fatalf("frame %.40x: got %d bytes and error %v, want %d bytes and error %v", frame, len(got), err, len(want), wantErr)
	}
}

// lz4Frames returns raw with each combination of the optional fields.
func lz4Frames(t testing.TB, raw []byte, blocks lz4.BlockSize) (frames [][]byte) {
	for set := range 8 {
		frames = append(frames, lz4Frame(t, raw, lz4.BlockSizeOption(blocks), lz4.ChecksumOption(set&1 != 0),
			lz4.BlockChecksumOption(set&2 != 0), lz4.SizeOption(uint64(set>>2*len(raw)))))
	}
	return frames
}

func TestLZ4ReadsWhatTheLibraryWrites(t *testing.T) {
	noise := make([]byte, 70_000) // its blocks are stored uncompressed
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	inputs := [][]byte{noise, make([]byte, 1<<20+1), jsonBatch(None, 1000)}
	for size := range 2 * xxhStripe {
		inputs = append(inputs, noise[:size])
	}
	for _, raw := range inputs {
		for _, blocks := range []lz4.BlockSize{lz4.Block64Kb, lz4.Block256Kb, lz4.Block1Mb, lz4.Block4Mb} {
			for _, frame := range lz4Frames(t, raw, blocks) {
				if got, err := Decompress(LZ4, frame, len(raw)); err != nil || !bytes.Equal(got, raw) || !isKafkaLZ4Frame(frame) {
					t.Fatalf("frame %.20x: got %d bytes and error %v, want the %d of the input", frame, len(got), err, len(raw))
				}
			}
		}
	}
}

func TestLZ4RejectsTheDamageThatTheLibraryDoes(t *testing.T) {
	for _, frame := range lz4Frames(t, bytes.Repeat([]byte("damaged "), 10), lz4.Block64Kb) {
		for bit := range 8 * len(frame) {
			damaged := bytes.Clone(frame)
			damaged[bit/8] ^= 1 << (bit % 8)
			checkLZ4(t, damaged)
			checkLZ4(t, sealLZ4Header(damaged))
		}
	}
	// A block must not exceed the declared size, before or after decompression.
	noise := make([]byte, lz4.Block64Kb+1)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	for _, raw := range [][]byte{noise, make([]byte, len(noise))} {
		frame := lz4Frame(t, raw, lz4.BlockSizeOption(lz4.Block256Kb))
		frame[5] -= 0x10
		checkLZ4(t, sealLZ4Header(frame))
	}
}

// sealLZ4Header corrects the header's checksum.
func sealLZ4Header(frame []byte) []byte {
	end := lz4HeaderSize
	if len(frame) > end && frame[4]&lz4ContentSize != 0 {
		end += 8
	}
	if len(frame) >= end {
		frame[end-1] = byte(xxh32Sum(frame[4:end-1]) >> 8)
	}
	return frame
}

func TestXXH32IgnoresHowItsInputIsSplit(t *testing.T) {
	input := jsonBatch(None, 1)
	for step := 1; step <= 2*xxhStripe+1; step++ {
		h := newXXH32()
		for at := 0; at < len(input); at += step {
			h.write(input[at:min(at+step, len(input))])
		}
		if got, want := h.sum(), xxh32Sum(input); got != want {
			t.Errorf("in steps of %d: got %x, want %x", step, got, want)
		}
	}
}

func TestSmallLZ4BatchTakesLittleMemory(t *testing.T) {
	frame := lz4Frame(t, jsonBatch(None, 10), lz4.BlockSizeOption(lz4.Block4Mb))
	d := decoder{maxOutput: pooledOutput, maxWindow: pooledWindow}
	d.open(LZ4, frame)
	if _, err := d.next(); err != nil || d.stream != nil || len(d.buf) > 256<<10 {
		t.Errorf("got error %v, the reader %T and a buffer of %d bytes, want only a small buffer", err, d.stream, len(d.buf))
	}
}

func FuzzLZ4(f *testing.F) {
	for _, frame := range lz4Frames(f, bytes.Repeat([]byte("seed "), 50), lz4.Block64Kb) {
		f.Add(frame)
	}
	f.Fuzz(func(t *testing.T, frame []byte) { checkLZ4(t, sealLZ4Header(bytes.Clone(frame))) })
}
