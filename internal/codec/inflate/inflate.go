// Package inflate decodes small gzip inputs in one call (RFC 1951, RFC 1952).
// With the whole input and output in memory it needs no sliding window and no
// per-byte reads, which makes it about twice as fast as a streaming reader.
//
// It is only a fast path for what Kafka producers send: one gzip member without
// optional header fields. It declines any other input, valid or not, and the
// caller then uses a general gzip reader.
package inflate

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
)

const (
	plainHeader = "\x1f\x8b\x08\x00" // magic, DEFLATE, no flags
	headerSize  = 10
	trailerSize = 8 // CRC-32 and decoded size

	maxRatio = 1032 // two bits encode a match of at most 258 bytes
	// slack lets a step write a few literals and a match, rounded up to whole
	// words, before the output size is checked again.
	slack = 320
)

// Decoder holds reusable Huffman tables. The zero value is ready to use.
type Decoder struct {
	literals, distances, codeLengths huffman
}

// BufferSize returns the buffer size that Gunzip needs for src, or 0 if Gunzip
// would decline src.
func BufferSize(src []byte) int64 {
	if len(src) < headerSize+trailerSize || !bytes.HasPrefix(src, []byte(plainHeader)) {
		return 0
	}
	size := int64(binary.LittleEndian.Uint32(src[len(src)-4:]))
	if size > maxRatio*int64(len(src)) {
		return 0
	}
	return size + slack
}

// Gunzip decodes src into buf and verifies its size and checksum.
func (d *Decoder) Gunzip(buf, src []byte) (out []byte, ok bool) {
	size := BufferSize(src)
	if size == 0 || size > int64(len(buf)) {
		return nil, false
	}
	s := stream{src: src, bit: 8 * headerSize, dst: buf[:size]}
	trailer := len(src) - trailerSize
	if !d.blocks(&s) || s.nextByte() != trailer || s.written != len(s.dst)-slack ||
		crc32.ChecksumIEEE(buf[:s.written]) != binary.LittleEndian.Uint32(src[trailer:]) {
		return nil, false
	}
	return buf[:s.written], true
}

// stream is the position in the input and the output.
type stream struct {
	src     []byte
	bit     uint // next unread bit of src
	dst     []byte
	written int
}

// peek returns at least 57 bits of src. The gzip trailer guarantees 8 readable
// bytes at every valid position; beyond those, peek returns zeros.
func peek(src []byte, bit uint) uint64 {
	i := bit >> 3
	if i+8 > uint(len(src)) {
		return 0
	}
	return binary.LittleEndian.Uint64(src[i:i+8:i+8]) >> (bit & 7)
}

func (s *stream) read(n uint) int {
	value := peek(s.src, s.bit) & (1<<n - 1)
	s.bit += n
	return int(value)
}

func (s *stream) nextByte() int { return int((s.bit + 7) / 8) }

// blocks decodes up to and including the final block.
func (d *Decoder) blocks(s *stream) bool {
	for final := false; !final; {
		final = s.read(1) == 1
		if !d.block(s) {
			return false
		}
	}
	return true
}

func (d *Decoder) block(s *stream) bool {
	switch s.read(2) {
	case 0:
		return s.storedBlock()
	case 1:
		return s.huffmanBlock(fixedCodes)
	case 2:
		return d.readCodes(s) && s.huffmanBlock(d)
	}
	return false
}

func (s *stream) storedBlock() bool {
	s.bit = 8 * uint(s.nextByte())
	size, complement := s.read(16), s.read(16)
	start := s.nextByte()
	if size^complement != 0xffff || size > len(s.src)-start || size > len(s.dst)-s.written {
		return false
	}
	s.written += copy(s.dst[s.written:], s.src[start:start+size])
	s.bit += 8 * uint(size)
	return true
}

var codeLengthOrder = [...]uint8{16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15}

// readCodes reads the header of a dynamic block (RFC 1951 section 3.2.7).
func (d *Decoder) readCodes(s *stream) bool {
	literals, distances, count := 257+s.read(5), 1+s.read(5), 4+s.read(4)
	var lengths [maxLiteralCodes + maxDistanceCodes]uint8
	for _, symbol := range codeLengthOrder[:count] {
		lengths[symbol] = uint8(s.read(3))
	}
	if literals > maxLiteralCodes || distances > maxDistanceCodes || !d.codeLengths.build(lengths[:len(codeLengthOrder)], literalSymbols) {
		return false
	}
	total := literals + distances
	for i := 0; i < total; {
		e := d.codeLengths.table[peek(s.src, s.bit)&tableMask]
		s.bit += e.size()
		length, repeat := uint8(e>>valueShift), 1
		switch {
		case e == 0, length == 16 && i == 0:
			return false
		case length == 16:
			length, repeat = lengths[i-1], 3+s.read(2)
		case length == 17:
			length, repeat = 0, 3+s.read(3)
		case length == 18:
			length, repeat = 0, 11+s.read(7)
		}
		if repeat > total-i {
			return false
		}
		for range repeat {
			lengths[i] = length
			i++
		}
	}
	return d.literals.build(lengths[:literals], literalSymbols) && d.distances.build(lengths[literals:total], distanceSymbols)
}

// huffmanBlock decodes symbols up to the end of the block. Every step writes at
// least one byte, so the loop also ends on truncated input.
func (s *stream) huffmanBlock(codes *Decoder) bool {
	src, bit, dst, n := s.src, s.bit, s.dst, s.written
	for n <= len(dst)-slack {
		bits := peek(src, bit)
		e := codes.literals.table[bits&tableMask]
		if e&isLiteral != 0 {
			// One peek covers four literals and the lookup after them.
			for end := n + 4; e&isLiteral != 0 && n < end; n++ {
				dst[n] = byte(e >> valueShift)
				bit += e.size()
				bits >>= e.size()
				e = codes.literals.table[bits&tableMask]
			}
			if e&isLiteral != 0 {
				continue
			}
			bits = peek(src, bit)
		}
		if e&isMatch == 0 {
			if e == 0 {
				e = codes.literals.longCode(bits)
			}
			if e&isLiteral != 0 {
				dst[n] = byte(e >> valueShift)
				bit, n = bit+e.size(), n+1
				continue
			}
			if e&isMatch == 0 {
				s.bit, s.written = bit+e.size(), n
				return e&isEndOfBlock != 0
			}
		}

		// A length and a distance take at most 48 bits.
		end := n + e.value(bits)
		bit += e.size()
		bits >>= e.size()
		if e = codes.distances.table[bits&tableMask]; e == 0 {
			e = codes.distances.longCode(bits)
		}
		from := n - e.value(bits)
		bit += e.size()
		switch {
		case n-from >= 16 && from >= 0:
			for ; n < end; n, from = n+16, from+16 {
				words := [16]byte(dst[from : from+16 : from+16])
				*(*[16]byte)(dst[n : n+16 : n+16]) = words
			}
		case from < 0 || e&isMatch == 0:
			return false
		default: // the match may overlap its own output
			for n < end {
				n += copy(dst[n:end], dst[from:n])
			}
		}
		n = end
	}
	return false
}
