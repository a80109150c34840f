package segment

import (
	"errors"
	"path"
	"slices"
	"syscall"

	"kaasd/internal/kafka"
	"kaasd/internal/storage/vfs"
)

// ForeignEntries returns the entries of a data directory that are named like a partition, but belong to no topic, such
// as the copy orders-0.bak-20270105. The broker ignores them, so verifications and backups do too.
//
// It decides without the metadata log, which may be what is damaged. An entry that it cannot read is not foreign, so
// that its caller reports the error.
func ForeignEntries(fsys vfs.FS, dir string) (foreign []string) {
	names, _ := fsys.ReadDir(dir)
	raw, _ := vfs.ReadFile(fsys, path.Join(dir, checkpointFile), checkpointLimit)
	entries, _ := decodeCheckpoint(raw)
	isListed, topicOf := map[kafka.TopicPartition]bool{}, map[kafka.TopicID]string{}
	for _, m := range entries {
		isListed[m.tp] = m.tp.Partition < firstDate
		if isListed[m.tp] && !m.id.IsZero() {
			topicOf[m.id] = m.tp.Topic
		}
	}
	for _, name := range names {
		tp, ok := parsePartitionDir(name)
		if !ok || isListed[tp] {
			continue
		}
		files, err := fsys.ReadDir(path.Join(dir, name))
		id, _ := readMetadata(fsys, path.Join(dir, name))
		isCopy := tp.Partition >= firstDate || topicOf[id] != "" && topicOf[id] != tp.Topic
		isOther := len(files) > 0 && !slices.ContainsFunc(files, logFileName.MatchString)
		if isCopy || isOther || errors.Is(err, syscall.ENOTDIR) {
			foreign = append(foreign, name)
		}
	}
	return foreign
}
