package inflate

import (
	"math/bits"
	"slices"
)

const (
	maxLiteralCodes  = 286
	maxDistanceCodes = 30
	maxCodeLength    = 15

	tableBits = 10
	tableMask = 1<<tableBits - 1
)

// entry describes a decoded symbol. An entry without a kind is invalid.
//
//	bits 0-7    size: code length plus extra bits
//	bits 8-11   code length
//	bits 12-15  kind
//	bits 16-31  literal, or base of a match length or distance
type entry uint32

const (
	isLiteral entry = 1 << (12 + iota)
	isMatch
	isEndOfBlock
)

const valueShift = 16

func (e entry) size() uint { return uint(e & 63) }

// value returns the base plus the extra bits. input starts at the code.
func (e entry) value(input uint64) int {
	return int(e>>valueShift) + int(input&(1<<e.size()-1)>>(e>>8&15))
}

// The entries of all symbols, without code lengths (RFC 1951 section 3.2.5).
// The last two symbols of each alphabet are reserved.
var literalSymbols, distanceSymbols = func() (literals, distances []entry) {
	matches := func(count, base, perExtraBit entry) (all []entry) {
		for i := range count {
			extra := max(i/perExtraBit, 1) - 1
			all = append(all, base<<valueShift|isMatch|extra)
			base += 1 << extra
		}
		return all
	}
	for b := range entry(256) {
		literals = append(literals, b<<valueShift|isLiteral)
	}
	literals = slices.Concat(literals, []entry{isEndOfBlock}, matches(28, 3, 4), []entry{258<<valueShift | isMatch, 0, 0})
	return literals, append(matches(maxDistanceCodes, 1, 2), 0, 0)
}()

// fixedCodes are the codes of RFC 1951 section 3.2.6.
var fixedCodes = func() *Decoder {
	run := func(length uint8, count int) []uint8 { return slices.Repeat([]uint8{length}, count) }
	d := new(Decoder)
	d.literals.build(slices.Concat(run(8, 144), run(9, 112), run(7, 24), run(8, 8)), literalSymbols)
	d.distances.build(run(5, 32), distanceSymbols)
	return d
}()

// huffman decodes one canonical Huffman code.
type huffman struct {
	table  [1 << tableBits]entry      // by the next input bits; 0 if the code is longer
	sorted [maxLiteralCodes + 2]entry // in code order
	// By code length: one past the last code, and one past its index in sorted.
	endCode, endIndex [maxCodeLength + 1]int
}

// build sets up the code with the given length per symbol. Like zlib, it
// requires a complete code or a single code of one bit.
func (h *huffman) build(lengths []uint8, symbols []entry) bool {
	var count [maxCodeLength + 1]int
	for _, length := range lengths {
		if length > 0 {
			count[length]++
		}
	}
	used := 0
	for length := 1; length <= maxCodeLength; length++ {
		h.endCode[length] = 2*h.endCode[length-1] + count[length]
		h.endIndex[length] = used // advanced below
		used += count[length]
	}
	if h.endCode[maxCodeLength] != 1<<maxCodeLength && (used != 1 || count[1] != 1) {
		return false
	}
	for symbol, length := range lengths {
		if length > 0 {
			h.sorted[h.endIndex[length]] = symbols[symbol] + entry(length)<<8 + entry(length)
			h.endIndex[length]++
		}
	}
	// Codes arrive with their most significant bit first, so the table is indexed
	// by reversed codes. Doubling it repeats the entries of all shorter codes.
	h.table[0] = 0
	for length := 1; length <= tableBits; length++ {
		half := 1 << (length - 1)
		copy(h.table[half:], h.table[:half])
		first := h.endCode[length] - count[length]
		for i, e := range h.sorted[h.endIndex[length-1]:h.endIndex[length]] {
			h.table[bits.Reverse16(uint16(first+i))>>(16-length)] = e
		}
	}
	return true
}

// longCode decodes a code that table lacks. It returns 0 if none matches.
func (h *huffman) longCode(input uint64) entry {
	code := int(bits.Reverse16(uint16(input)))
	if code>>(16-tableBits) < h.endCode[tableBits] { // the input ended after the table lookup
		return 0
	}
	for length := tableBits + 1; length <= maxCodeLength; length++ {
		if fromEnd := h.endCode[length] - code>>(16-length); fromEnd > 0 {
			return h.sorted[h.endIndex[length]-fromEnd]
		}
	}
	return 0
}
