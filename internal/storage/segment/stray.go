package segment

import (
	"fmt"
	"path"
	"slices"

	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"

	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

// straySuffix ends the name of a log that has been set aside, as in Kafka.
const straySuffix = "-stray"

// firstDate is far above the index of any partition, and below a date, as in the copy orders-20270105.
const firstDate = 200_000

// Topic is a topic or an internal log that the metadata knows.
type Topic struct {
	Name       string
	ID         kafka.TopicID
	Partitions int32
	Deleted    bool
	Config     *storage.Config // may be nil; recovery reads only its retention
}

func (t Topic) has(tp kafka.TopicPartition) bool {
	return t.Name == tp.Topic && tp.Partition < t.Partitions
}

// catalog indexes the result of Options.Topics. A nil catalog takes every log for that of a topic.
type catalog struct {
	byName map[string]Topic // without the deleted ones
	byID   map[kafka.TopicID]Topic
}

func (s *Store) readCatalog() (*catalog, error) {
	if s.o.Topics == nil {
		return nil, nil
	}
	topics, err := s.o.Topics(s)
	c := &catalog{byName: map[string]Topic{}, byID: map[kafka.TopicID]Topic{}}
	for _, t := range topics {
		c.byID[t.ID] = t
		if !t.Deleted {
			c.byName[t.Name] = t
		}
	}
	return c, err
}

// serves reports whether a log belongs to a topic. One without an ID belongs to the topic of its name.
func (c *catalog) serves(tp kafka.TopicPartition, id kafka.TopicID) bool {
	if c == nil {
		return true
	}
	t := c.byName[tp.Topic]
	return t.has(tp) && (id == t.ID || id.IsZero())
}

// setRetention gives a log that is not configured yet the retention of its topic; see dropExpiredGap.
func (c *catalog) setRetention(l *Log) {
	if c == nil || c.byName[l.tp.Topic].Config == nil {
		return
	}
	topic, cfg := c.byName[l.tp.Topic].Config, unconfigured
	cfg.RetentionAge, cfg.RetentionBytes = topic.RetentionAge, topic.RetentionBytes
	l.cfg.Store(&cfg)
}

// foundDir is an entry of the data directory that is named like a partition.
type foundDir struct {
	tp  kafka.TopicPartition
	id  kafka.TopicID // zero if it is unknown
	err error         // of reading the ID
}

// sortOutDirs returns the partitions whose directories belong to a topic, and deals with the other
// entries that are named like a partition. Nothing has changed them so far.
func (s *Store) sortOutDirs(c *catalog) (served map[kafka.TopicPartition]bool, err error) {
	dirs, err := s.findDirs()
	if err != nil {
		return nil, err
	}
	served = map[kafka.TopicPartition]bool{}
	for _, d := range dirs {
		if c.serves(d.tp, d.id) {
			served[d.tp] = true
		} else {
			s.sortOut(d, c)
		}
	}
	for _, l := range s.all() {
		if !c.serves(l.tp, l.id) && l.copies == nil {
			s.removeLog(l)
		}
	}
	return served, nil
}

func (s *Store) findDirs() ([]foundDir, error) {
	names, err := s.o.FS.ReadDir(s.o.Dir)
	if err != nil {
		return nil, fmt.Errorf("list data directory %s: %w", s.o.Dir, err)
	}
	var dirs []foundDir
	for _, name := range names {
		if tp, ok := parsePartitionDir(name); ok {
			dirs = append(dirs, foundDir{tp: tp})
		}
	}
	var g errgroup.Group
	g.SetLimit(recoverThreads)
	for i := range dirs {
		g.Go(func() error {
			dirs[i].id, dirs[i].err = s.findID(dirs[i].tp)
			return nil
		})
	}
	return dirs, g.Wait()
}

// findID returns the topic ID that a recovery would give a partition's directory; see claimCopies.
func (s *Store) findID(tp kafka.TopicPartition) (kafka.TopicID, error) {
	l := s.logs[tp]
	if l != nil && s.clean {
		return l.id, nil
	}
	id, err := readMetadata(s.o.FS, path.Join(s.o.Dir, tp.String()))
	copies := s.copiesOf(tp)
	switch {
	case err != nil || !id.IsZero():
		return id, err
	case copies != nil && copies.List[0].Base == 0:
		return copies.ID, nil
	case l != nil:
		return l.id, nil
	}
	return id, nil
}

// sortOut deals with a directory that no topic uses. Only the recorded deletion of its topic proves that
// it is obsolete. Any other keeps its files.
func (s *Store) sortOut(d foundDir, c *catalog) {
	dir := path.Join(s.o.Dir, d.tp.String())
	log := s.log.With(zap.String("dir", dir))
	topic, known := c.byID[d.id]
	names, readErr := s.o.FS.ReadDir(dir) // it may be a file
	isLog := !d.id.IsZero() || slices.ContainsFunc(names, isSegmentFile)
	isCopy := known && (topic.Name != d.tp.Topic || d.tp.Partition >= firstDate)
	putBack := s.clean && s.logs[d.tp] == nil
	nameNeeded := c.byName[d.tp.Topic].has(d.tp)
	switch {
	case topic.Deleted && topic.has(d.tp) && !putBack:
		log.Info("removing the log of a deleted topic")
		if err := s.discardDir(d.tp); err != nil {
			log.Warn("cannot remove the log of a deleted topic", zap.Error(err))
		}
	case nameNeeded || isLog && !isCopy:
		// A log without an ID has never been synced, so nothing in it was acknowledged as durable.
		lost := !d.id.IsZero() && !isCopy && !topic.Deleted
		s.setAside(d, lost, log)
	case len(names) > 0 || readErr != nil:
		log.Warn("ignoring an entry that is named like a partition, but belongs to no topic (move it out of the data directory)",
			zap.Error(d.err))
	}
}

// setAside renames a directory, so that a topic can use its name. lost says that clients may miss its records.
func (s *Store) setAside(d foundDir, lost bool, log *zap.Logger) {
	if lost {
		s.metrics.countGap()
		log.Error("the metadata lacks the topic of this log; unless it is a copy that you have made, its records are lost",
			zap.Stringer("topic_id", d.id))
	}
	if copies := s.copiesOf(d.tp); copies != nil && copies.ID == d.id {
		l := s.newLog(d.tp, d.id)
		s.recoverLogs([]*Log{l})
		if l.copies != nil { // this keeps the WAL for the next startup
			s.logs[d.tp] = l
			return
		}
		l.closeStopped()
	}
	name, err := s.renameDir(d.tp, straySuffix)
	if err != nil {
		log.Error("cannot set aside a log that belongs to no topic", zap.Error(err))
		return
	}
	log.Warn("set aside a log that belongs to no topic; its files are kept until you delete them", zap.String("kept", name))
}
