package producer

import (
	"encoding/binary"
	"hash/crc32"

	"kaasd/internal/storage"
)

// The format of the write times is described in the package comment.
const (
	timesVersion = 1
	timesHead    = 2 + 4 + 4 + 8 // version, checksum, leader epoch, end offset
	timesEntry   = 8 + 8
)

// Changes returns a number that grows whenever a producer writes or is removed. It is 0 if there
// has been no producer, or if RestoreTimes has found the time of each.
func (p *State) Changes() uint64 { return p.changes }

// Times serializes when each producer last wrote, for a log with the given end and leader epoch.
func (p *State) Times(epoch int32, end int64) []byte {
	out := make([]byte, 0, timesHead+len(p.byID)*timesEntry)
	out = binary.BigEndian.AppendUint16(out, timesVersion)
	out = binary.BigEndian.AppendUint32(out, 0)
	out = binary.BigEndian.AppendUint32(out, uint32(epoch))
	out = binary.BigEndian.AppendUint64(out, uint64(end))
	for e := range p.entries() {
		out = binary.BigEndian.AppendUint64(out, uint64(e.id))
		out = binary.BigEndian.AppendUint64(out, uint64(e.lastSeen))
	}
	binary.BigEndian.PutUint32(out[2:], crc32.Checksum(out[6:], castagnoli))
	return out
}

// RestoreTimes applies a result of Times, of any age, to the recovered state of a log with the
// given epochs. A producer that has not written since gets its time back, or is removed if it
// had expired. Corrupt input changes nothing.
func (p *State) RestoreTimes(raw []byte, epochs storage.Epochs) {
	if !validTimes(raw) {
		return
	}
	epoch, end := int32At(raw, 6), int64At(raw, 10)
	// After a power failure, a later epoch may have given offsets below end to new batches.
	for _, e := range epochs {
		if e.Epoch > epoch {
			end = min(end, e.Start)
		}
	}
	times := make(map[int64]int64, len(raw)/timesEntry)
	for at := timesHead; at < len(raw); at += timesEntry {
		times[int64At(raw, at)] = int64At(raw, at+8)
	}
	complete := true
	for id, e := range p.byID {
		saved, listed := times[id]
		switch {
		case e.lastOffset() >= end:
			complete = false
		case listed:
			e.lastSeen = min(e.lastSeen, saved) // the clock may have been set back
		case !p.inTxn(e):
			p.evict(e)
		}
	}
	if complete {
		p.changes = 0
	}
}

func validTimes(raw []byte) bool {
	return len(raw) >= timesHead && (len(raw)-timesHead)%timesEntry == 0 &&
		binary.BigEndian.Uint16(raw) == timesVersion &&
		binary.BigEndian.Uint32(raw[2:]) == crc32.Checksum(raw[6:], castagnoli)
}
