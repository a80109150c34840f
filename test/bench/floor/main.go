//go:build linux

// Command floor is the least that a durable broker can do for the producers of BenchmarkDurable, and so shows what
// a machine allows. It checks each batch's checksum, copies it into one reused file, syncs that, and responds.
// It has no partitions, index, quotas or readers, and trusts its input.
package main

import (
	"bufio"
	"encoding/binary"
	"errors"
	"flag"
	"hash/crc32"
	"io"
	"log"
	"net"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	fileBytes  = 64 << 20
	groupBytes = 4 << 20
	block      = 4096
)

var (
	listen     = flag.String("listen", "127.0.0.1:9092", "address to listen on")
	dir        = flag.String("dir", ".", "directory of the file")
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	be         = binary.BigEndian
	topics     sync.Map // name to number of partitions
)

// journal commits groups of batches. The first waiter writes the group.
type journal struct {
	fd  int
	pos int64

	mu            sync.Mutex
	changed       sync.Cond
	filling, idle []byte
	begun, done   uint64 // groups
	writing       bool
}

func openJournal() *journal {
	must(os.MkdirAll(*dir, 0o755))
	name := filepath.Join(*dir, "journal")
	f, err := os.Create(name)
	must(err)
	for range (fileBytes + 2*groupBytes) / (32 << 10) {
		_, err = f.Write(make([]byte, 32<<10))
		must(err)
	}
	must(errors.Join(f.Sync(), f.Close()))
	j := &journal{}
	j.changed.L = &j.mu
	j.fd, err = syscall.Open(name, syscall.O_WRONLY, 0)
	must(err)
	j.filling, j.idle = make([]byte, 0, 2*groupBytes), make([]byte, 0, 2*groupBytes)
	return j
}

// add returns the number of the group that has p.
func (j *journal) add(p []byte) uint64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	for len(j.filling) >= groupBytes {
		j.step()
	}
	j.filling = append(j.filling, p...)
	return j.begun + 1
}

func (j *journal) wait(group uint64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for j.done < group {
		j.step()
	}
}

// step writes a group, or waits for the one that is being written. The caller holds mu.
func (j *journal) step() {
	if j.writing {
		j.changed.Wait()
		return
	}
	group := j.filling[:(len(j.filling)+block-1)/block*block]
	j.filling, j.idle, j.writing = j.idle[:0], group, true
	j.begun++
	j.mu.Unlock()
	_, err := syscall.Pwrite(j.fd, group, j.pos)
	must(err)
	must(syscall.Fdatasync(j.fd))
	if j.pos += int64(len(group)); j.pos > fileBytes {
		j.pos = 0
	}
	j.mu.Lock()
	j.done, j.writing = j.begun, false
	j.changed.Broadcast()
}

func serve(c net.Conn, j *journal) {
	defer c.Close()
	r := bufio.NewReaderSize(c, 128<<10)
	var frame, out []byte
	var size [4]byte
	var group uint64
	for {
		if _, err := io.ReadFull(r, size[:]); err != nil {
			return
		}
		n := int(be.Uint32(size[:]))
		if n > cap(frame) {
			frame = make([]byte, n)
		}
		frame = frame[:n]
		if _, err := io.ReadFull(r, frame); err != nil {
			return
		}
		start := len(out)
		out = append(append(out, 0, 0, 0, 0), frame[4:8]...)
		body := frame[10+max(int16(be.Uint16(frame[8:])), 0):]
		if key := int16(be.Uint16(frame)); key != 0 {
			out = control(out, key, int16(be.Uint16(frame[2:])), body)
		} else {
			out = produce(out, body)
			group = j.add(body)
		}
		be.PutUint32(out[start:], uint32(len(out)-start-4))
		if r.Buffered() > 0 && len(out) < 16<<10 {
			continue
		}
		j.wait(group)
		if _, err := c.Write(out); err != nil {
			return
		}
		out = out[:0]
	}
}

// produce appends the response to a request of version 8 with one topic and no transactional ID.
func produce(out, body []byte) []byte {
	body = body[8:]
	head := 4 + 2 + int(be.Uint16(body[4:])) + 4
	out = append(out, body[:head]...)
	partitions := be.Uint32(body[head-4:])
	body = body[head:]
	for range partitions {
		batch := body[8:][:be.Uint32(body[4:])]
		if crc32.Checksum(batch[21:], castagnoli) != be.Uint32(batch[17:]) {
			log.Fatal("wrong checksum")
		}
		out = append(append(out, body[:4]...), make([]byte, 2+8+8+8+4)...)
		out = append(out, 0xff, 0xff)
		body = body[8+len(batch):]
	}
	return append(out, 0, 0, 0, 0)
}

// control answers just enough to create a topic.
func control(out []byte, key, version int16, body []byte) []byte {
	request := kmsg.RequestForKey(key)
	request.SetVersion(version)
	response := request.ResponseKind()
	switch r := response.(type) {
	case *kmsg.ApiVersionsResponse:
		r.ApiKeys = []kmsg.ApiVersionsResponseApiKey{
			{ApiKey: 0, MaxVersion: 8}, {ApiKey: 3, MaxVersion: 8}, {ApiKey: 18, MaxVersion: 4}, {ApiKey: 19, MaxVersion: 4},
		}
	case *kmsg.CreateTopicsResponse:
		must(request.ReadFrom(body))
		for _, t := range request.(*kmsg.CreateTopicsRequest).Topics {
			topics.Store(t.Topic, int(t.NumPartitions))
			r.Topics = append(r.Topics, kmsg.CreateTopicsResponseTopic{Topic: t.Topic})
		}
	case *kmsg.MetadataResponse:
		address, err := net.ResolveTCPAddr("tcp", *listen)
		must(err)
		r.Brokers, r.ControllerID = []kmsg.MetadataResponseBroker{{Host: address.IP.String(), Port: int32(address.Port)}}, 0
		for name, partitions := range topics.Range {
			t := kmsg.MetadataResponseTopic{Topic: new(name.(string))}
			for p := range partitions.(int) {
				t.Partitions = append(t.Partitions, kmsg.MetadataResponseTopicPartition{Partition: int32(p)})
			}
			r.Topics = append(r.Topics, t)
		}
	}
	return response.AppendTo(out)
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	flag.Parse()
	j := openJournal()
	l, err := net.Listen("tcp", *listen)
	must(err)
	for {
		c, err := l.Accept()
		must(err)
		go serve(c, j)
	}
}
