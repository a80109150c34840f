package wal

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"sync/atomic"

	"kaasd/internal/kafka"
	"kaasd/internal/storage/vfs"
)

// maxFileBytes is far above the size of any file that a Writer makes.
const maxFileBytes = 2 * MaxBytes / maxFiles

// Contents is what earlier runs have left in the WAL. The batches stay in its files until they are read.
type Contents struct {
	// Logs has the copies of the last topic that each partition has belonged to.
	Logs map[kafka.TopicPartition]*Copies
	// Damage describes a loss of acknowledged groups, or is empty.
	Damage string
	// Bytes is the size of the files.
	Bytes int64
	// BadBlocks counts the unreadable blocks. They are treated like those with a wrong checksum.
	BadBlocks int64

	files  []vfs.File
	synced atomic.Bool
}

// Copies are the entries of one log, in the order of their commits.
type Copies struct {
	ID   kafka.TopicID
	List []Copy
}

// Copy is an Entry in a file.
type Copy struct {
	Base, Next    int64
	StartsSegment bool
	Epoch         int32 // of the run that has committed it

	size, pos int32
	file      *vfs.Salvaged
}

// Size returns the length of the batches.
func (c Copy) Size() int { return int(c.size) }

// Read fills batches, which has the length Size.
func (c Copy) Read(batches []byte) error {
	if n, err := c.file.ReadAt(batches, int64(c.pos)); n < len(batches) {
		return fmt.Errorf("read the write-ahead log: %w", err)
	}
	return nil
}

// foundGroup is a valid group in a file.
type foundGroup struct {
	groupHeader
	epoch       int32
	file        *vfs.Salvaged
	name        string
	pos, length int
}

// Read reads the files of the runs from the leader epoch first on. It changes nothing. The caller
// must close the result.
func Read(fsys vfs.FS, dir string, first int32) (_ *Contents, err error) {
	c := &Contents{Logs: map[kafka.TopicPartition]*Copies{}}
	names, err := fsys.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		c.Damage = dir + " is missing"
		return c, nil
	}
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			c.Close()
		}
	}()
	var groups []foundGroup
	released := map[int32]uint64{}
	for _, name := range names {
		epoch, ok := parseFileName(name)
		if !ok || epoch < first {
			continue
		}
		header, found, err := c.scanFile(fsys, path.Join(dir, name), epoch)
		if err != nil {
			return nil, err
		}
		released[epoch] = max(released[epoch], header.released)
		groups = append(groups, found...)
	}
	slices.SortFunc(groups, func(a, b foundGroup) int {
		return cmp.Or(cmp.Compare(a.epoch, b.epoch), cmp.Compare(a.sequence, b.sequence))
	})
	c.findGap(groups, released)
	return c, c.index(groups)
}

// scanFile returns the valid groups of a file. It looks at every block, because some may follow damage.
func (c *Contents) scanFile(fsys vfs.FS, name string, epoch int32) (fileHeader, []foundGroup, error) {
	opened, err := fsys.Open(name)
	if err != nil {
		return fileHeader{}, nil, err
	}
	file := &vfs.Salvaged{File: opened}
	c.files = append(c.files, file)
	data, err := vfs.ReadAll(file, name, maxFileBytes)
	if err != nil {
		return fileHeader{}, nil, err
	}
	c.Bytes += int64(len(data))
	c.BadBlocks += file.BadBlocks()
	header, ok := decodeFileHeader(data)
	if !ok && len(data) > blockSize {
		if header, ok = headerOfFirstGroup(data[blockSize:]); !ok {
			c.Damage = "the first blocks of " + name + " are invalid"
		}
	}
	if !ok {
		return header, nil, nil
	}
	var groups []foundGroup
	for pos := blockSize; pos < len(data); {
		h, length, ok := decodeGroup(data[pos:], header.salt)
		if ok {
			groups = append(groups, foundGroup{h, epoch, file, name, pos, length})
		}
		pos += max(wholeBlocks(length), blockSize)
	}
	return header, groups, nil
}

// findGap notes a missing group that has not been released. groups is sorted.
func (c *Contents) findGap(groups []foundGroup, released map[int32]uint64) {
	type key struct {
		epoch    int32
		sequence uint64
	}
	found := map[key]bool{}
	for _, g := range groups {
		found[key{g.epoch, g.sequence}] = true
		// A file that an offline log keeps is older than those that were released after it.
		needed := g.previous > released[g.epoch] || g.pos > blockSize
		if needed && !found[key{g.epoch, g.previous}] {
			c.Damage = fmt.Sprintf("the group before byte %d of %s is missing or corrupt", g.pos, g.name)
		}
	}
}

// index lists the entries of sorted groups.
func (c *Contents) index(groups []foundGroup) error {
	var data []byte
	for _, g := range groups {
		data = slices.Grow(data[:0], g.length)[:g.length]
		if n, err := g.file.ReadAt(data, int64(g.pos)); n < len(data) {
			return fmt.Errorf("read %s: %w", g.name, err)
		}
		for pos := groupHeaderSize; pos < len(data); {
			e, at, ok := decodeEntry(data[pos:])
			if !ok {
				c.Damage = fmt.Sprintf("the entry at byte %d of %s is invalid", g.pos+pos, g.name)
				break
			}
			copies := c.Logs[e.TopicPartition]
			if copies == nil || copies.ID != e.ID { // the earlier topic has been deleted
				copies = &Copies{ID: e.ID}
				c.Logs[e.TopicPartition] = copies
			}
			copies.List = append(copies.List, Copy{
				Base: e.Base, Next: e.Next, StartsSegment: e.StartsSegment, Epoch: g.epoch,
				size: int32(e.Size), pos: int32(g.pos + pos + at), file: g.file,
			})
			pos += at + e.Size
		}
	}
	return nil
}

// Sync makes the groups durable, because a killed process may not have synced its last one.
func (c *Contents) Sync() error {
	if c.synced.Load() {
		return nil
	}
	for _, f := range c.files {
		if err := f.Sync(); err != nil {
			return err
		}
	}
	c.synced.Store(true)
	return nil
}

// Close closes the files.
func (c *Contents) Close() {
	for _, f := range c.files {
		f.Close()
	}
}

// AnyFile returns the path of a file of the WAL, if it has one.
func AnyFile(fsys vfs.FS, dir string) (string, bool) {
	names, _ := fsys.ReadDir(dir)
	for _, name := range names {
		if _, ok := parseFileName(name); ok {
			return path.Join(dir, name), true
		}
	}
	return "", false
}

// Remove removes the files of the runs before the leader epoch first. Other files stay.
func Remove(fsys vfs.FS, dir string, first int32) error {
	names, err := fsys.ReadDir(dir)
	for _, name := range names {
		if epoch, ok := parseFileName(name); ok && epoch < first {
			err = errors.Join(err, fsys.Remove(path.Join(dir, name)))
		}
	}
	return err
}
