package main

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"net"
	"strconv"
	"sync/atomic"

	"kaasd/internal/kafka"

	"golang.org/x/sync/errgroup"
)

const (
	maxFrame         = 100 << 20 // kaasd's socket.request.max.bytes
	maxSASLFrame     = 512 << 10 // kaasd's sasl.server.max.receive.size
	fetchBytes       = 1 << 20   // size of the response to a fetch
	longPollBytes    = 1 << 10   // fetch requests this large are long polls and get no response
	serverHelloBytes = 4 << 10   // size of the response to a ClientHello
)

// sink is the entry point of the baseline server. args[0] is the connection limit, or 0
// for none. It prints the addresses that stand in for the PLAINTEXT, SASL and TLS
// listeners, then serves until in is closed.
func sink(args []string, in io.Reader, out io.Writer) error {
	limit, err := strconv.Atoi(args[0])
	if err != nil {
		return err
	}
	if limit == 0 {
		limit = math.MaxInt
	}
	var held atomic.Int64
	var all errgroup.Group
	var open []net.Listener
	for _, serve := range []func(net.Conn){
		func(nc net.Conn) { serveFrames(nc, maxFrame) },
		func(nc net.Conn) { serveFrames(nc, maxSASLFrame) },
		serveHandshake,
	} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return err
		}
		open = append(open, l)
		fmt.Fprintln(out, l.Addr())
		all.Go(func() error { return acceptAll(l, serve, &held, int64(limit)) })
	}
	io.Copy(io.Discard, in)
	for _, l := range open {
		l.Close()
	}
	return all.Wait()
}

func acceptAll(l net.Listener, serve func(net.Conn), held *atomic.Int64, limit int64) error {
	for {
		nc, err := l.Accept()
		if err != nil {
			return nil // closed
		}
		if held.Add(1) > limit {
			held.Add(-1)
			nc.Close()
			continue
		}
		go func() {
			defer held.Add(-1)
			defer nc.Close()
			serve(nc)
		}()
	}
}

// serveFrames discards each frame and sends a dummy response. It disconnects on an
// oversized frame.
func serveFrames(nc net.Conn, maxSize int32) {
	r := bufio.NewReaderSize(nc, 512)
	var head [4 + 8]byte // size, key, version, correlation
	for {
		if _, err := io.ReadFull(r, head[:4]); err != nil {
			return
		}
		size := int32(binary.BigEndian.Uint32(head[:]))
		if size < 8 || size > maxSize {
			return
		}
		if _, err := io.ReadFull(r, head[4:]); err != nil {
			return
		}
		if _, err := io.CopyN(io.Discard, r, int64(size-8)); err != nil {
			return
		}
		responseSize := 4
		if kafka.APIKey(binary.BigEndian.Uint16(head[4:])) == kafka.KeyFetch {
			if size >= longPollBytes {
				continue
			}
			responseSize = fetchBytes
		}
		if _, err := nc.Write(append(binary.BigEndian.AppendUint32(nil, uint32(responseSize)),
			append(head[8:12:12], make([]byte, responseSize-4)...)...)); err != nil {
			return
		}
	}
}

// serveHandshake imitates one TLS round trip and discards further input.
func serveHandshake(nc net.Conn) {
	one := make([]byte, 512)
	if _, err := nc.Read(one); err != nil {
		return
	}
	if _, err := nc.Write(make([]byte, serverHelloBytes)); err != nil {
		return
	}
	io.CopyBuffer(struct{ io.Writer }{io.Discard}, struct{ io.Reader }{nc}, one)
}
