package handlers

import (
	"encoding/binary"

	"kaasd/internal/codec"
	"kaasd/internal/kafka"
)

// OneWay reports whether a frame is a Produce request with acks=0. It also does if acks
// cannot be found in head, because serving a request is the safe choice.
func (s *session) OneWay(head []byte) bool {
	key, version, ok := codec.PeekKey(head)
	if !ok || key != kafka.KeyProduce || !s.Established() {
		return false
	}
	acks, found := peekAcks(codec.PeekAfterClientID(head), s.h.routes.find(key).IsFlexible(version))
	return !found || acks == 0
}

// peekAcks reads acks from what follows the client ID of a Produce request. Unlike the
// decoder, it accepts a truncated request and does not allocate.
func peekAcks(rest []byte, flexible bool) (acks int16, found bool) {
	if len(rest) < 2 {
		return 0, false
	}
	idLength := max(int(int16(binary.BigEndian.Uint16(rest))), 0) // of the transactional ID
	at := 2 + idLength
	if flexible {
		length, n := binary.Uvarint(rest[1:])
		hasHeaderTags := rest[0] != 0
		if hasHeaderTags || n <= 0 || length > uint64(len(rest)) {
			return 0, false
		}
		at = 1 + n + max(int(length)-1, 0)
	}
	if len(rest) < at+2 {
		return 0, false
	}
	return int16(binary.BigEndian.Uint16(rest[at:])), true
}
