package main

import (
	"bufio"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
)

func TestPercentile(t *testing.T) {
	var w latencies
	for i := range 1000 {
		w.All = append(w.All, time.Duration(1000-i)*time.Millisecond)
	}
	for p, want := range map[float64]time.Duration{50: 501 * time.Millisecond, 99: 991 * time.Millisecond, 100: time.Second} {
		if got := w.percentile(p); got != want {
			t.Errorf("p%v: got %v, want %v", p, got, want)
		}
	}
	if got := (latencies{}).percentile(99); got != requestTimeout {
		t.Errorf("no samples: got %v, want the request timeout", got)
	}
}

// The sink responds to each frame, with 1 MiB for a fetch, and enforces its connection
// limit.
func TestSink(t *testing.T) {
	stop, stdin := io.Pipe()
	stdout, stdoutWriter := io.Pipe()
	ended := make(chan error, 1)
	go func() { ended <- sink([]string{"2"}, stop, stdoutWriter) }()
	lines := make([]byte, 0, 100)
	for strings.Count(string(lines), "\n") < 3 {
		n, err := stdout.Read(lines[len(lines):cap(lines)])
		if err != nil {
			t.Fatal(err)
		}
		lines = lines[:len(lines)+n]
	}
	address, _, _ := strings.Cut(string(lines), "\n")
	s, err := connect(address)
	if err != nil {
		t.Fatal(err)
	}
	for key, want := range map[kafka.APIKey]int{kafka.KeyProduce: 4, kafka.KeyFetch: fetchBytes} {
		payload, err := s.roundTrip(frameOf(requestHeader(key, 9), make([]byte, 1000)))
		if err != nil || len(payload) != want || payload[3] != 1 {
			t.Errorf("%v: got a response of %d bytes, error %v", key, len(payload), err)
		}
	}
	second, err := connect(address)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := second.roundTrip(frameOf(requestHeader(kafka.KeyProduce, 9))); err != nil {
		t.Error(err)
	}
	third, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	if n, err := third.Read(make([]byte, 1)); n > 0 || err == nil {
		t.Errorf("the third connection: %d bytes, %v", n, err)
	}
	for _, nc := range []net.Conn{s.nc, second.nc, third} {
		nc.Close()
	}
	stdin.Close()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

func TestReportChecksLimits(t *testing.T) {
	at := func(wait time.Duration, rssGrowth, held int64) measurement {
		return measurement{Held: held, latencies: latencies{All: []time.Duration{wait}}, rssGrowth: rssGrowth}
	}
	r := report{maxLatency: 100 * ms, memory: 200 << 20}
	r.add(outcome{name: "silence", sink: at(ms, 0, 10_000), broker: at(2*ms, 80_000_000, 10_000)})
	if r.perConnection != 8000 || len(r.errs) != 0 {
		t.Errorf("got %d bytes per connection and errors %v, want 8000 and none", r.perConnection, r.errs)
	}
	r.add(outcome{name: "held", sink: at(ms, 0, 10_000), broker: at(100*ms, 250<<20, 10_000)})
	if len(r.errs) != 0 {
		t.Errorf("within the limits: got errors %v", r.errs)
	}
	r.add(outcome{name: "slow", sink: at(100*ms, 0, 0), broker: at(101*ms, 0, 0)})
	r.add(outcome{name: "large", sink: at(ms, 0, 0), broker: at(ms, 201<<20, 0)})
	if len(r.errs) != 2 || r.err() == nil {
		t.Errorf("got %v, want two errors", r.errs)
	}
}

const ms = time.Millisecond

func TestStallUntilTheEndCountsForEachOverdueRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := net.Pipe()
		defer ours.Close()
		signals := make(chan bool, 1)
		signals <- true
		go func() {
			for i := 0; ; i++ {
				if _, err := readFrame(theirs); err != nil {
					return
				}
				if i == 400 {
					time.Sleep(4 * time.Second)
					close(signals)
				}
				_, _ = theirs.Write(frameOf(make([]byte, 4))) // the client reports a failure
			}
		}()
		w, err := session{nc: ours, reader: bufio.NewReader(ours), timeout: requestTimeout}.produceAll(frameOf(make([]byte, 8)), signals)
		if got := w.percentile(99); err != nil || got < 3*time.Second {
			t.Errorf("got a p99 of %v and error %v, want almost 4 s", got, err)
		}
	})
}

func TestAttacksAreWellFormed(t *testing.T) {
	hello := must(clientHello())
	if len(hello) < 100 || hello[0] != 0x16 {
		t.Errorf("ClientHello starts with %x, want a TLS handshake record", hello[:min(len(hello), 5)])
	}
	for c, size := range map[record.Codec]int{record.Zstd: decompressedSize, record.Snappy: 12 << 20} {
		if got := len(compressed(c, size, farFuture)); got > 1<<20 {
			t.Errorf("%s: %d bytes", c, got)
		}
	}
	for _, a := range attacks() {
		if a.start == nil || a.description == "" || a.defense == "" {
			t.Errorf("attack %s has unset fields", a.name)
		}
	}
}

func TestParse(t *testing.T) {
	o, err := parse([]string{"--only", "silence,bombs", "--connections", "5"})
	if err != nil || len(o.only) != 2 || o.connections != 5 {
		t.Errorf("got %+v, %v", o, err)
	}
	if _, err := parse([]string{"--only", "unknown"}); err == nil {
		t.Error("parse accepted an unknown attack")
	}
}
