package main

import (
	"fmt"
	"time"
)

// attack is one overload scenario.
type attack struct {
	name        string
	description string
	defense     string   // the kaasd limit that contains the attack
	settings    []string // additional kaasd flags
	maxConns    int      // sink connection limit, matching kaasd's; 0 means unlimited
	tls         bool     // requires a TLS listener
	prepare     func(*target) error
	start       func(*attackRun) // starts the attackers
	trickle     *trickle         // if set, a large request replaces the steady client
}

// attacks returns all scenarios in report order. The first one measures the memory cost
// of a connection.
func attacks() []attack {
	return []attack{
		{name: "silence", description: "idle connections", defense: "authentication timeout, connections.max.idle.ms, max.connections", start: silence},
		{name: "drip", description: "frames sent at one byte per second", defense: "authentication timeout, connections.max.idle.ms", start: drip},
		{name: "connects", description: "connect and close in a tight loop", defense: "none: each costs one accept", start: connects},
		{name: "limits", description: "connect in a tight loop and keep accepted connections open", defense: "max.connections, max.connections.per.ip",
			settings: []string{"--max-connections", "300", "--max-connections-per-ip", "20"}, maxConns: 300, start: reconnects},
		{name: "ip-quota", description: "connect in a tight loop against a quota of 1 connection/s per IP", defense: "connection_creation_rate",
			settings: []string{"--quota-model", "kafka"}, prepare: limitIPs, start: reconnects},
		{name: "tls-silence", description: "idle connections to a TLS listener",
			defense: "512 concurrent handshakes; timeout under contention of 3 s, or 250 ms for addresses with many handshakes", tls: true, start: tlsSilence},
		{name: "tls-hellos", description: "ClientHello messages in a tight loop", defense: "CPU limit for handshakes", tls: true, start: hellos},
		{name: "tls-messages", description: "64 KiB ClientHello without its last byte",
			defense: "20 KiB per handshake, 512 concurrent handshakes", tls: true, start: tlsMessages},
		{name: "log-ins", description: "failed SCRAM logins for known and unknown users", defense: "failed authentication delay", start: failedLogins},
		{name: "bombs-before", description: "huge frame sizes, array counts, tag counts and tokens before authentication",
			defense: "sasl.server.max.receive.size, count validation", start: preAuthBombs},
		{name: "bombs", description: "huge sizes and counts after authentication; 7 and 32 MiB frames with maximal decoded size",
			defense: "socket.request.max.bytes, queued.max.request.bytes, the decoder's budget", start: bombs},
		{name: "metadata", description: "Metadata requests for 200,000 unknown topics", defense: "queued.max.request.bytes", start: metadata},
		{name: "compression", description: "small batches that decompress to as much as 120 MiB: zstd, gzip, lz4, snappy",
			defense: "streaming decompression with a CPU limit", start: compression},
		{name: "look-ups", description: "timestamp lookups inside a stored 120 MiB compressed batch",
			defense: "streaming decompression with a CPU limit", prepare: storeBomb, start: timestampLookups},
		{name: "waiting", description: "long-polling fetches of 200 empty partitions",
			defense: "memory budget for fetches", prepare: createWideTopic, start: longPolls},
		{name: "commits", description: "offset commits with 4 KiB of metadata, each for a new group", defense: "memory budget for offsets", start: commits},
		{name: "slow-readers", description: "50 MiB fetches whose responses are never read",
			defense: "16 KiB buffered per response under load; connections.write.timeout.ms", prepare: storeBacklog, start: slowReaders},
		{name: "stalled", description: "256 KiB and 100 MiB frames that stall after 1 KiB",
			defense: "memory reserved in advance only while half is free; 30 s without a byte, or less under contention", start: stalled},
		{name: "slow-writers", description: "frames of 100 MiB at 32 KiB/s",
			defense: "queued.max.request.bytes; minimum of 160 KiB per 3 s while a lighter owner waits", start: slowWriters},
		{name: "trickling-owners", description: "1 MB beside 200 trickling addresses", defense: "displacement after 20 s",
			start: trickleRequests, trickle: &trickle{bound: 130 * time.Second}},
	}
}

func names() []string {
	var all []string
	for _, a := range attacks() {
		all = append(all, a.name)
	}
	return all
}

// warmup is how long the steady client runs before an attack starts.
const warmup = time.Second

// measurement is the result of one attack on one target.
type measurement struct {
	counts
	latencies  latencies
	rssGrowth  int64 // peak RSS increase in bytes
	rejections map[string]float64
}

// measure runs an attack while the steady client records its latency.
func measure(o options, a attack, t *target) (f measurement, err error) {
	if err := waitForConntrack(); err != nil {
		return f, err
	}
	c, err := startClient(t)
	if err != nil {
		return f, err
	}
	defer c.stdin.Close()
	if a.prepare != nil && t.http != "" {
		if err := a.prepare(t); err != nil {
			return f, err
		}
	}
	time.Sleep(warmup)
	before, _, err := t.resident()
	if err != nil {
		return f, err
	}
	if err := c.begin(); err != nil {
		return f, err
	}
	if f.counts, err = t.spawnAttacker(o, a); err != nil {
		return f, err
	}
	if f.latencies, err = c.end(); err != nil {
		return f, err
	}
	_, peak, err := t.resident()
	if err != nil {
		return f, err
	}
	f.rssGrowth = peak - before
	f.rejections, err = t.rejections()
	if err == nil && f.latencies.Rejected > 0 {
		err = fmt.Errorf("%d requests of the steady client were rejected", f.latencies.Rejected)
	}
	return f, err
}
