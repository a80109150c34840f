package slowdisk

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const (
	imageBytes = 32 << 30
	BlockBytes = 4096      // the unit in which the disk fails
	maxRequest = 128 << 10 // bytes that one request reads or writes

	// serverVariable turns the test binary into the server. In the test's own process, a garbage
	// collection could wait for a thread that waits for the disk.
	serverVariable = "SLOWDISK_SERVER"
	fuseFD         = 3
)

// Operations and sizes from linux/fuse.h.
const (
	opForget, opInterrupt, opBatchForget = 2, 36, 42
	opGetattr, opSetattr                 = 3, 4
	opOpen, opRead, opWrite, opStatfs    = 14, 15, 16, 17
	opRelease, opFsync, opFlush, opInit  = 18, 20, 25, 26

	inHeaderBytes, writeInBytes, outHeaderBytes = 40, 40, 16
)

const (
	markPrefix = "slowdisk-mark-"
	markDigits = 9
)

// mark returns text whose arrival the server notes. It is doubled, because a request may end within it.
func mark(number int) []byte {
	return bytes.Repeat(fmt.Appendf(nil, "%s%0*d", markPrefix, markDigits, number), 2)
}

// command is a message of the test. The server applies the fields that are set, and sends a reply.
type command struct {
	State *state
	Fault faultCommand
}

type reply struct {
	Arrived map[int]time.Time // by mark
	Fault   faultReply
}

// state is how the disk works until the test sets another.
type state struct {
	BytesPerSecond int           // 0 for no limit
	FlushTime      time.Duration // of each flush of the disk's cache
	Off            bool          // writes succeed, but are not stored
	Hung           bool          // the next flush does not end, and nothing else is served meanwhile
}

type server struct {
	image  []byte
	freeAt time.Time // when the last request ends

	mu      sync.Mutex
	state   state
	changed *sync.Cond // of state
	faults  faults
	arrived map[int]time.Time
}

func init() {
	if os.Getenv(serverVariable) == "" {
		return
	}
	image, err := unix.Mmap(-1, 0, imageBytes, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON|unix.MAP_NORESERVE)
	if err != nil {
		log.Fatalf("allocate the image: %v", err)
	}
	_ = unix.Madvise(image, unix.MADV_NOHUGEPAGE) // it only saves memory
	s := &server{image: image, arrived: map[int]time.Time{}}
	s.changed = sync.NewCond(&s.mu)
	go s.obey()
	log.Fatalf("serve the image: %v", s.serve())
}

// obey applies the test's commands, and ends the process when the test has ended.
func (s *server) obey() {
	commands, replies := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var c command
		if commands.Decode(&c) != nil {
			os.Exit(0)
		}
		s.mu.Lock()
		if c.State != nil {
			s.state = *c.State
			s.changed.Broadcast()
		}
		r := reply{Arrived: s.arrived, Fault: s.faults.apply(c.Fault)}
		_ = replies.Encode(r) // the next read fails too
		s.mu.Unlock()
	}
}

func (s *server) serve() error {
	request := make([]byte, 2*maxRequest)
	for {
		n, err := unix.Read(fuseFD, request)
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if err != nil {
			return err
		}
		op := binary.LittleEndian.Uint32(request[4:])
		if op == opForget || op == opInterrupt || op == opBatchForget {
			continue
		}
		body, errno := s.answer(op, request[inHeaderBytes:n])
		header := words(uint32(outHeaderBytes+len(body)), -uint32(errno))
		requestID := request[8:16]
		_, _ = unix.Writev(fuseFD, [][]byte{header, requestID, body}) // fails if the caller was killed
	}
}

func (s *server) answer(op uint32, in []byte) ([]byte, unix.Errno) {
	switch op {
	case opInit:
		const major, minor, bigWrites = 7, 26, 1 << 5
		return words([]uint32{major, minor, 3: bigWrites, 5: maxRequest, 15: 0}...), 0
	case opGetattr, opSetattr:
		const validSeconds, inode, sizeHigh, mode, links, blockSize, last = 0, 4, 7, 19, 20, 24, 25
		return words([]uint32{
			validSeconds: 3600, inode: 1, sizeHigh: imageBytes >> 32, mode: unix.S_IFREG | 0o600, links: 1,
			blockSize: BlockBytes, last: 0,
		}...), 0
	case opOpen:
		const directIO = 1 // no page cache below the loop device
		return words(0, 0, directIO, 0), 0
	case opStatfs:
		return make([]byte, 80), 0
	case opRelease, opFlush:
		return nil, 0
	case opFsync:
		return nil, s.flush()
	case opRead:
		return s.load(s.reach(in))
	case opWrite:
		offset, blocks := s.reach(in)
		s.store(offset, blocks, in[writeInBytes:])
		return words(uint32(len(blocks)), 0), 0
	}
	return nil, unix.ENOSYS
}

func words(values ...uint32) (b []byte) {
	for _, v := range values {
		b = binary.LittleEndian.AppendUint32(b, v)
	}
	return b
}

// reach takes as long as the disk needs for a read or write, and returns its part of the image.
func (s *server) reach(in []byte) (offset uint64, blocks []byte) {
	offset, size := binary.LittleEndian.Uint64(in[8:]), binary.LittleEndian.Uint32(in[16:])
	s.mu.Lock()
	rate := s.state.BytesPerSecond
	s.mu.Unlock()
	if rate > 0 {
		// A little credit makes up for sleeps that end late.
		if earliest := time.Now().Add(-10 * time.Millisecond); s.freeAt.Before(earliest) {
			s.freeAt = earliest
		}
		s.freeAt = s.freeAt.Add(max(time.Duration(size)*time.Second/time.Duration(rate), time.Second/OperationsPerSecond))
		time.Sleep(time.Until(s.freeAt))
	}
	return offset, s.image[min(offset, imageBytes):min(offset+uint64(size), imageBytes)]
}

// flush takes as long as a flush of the disk's cache. The loop device sends it as an fsync of the image.
func (s *server) flush() unix.Errno {
	s.mu.Lock()
	for s.state.Hung {
		s.changed.Wait()
	}
	errno := s.faults.flush(s.image)
	length := s.state.FlushTime
	s.mu.Unlock()
	if length > 0 {
		time.Sleep(length)
		s.freeAt = time.Now()
	}
	return errno
}

func (s *server) load(offset uint64, blocks []byte) ([]byte, unix.Errno) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if errno := s.faults.read(offset, blocks); errno != 0 {
		return nil, errno
	}
	return blocks, 0
}

func (s *server) store(offset uint64, blocks, data []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.state.Off {
		return
	}
	s.faults.write(s.image, offset, len(blocks))
	for at := 0; at < len(blocks); at += BlockBytes {
		end := min(at+BlockBytes, len(blocks))
		if !bytes.Equal(blocks[at:end], data[at:end]) { // blocks of zeros then take no memory
			copy(blocks[at:end], data[at:end])
		}
	}
	for _, rest := range bytes.Split(data, []byte(markPrefix))[1:] {
		if len(rest) < markDigits {
			continue
		}
		number, err := strconv.Atoi(string(rest[:markDigits]))
		if err == nil && s.arrived[number].IsZero() {
			s.arrived[number] = time.Now()
		}
	}
}
