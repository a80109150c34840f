package segment

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"path"
	"strconv"
	"strings"

	"kaasd/internal/kafka"
	"kaasd/internal/storage/producer"
)

// The checkpoint format is described in the package comment.
const (
	checkpointFile  = "checkpoint"
	checkpointTitle = "kaasd checkpoint 1"
	checkpointLimit = 1 << 30 // bytes
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

var errCheckpoint = errors.New("corrupt checkpoint")

// checkpointEntry is the checkpointed state of one log.
type checkpointEntry struct {
	id            kafka.TopicID
	tp            kafka.TopicPartition
	start         int64 // log start offset
	recoveryPoint int64 // recovery point: all earlier records are synced
	end           int64
	size          int64 // bytes in the active segment
	epoch         int32 // leader epoch of the last batch, or -1
	bytes         int64 // bytes in all segments
	oldest        int64 // largest timestamp in the first segment, Unix ms; -1 if unknown
	bases         []int64
	firstUnstable int64 // omitted from the file if it is producer.Stable
}

func (m *checkpointEntry) fullySynced() bool { return m.recoveryPoint == m.end }

func encodeCheckpoint(entries []*checkpointEntry) []byte {
	var out bytes.Buffer
	fmt.Fprintln(&out, checkpointTitle)
	for _, m := range entries {
		fmt.Fprintf(&out, "%s\t%s\t%d\t%d\t%d\t%d\t%d\t%d\t%d\t", m.id, m.tp, m.start, m.recoveryPoint, m.end, m.size, m.epoch, m.bytes, m.oldest)
		for i, base := range m.bases {
			if i > 0 {
				out.WriteByte(',')
			}
			out.WriteString(strconv.FormatInt(base, 10))
		}
		if m.firstUnstable != producer.Stable {
			fmt.Fprintf(&out, "\t%d", m.firstUnstable)
		}
		out.WriteByte('\n')
	}
	fmt.Fprintf(&out, "crc32c %08x\n", crc32.Checksum(out.Bytes(), castagnoli))
	return out.Bytes()
}

func decodeCheckpoint(raw []byte) ([]*checkpointEntry, error) {
	const tail = len("crc32c 00000000\n")
	if len(raw) < tail {
		return nil, errCheckpoint
	}
	body, sum := raw[:len(raw)-tail], raw[len(raw)-tail:]
	if string(sum) != fmt.Sprintf("crc32c %08x\n", crc32.Checksum(body, castagnoli)) {
		return nil, errCheckpoint
	}
	title, rest, _ := strings.Cut(string(body), "\n")
	if title != checkpointTitle {
		return nil, fmt.Errorf("%w: title %q", errCheckpoint, title)
	}
	var entries []*checkpointEntry
	for line := range strings.Lines(rest) {
		m, err := decodeEntry(strings.TrimSuffix(line, "\n"))
		if err != nil {
			return nil, err
		}
		entries = append(entries, m)
	}
	return entries, nil
}

func decodeEntry(line string) (*checkpointEntry, error) {
	fields := strings.Split(line, "\t")
	if len(fields) != 10 && len(fields) != 11 {
		return nil, fmt.Errorf("%w: %d fields", errCheckpoint, len(fields))
	}
	id, err := kafka.ParseTopicID(fields[0])
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errCheckpoint, err)
	}
	m := &checkpointEntry{id: id, firstUnstable: producer.Stable}
	var ok bool
	if m.tp, ok = parsePartitionDir(fields[1]); !ok {
		return nil, fmt.Errorf("%w: partition %q", errCheckpoint, fields[1])
	}
	var epoch int64
	for i, into := range []*int64{&m.start, &m.recoveryPoint, &m.end, &m.size, &epoch, &m.bytes, &m.oldest} {
		if *into, err = strconv.ParseInt(fields[2+i], 10, 64); err != nil {
			return nil, fmt.Errorf("%w: %w", errCheckpoint, err)
		}
	}
	m.epoch = int32(epoch)
	if fields[9] != "" {
		for base := range strings.SplitSeq(fields[9], ",") {
			n, err := strconv.ParseInt(base, 10, 64)
			if err != nil {
				return nil, fmt.Errorf("%w: %w", errCheckpoint, err)
			}
			m.bases = append(m.bases, n)
		}
	}
	if len(fields) > 10 {
		if m.firstUnstable, err = strconv.ParseInt(fields[10], 10, 64); err != nil {
			return nil, fmt.Errorf("%w: %w", errCheckpoint, err)
		}
	}
	return m, nil
}

// parsePartitionDir parses a directory name of the form <topic>-<partition>.
func parsePartitionDir(name string) (kafka.TopicPartition, bool) {
	dash := strings.LastIndexByte(name, '-')
	if dash < 0 {
		return kafka.TopicPartition{}, false
	}
	n, err := strconv.ParseInt(name[dash+1:], 10, 32)
	if err != nil || n < 0 || strconv.FormatInt(n, 10) != name[dash+1:] || kafka.CheckTopicName(name[:dash]) != nil {
		return kafka.TopicPartition{}, false
	}
	return kafka.TopicPartition{Topic: name[:dash], Partition: int32(n)}, true
}

// useCheckpoint sets the offsets of an unloaded log from its checkpoint entry.
func (l *Log) useCheckpoint(m *checkpointEntry) {
	l.start.Store(m.start)
	l.end.Store(m.end)
	l.hw.Store(m.end)
	l.firstUnstable.Store(m.firstUnstable)
	l.offsetsKnown.Store(true)
}

// currentEntry returns the log's entry for the next checkpoint, or nil if it has no
// segments.
func (l *Log) currentEntry() *checkpointEntry {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.state == nil {
		return l.checkpointed
	}
	list := l.segments()
	if len(list) == 0 {
		return nil
	}
	m := &checkpointEntry{
		id: l.id, tp: l.tp, start: l.start.Load(), recoveryPoint: l.recoveryPoint, end: l.end.Load(), epoch: l.epoch,
		size: list[len(list)-1].size.Load(), bytes: sizeOf(list), oldest: -1, firstUnstable: l.firstUnstable.Load(),
	}
	if ts := list[0].maxTS.Load(); ts != unknownTimestamp {
		m.oldest = ts
	}
	for _, s := range list {
		m.bases = append(m.bases, s.base)
	}
	return m
}

// matches reports whether the log was fully synced at the checkpoint and still has the
// same segments, active segment size and start offset.
func (m *checkpointEntry) matches(r *recovery) bool {
	if m == nil || !m.fullySynced() || len(m.bases) != len(r.bases) || len(r.bases) == 0 {
		return false
	}
	for i := range m.bases {
		if m.bases[i] != r.bases[i] {
			return false
		}
	}
	if start, err := readStart(r.fs, r.dir); err != nil || start > m.start {
		return false
	}
	size, err := r.fs.Stat(path.Join(r.dir, baseName(r.bases[len(r.bases)-1])+logSuffix))
	return err == nil && size == m.size
}
