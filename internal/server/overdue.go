package server

import (
	"cmp"
	"errors"
	"slices"
	"time"
)

// A client that times out leaves its request waiting for memory, because its FIN is behind bytes that the broker does
// not read. A fleet whose link is too narrow for its retries leaves such connections faster than they are served, and
// their buffers would fill the container. So beyond Options.SocketMemory, the oldest suspects are closed once they
// are overdue. A client that is still there retries.
//
// Without this rule, the row overloaded-modems of the table of links takes over 400 MiB of its 256. A plain bound on
// the waiting connections will not do: at SocketMemory, the row patient-crowd loses a third of its records, and at
// twice that, overloaded-modems still takes all of its memory.
const (
	overdueWait   = 30 * time.Second // the default timeout of Java and sarama; only librdkafka's is longer
	waitingBuffer = 128 << 10        // the default of net.ipv4.tcp_rmem
)

var errOverdue = errors.New("too many Produce requests wait for memory, and this one has waited 30 s")

// suspect is a waiting Produce request that can hide a FIN, and whose tenant has had a timeout. It never has acks=0.
type suspect struct {
	conn  *conn
	since int64 // Unix ns
}

func (s *Server) closeOverdue(suspects []suspect, now time.Time) {
	excess := len(suspects) - int(s.options.SocketMemory/waitingBuffer)
	if s.options.SocketMemory == 0 || excess <= 0 {
		return
	}
	slices.SortFunc(suspects, func(a, b suspect) int { return cmp.Compare(a.since, b.since) })
	for _, oldest := range suspects[:excess] {
		if now.UnixNano()-oldest.since >= int64(overdueWait) {
			oldest.conn.abort(errOverdue)
		}
	}
}
