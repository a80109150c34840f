package slowdisk

import (
	"bytes"
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"kaasd/test/harness"
)

// Hang makes the next flush last until Fast. The disk serves nothing else meanwhile, and a process
// that waits for it cannot be killed.
func (d *Disk) Hang() { d.set(state{Hung: true}) }

// MakeUnreadable fails each read of a file's block with EIO, until the block is written again. It
// removes the file from the page cache.
func (d *Disk) MakeUnreadable(name string, position int64) {
	d.t.Helper()
	d.locate(name, position)
	d.send(command{Fault: faultCommand{Spoil: true}})
	if _, err := d.readDirect(name, position); !errors.Is(err, unix.EIO) {
		d.t.Fatalf("read %s at %d: got %v, want EIO", name, position, err)
	}
	d.DropPages(name)
}

// EnableCache keeps what each write replaces until the next flush, which LoseAtNextFlush needs.
func (d *Disk) EnableCache() { d.send(command{Fault: faultCommand{EnableCache: true}}) }

// LoseAtNextFlush moves a file into the disk's cache, as the kernel's writeback does. The next flush then
// fails, whoever asks for it, and one block has its earlier content again. Later flushes succeed.
//
// It returns false, and nothing fails, if the block is durable already.
func (d *Disk) LoseAtNextFlush(name string, position int64) bool {
	d.t.Helper()
	f, err := os.Open(name)
	harness.Must(d.t, err)
	defer f.Close()
	harness.Must(d.t, unix.SyncFileRange(int(f.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT)) // sends no flush
	d.locate(name, position)
	return d.send(command{Fault: faultCommand{Lose: true}}).Fault.WillFail
}

// FailedFlushes returns how many flushes have failed.
func (d *Disk) FailedFlushes() int { return d.send(command{}).Fault.FailedFlushes }

// DropPages removes the clean pages of a file from the page cache, as memory pressure may.
func (d *Disk) DropPages(name string) {
	f, err := os.Open(name)
	harness.Must(d.t, err)
	defer f.Close()
	harness.Must(d.t, unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED))
}

// locate shows the server where a file's block is, by reading it. FIEMAP would not do, because the
// addresses of btrfs are not those of the disk.
func (d *Disk) locate(name string, position int64) {
	d.t.Helper()
	content, err := d.readDirect(name, position)
	harness.Must(d.t, err)
	d.send(command{Fault: faultCommand{Find: content}})
	harness.Eventually(d.t, func() error { // btrfs reads from the page cache until it has noted the writeback
		_, err := d.readDirect(name, position)
		harness.Must(d.t, err)
		if !d.send(command{}).Fault.Found {
			return fmt.Errorf("%s has no block on the disk at %d", name, position)
		}
		return nil
	})
}

// readDirect reads the whole block around a position from the disk.
func (d *Disk) readDirect(name string, position int64) ([]byte, error) {
	f, err := os.OpenFile(name, os.O_RDONLY|unix.O_DIRECT, 0)
	harness.Must(d.t, err)
	defer f.Close()
	aligned, err := unix.Mmap(-1, 0, BlockBytes, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	harness.Must(d.t, err)
	defer func() { harness.Must(d.t, unix.Munmap(aligned)) }()
	clear(aligned) // btrfs reads through the page cache into memory that was never touched
	_, err = f.ReadAt(aligned, position/BlockBytes*BlockBytes)
	return bytes.Clone(aligned), err
}

type faultCommand struct {
	EnableCache bool
	Find        []byte // the next read of one block with this content chooses that block
	Spoil       bool   // the chosen block becomes unreadable
	Lose        bool   // the next flush loses the chosen block, if that is in the cache
}

type faultReply struct {
	Found         bool // since the last Find
	WillFail      bool // the next flush
	FailedFlushes int
}

// faults is the server's part. It counts in blocks.
type faults struct {
	faultReply

	wanted     []byte
	chosen     uint64
	lost       uint64 // valid if WillFail
	unreadable map[uint64]bool
	replaced   map[uint64][]byte // the durable content of each block in the cache; nil without a cache
}

func (f *faults) apply(c faultCommand) faultReply {
	switch {
	case c.EnableCache:
		f.replaced = map[uint64][]byte{}
	case c.Find != nil:
		f.wanted = c.Find
		f.Found = false
	case c.Spoil:
		if f.unreadable == nil {
			f.unreadable = map[uint64]bool{}
		}
		f.unreadable[f.chosen] = true
	case c.Lose:
		f.lost = f.chosen
		f.WillFail = f.replaced[f.lost] != nil
	}
	return f.faultReply
}

func (f *faults) read(offset uint64, data []byte) unix.Errno {
	if f.wanted != nil && bytes.Equal(data, f.wanted) {
		f.chosen = offset / BlockBytes
		f.wanted = nil
		f.Found = true
	}
	for block := offset / BlockBytes; block*BlockBytes < offset+uint64(len(data)); block++ {
		if f.unreadable[block] {
			return unix.EIO
		}
	}
	return 0
}

// write precedes a change of the image.
func (f *faults) write(image []byte, offset uint64, size int) {
	for block := offset / BlockBytes; block*BlockBytes < offset+uint64(size); block++ {
		delete(f.unreadable, block)
		if f.replaced != nil && f.replaced[block] == nil {
			f.replaced[block] = bytes.Clone(image[block*BlockBytes:][:BlockBytes])
		}
	}
}

func (f *faults) flush(image []byte) unix.Errno {
	defer clear(f.replaced)
	if !f.WillFail {
		return 0
	}
	copy(image[f.lost*BlockBytes:], f.replaced[f.lost])
	f.WillFail = false
	f.FailedFlushes++
	return unix.EIO
}
