package record

import (
	"encoding/binary"
	"math/bits"
)

const (
	xxhPrime1 uint32 = 2654435761
	xxhPrime2 uint32 = 2246822519
	xxhPrime3 uint32 = 3266489917
	xxhPrime4 uint32 = 668265263
	xxhPrime5 uint32 = 374761393

	xxhStripe = 16 // bytes
)

// xxh32 is the checksum of LZ4 frames: xxHash32 with a seed of 0. The LZ4 library does not export its own.
type xxh32 struct {
	lanes [4]uint32
	tail  [xxhStripe]byte // the last size%xxhStripe bytes
	size  int
}

func newXXH32() xxh32 {
	prime1 := xxhPrime1 // constants must not overflow
	return xxh32{lanes: [4]uint32{prime1 + xxhPrime2, xxhPrime2, 0, -prime1}}
}

func xxh32Sum(p []byte) uint32 {
	h := newXXH32()
	h.write(p)
	return h.sum()
}

func (h *xxh32) write(p []byte) {
	held := h.size % xxhStripe
	h.size += len(p)
	if held > 0 {
		n := copy(h.tail[held:], p)
		h.mix(h.tail[:held+n])
		p = p[n:]
	}
	copy(h.tail[:], h.mix(p))
}

// mix consumes whole stripes, and returns the rest of p.
func (h *xxh32) mix(p []byte) []byte {
	round := func(lane uint32, p []byte) uint32 {
		return bits.RotateLeft32(lane+binary.LittleEndian.Uint32(p)*xxhPrime2, 13) * xxhPrime1
	}
	a, b, c, d := h.lanes[0], h.lanes[1], h.lanes[2], h.lanes[3]
	for ; len(p) >= xxhStripe; p = p[xxhStripe:] {
		a, b, c, d = round(a, p[:4]), round(b, p[4:8]), round(c, p[8:12]), round(d, p[12:16])
	}
	h.lanes = [4]uint32{a, b, c, d}
	return p
}

func (h *xxh32) sum() uint32 {
	sum := xxhPrime5
	if h.size >= xxhStripe {
		sum = 0
		for i, rotation := range [4]int{1, 7, 12, 18} {
			sum += bits.RotateLeft32(h.lanes[i], rotation)
		}
	}
	sum += uint32(h.size)
	tail := h.tail[:h.size%xxhStripe]
	for ; len(tail) >= 4; tail = tail[4:] {
		sum = bits.RotateLeft32(sum+binary.LittleEndian.Uint32(tail)*xxhPrime3, 17) * xxhPrime4
	}
	for _, b := range tail {
		sum = bits.RotateLeft32(sum+uint32(b)*xxhPrime5, 11) * xxhPrime1
	}
	sum = (sum ^ sum>>15) * xxhPrime2
	sum = (sum ^ sum>>13) * xxhPrime3
	return sum ^ sum>>16
}
