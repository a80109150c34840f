package producer

import (
	"encoding/binary"
	"hash/crc32"
	"slices"
	"testing"
)

func FuzzRestoreTimes(f *testing.F) {
	f.Add(newTestState().Times(1, 1000))
	f.Add(populatedState().Times(1, 1000))
	f.Fuzz(func(t *testing.T, raw []byte) {
		raw = slices.Clone(raw)
		if len(raw) >= timesHead {
			binary.BigEndian.PutUint32(raw[2:], crc32.Checksum(raw[6:], castagnoli))
		}
		s := populatedState()
		before := s.List()
		s.RestoreTimes(raw, nil)
		for _, p := range before {
			mustStay := p.TxnStart >= 0 || !validTimes(raw)
			if mustStay && !slices.Contains(s.List(), p) {
				t.Errorf("lost %+v", p)
			}
		}
	})
}
