//go:build e2e

package compare

import (
	"hash/crc32"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
)

const (
	ceilingStreams = 4
	ceilingBlock   = 256 * kib
)

// measureCeilings returns, as table rows, how fast the machine moves data between
// loopback sockets and the page cache without a protocol.
func measureCeilings(b *testing.B) [][]string {
	var stored, copied, sent []sample
	for range *rounds {
		touchPageCache(b)
		var files []*os.File
		for range ceilingStreams {
			f, err := os.Create(filepath.Join(b.TempDir(), "data"))
			check(b, err)
			check(b, os.Remove(f.Name()))
			files = append(files, f)
		}
		stored = append(stored, stream(b, files, sendBlock, storeBlock))
		copied = append(copied, stream(b, files, copyFileBlock, receiveBlock))
		sent = append(sent, stream(b, files, sendFileBlock, receiveBlock))
		for _, f := range files {
			check(b, f.Close())
		}
	}
	return [][]string{
		{"socket to file, with CRC-32C", number(median(stored, sample.throughput)), "-"},
		{"file to socket, with read and write", number(median(copied, sample.throughput)), number(median(copied, sample.cpuPerGB))},
		{"file to socket, with sendfile", number(median(sent, sample.throughput)), number(median(sent, sample.cpuPerGB))},
	}
}

// blockStep handles one block at one end of a stream.
type blockStep func(c net.Conn, f *os.File, block []byte) error

func sendBlock(c net.Conn, _ *os.File, block []byte) error {
	_, err := c.Write(block)
	return err
}

func copyFileBlock(c net.Conn, f *os.File, block []byte) error {
	if _, err := io.ReadFull(f, block); err != nil {
		return err
	}
	return sendBlock(c, f, block)
}

func sendFileBlock(c net.Conn, f *os.File, _ []byte) error {
	_, err := io.CopyN(c, f, ceilingBlock)
	return err
}

func receiveBlock(c net.Conn, _ *os.File, block []byte) error {
	_, err := io.ReadFull(c, block)
	return err
}

func storeBlock(c net.Conn, f *os.File, block []byte) error {
	if err := receiveBlock(c, f, block); err != nil {
		return err
	}
	crc32.Checksum(block, castagnoli)
	_, err := f.Write(block)
	return err
}

// stream transfers -max-mb over one connection per file.
func stream(b *testing.B, files []*os.File, send, receive blockStep) sample {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(b, err)
	defer listener.Close()
	blocks := *maxMB * 1e6 / ceilingStreams / ceilingBlock
	repeat := func(step blockStep, c net.Conn, f *os.File) (err error) {
		defer c.Close()
		block := make([]byte, ceilingBlock)
		for n := int64(0); n < blocks && err == nil; n++ {
			err = step(c, f, block)
		}
		return err
	}
	var g errgroup.Group
	var cpu atomic.Int64
	start := time.Now()
	for _, f := range files {
		_, err := f.Seek(0, io.SeekStart)
		check(b, err)
		sender, err := net.Dial("tcp", listener.Addr().String())
		check(b, err)
		receiver, err := listener.Accept()
		check(b, err)
		g.Go(func() error {
			used, err := threadCPU(func() error { return repeat(send, sender, f) })
			cpu.Add(int64(used))
			return err
		})
		g.Go(func() error { return repeat(receive, receiver, f) })
	}
	check(b, g.Wait())
	return sample{bytes: blocks * ceilingStreams * ceilingBlock, elapsed: time.Since(start), cpu: time.Duration(cpu.Load())}
}

// threadCPU runs work on a thread of its own and returns that thread's CPU time.
func threadCPU(work func() error) (time.Duration, error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var before, after unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &before); err != nil {
		return 0, err
	}
	if err := work(); err != nil {
		return 0, err
	}
	err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &after)
	return time.Duration(after.Nano() - before.Nano()), err
}
