package segment

import (
	"math"

	"go.uber.org/zap"

	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// Peek calls read with one of Options.StrictTopics, and changes nothing in the directory. Such a log does not
// use the WAL, so its own files are complete even after a crash. Peek fails if the log needs a repair. It
// ignores the directory's lock, so it may also fail while a broker writes. It does nothing in a new directory.
func Peek(fsys vfs.FS, dir string, p storage.Partition, c storage.Config, read func(storage.Log) error) error {
	raw, err := readPropertiesFile(fsys, dir)
	if err != nil || raw == nil {
		return err
	}
	properties, err := decodeProperties(raw)
	if err != nil {
		return err
	}
	o := DefaultOptions()
	o.FS, o.Dir, o.ProducerBytes = vfs.ReadOnly(fsys), dir, math.MaxInt64
	s := newStore(o, zap.NewNop())
	s.props.Store(&properties)
	s.epoch, s.validatedEpoch, s.metrics = properties.epoch, properties.validatedEpoch, newMetrics(nil)
	c.Flush = storage.FlushOS // otherwise the load would write the indexes
	l, err := s.Open(p.TopicPartition, p.ID, c)
	if err != nil {
		return err
	}
	defer l.(*Log).closeStopped()
	return read(l)
}
