package slowdisk

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"kaasd/test/harness"
)

// The limits of a slowed Disk.
const (
	BytesPerSecond      = 60_000_000
	OperationsPerSecond = 3000
)

// CloudBytesPerSecond is the speed of a common cloud volume, such as gp3.
const CloudBytesPerSecond = 125_000_000

var mkfsArguments = map[string]string{
	"ext4":  "-b 4096 -T largefile -E nodiscard,assume_storage_prezeroed=1",
	"xfs":   "-K -s size=4096",
	"btrfs": "-K",
}

// Disk is a mounted volume. It has no limits until Slow is called. Only the test's goroutine may use it.
type Disk struct {
	*harness.Volume

	t        testing.TB
	device   string // its directory under /sys
	commands *json.Encoder
	replies  *json.Decoder
}

// Mount mounts a new "ext4", "xfs" or "btrfs" until the test ends, or skips the test.
func Mount(t testing.TB, kind string) *Disk {
	t.Helper()
	d := &Disk{t: t}
	d.Volume = harness.MountImage(t, harness.Format{Kind: kind, Mkfs: mkfsArguments[kind]}, d.startServer(), imageBytes)
	t.Cleanup(d.Fast) // the unmount writes what is left

	root, err := os.Open(d.Dir)
	harness.Must(t, err)
	defer root.Close()
	d.device, err = harness.BlockDevice(root)
	harness.Must(t, err)
	d.tune("queue/nr_requests", 32)
	d.tune("queue/max_sectors_kb", 256)
	d.tune("queue/read_ahead_kb", 128)
	return d
}

// startServer returns the name of the image.
func (d *Disk) startServer() string {
	t := d.t
	image := filepath.Join(t.TempDir(), "image")
	harness.Must(t, os.WriteFile(image, nil, 0o600))
	fd, err := unix.Open("/dev/fuse", unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		t.Skipf("this machine cannot mount an image: open /dev/fuse: %v", err)
	}
	fuse := os.NewFile(uintptr(fd), "fuse")
	defer fuse.Close()
	if err := unix.Mount("slowdisk", image, "fuse", 0, fmt.Sprintf("fd=%d,rootmode=100000,user_id=0,group_id=0", fd)); err != nil {
		t.Skipf("this machine cannot mount an image: %v", err)
	}
	t.Cleanup(func() { harness.Must(t, unix.Unmount(image, unix.MNT_DETACH)) })

	self, err := os.Executable()
	harness.Must(t, err)
	cmd := exec.Command("nice", "-n", "-5", self) // a real disk does not wait for the CPU
	cmd.Env = []string{serverVariable + "=1"}
	cmd.ExtraFiles = []*os.File{fuse}
	cmd.Stderr = os.Stderr
	commands, err := cmd.StdinPipe()
	harness.Must(t, err)
	replies, err := cmd.StdoutPipe()
	harness.Must(t, err)
	d.commands, d.replies = json.NewEncoder(commands), json.NewDecoder(replies)
	server, err := harness.Start(cmd)
	harness.Must(t, err)
	t.Cleanup(server.Kill)
	return image
}

// tune changes a setting of the loop device until the test ends.
func (d *Disk) tune(name string, value int) {
	path := filepath.Join(d.device, name)
	old, err := os.ReadFile(path)
	harness.Must(d.t, err)
	harness.Must(d.t, os.WriteFile(path, fmt.Append(nil, value), 0))
	d.t.Cleanup(func() { harness.Must(d.t, os.WriteFile(path, old, 0)) })
}

// LimitDirtyPages bounds the bytes that wait in the page cache, as a container's memory limit does.
func (d *Disk) LimitDirtyPages(bytes int) {
	d.tune("bdi/strict_limit", 1)
	d.tune("bdi/max_ratio", 100) // max_bytes is another unit for it, so this restores both
	harness.Must(d.t, os.WriteFile(filepath.Join(d.device, "bdi/max_bytes"), fmt.Append(nil, bytes), 0))
}

// LeaveFree allocates all other space to a file. The server keeps each block that was ever written
// in memory, so a long run must make the file system reuse its blocks.
func (d *Disk) LeaveFree(bytes int64) {
	var stat unix.Statfs_t
	harness.Must(d.t, unix.Statfs(d.Dir, &stat))
	length := int64(stat.Bavail)*int64(stat.Bsize) - bytes
	harness.Run(d.t, harness.Command("fallocate", "--length", fmt.Sprint(length), filepath.Join(d.Dir, "filler")))
}

// Slow applies the limits.
func (d *Disk) Slow() { d.SlowTo(BytesPerSecond) }

// SlowTo is Slow with another speed.
func (d *Disk) SlowTo(bytesPerSecond int) { d.SlowWithFlushes(bytesPerSecond, 0) }

// SlowWithFlushes is SlowTo for a disk that serves nothing else while it flushes its cache.
func (d *Disk) SlowWithFlushes(bytesPerSecond int, flushTime time.Duration) {
	d.set(state{BytesPerSecond: bytesPerSecond, FlushTime: flushTime})
}

// Fast lifts the limits, ends a hang, and restores the power.
func (d *Disk) Fast() { d.set(state{}) }

// CutPower discards all further writes, also those of a sync in progress. Unmount the volume
// before the power returns.
func (d *Disk) CutPower() { d.set(state{Off: true}) }

// arrivals returns when each mark first reached the disk.
func (d *Disk) arrivals() map[int]time.Time { return d.send(command{}).Arrived }

func (d *Disk) set(s state) { d.send(command{State: &s}) }

func (d *Disk) send(c command) (r reply) {
	harness.Must(d.t, d.commands.Encode(c))
	harness.Must(d.t, d.replies.Decode(&r))
	return r
}

// Evict writes everything to the disk, and removes the matching files from the page cache.
func (d *Disk) Evict(pattern string) {
	harness.Run(d.t, harness.Command("sync", "--file-system", d.Dir))
	names, err := filepath.Glob(filepath.Join(d.Dir, pattern))
	harness.Must(d.t, err)
	for _, name := range names {
		d.DropPages(name)
	}
}
