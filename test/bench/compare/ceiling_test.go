//go:build e2e

package compare

import (
	"hash/crc32"
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	ceilingStreams = 4
	ceilingBlock   = 256 * kib
)

// measureCeilings returns, as table rows, how fast the machine moves data between
// loopback sockets and the page cache without a protocol.
func measureCeilings(b *testing.B) [][]string {
	var stored, sent []sample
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
		sent = append(sent, stream(b, files, sendFileBlock, receiveBlock))
		for _, f := range files {
			check(b, f.Close())
		}
	}
	return [][]string{
		{"socket to file, with CRC-32C", number(median(stored, sample.throughput))},
		{"file to socket, with sendfile", number(median(sent, sample.throughput))},
	}
}

// blockStep handles one block at one end of a stream.
type blockStep func(c net.Conn, f *os.File, block []byte) error

func sendBlock(c net.Conn, _ *os.File, block []byte) error {
	_, err := c.Write(block)
	return err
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
	start := time.Now()
	for _, f := range files {
		_, err := f.Seek(0, io.SeekStart)
		check(b, err)
		sender, err := net.Dial("tcp", listener.Addr().String())
		check(b, err)
		receiver, err := listener.Accept()
		check(b, err)
		g.Go(func() error { return repeat(send, sender, f) })
		g.Go(func() error { return repeat(receive, receiver, f) })
	}
	check(b, g.Wait())
	return sample{bytes: blocks * ceilingStreams * ceilingBlock, elapsed: time.Since(start)}
}
