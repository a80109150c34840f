package server

import (
	"go.uber.org/zap"
	"golang.org/x/sys/unix"
)

// applyDescriptorLimit raises the soft RLIMIT_NOFILE to the hard limit and caps
// connections so that accept does not fail with EMFILE. A quarter of the descriptors
// remain for log files and the close queue.
func (s *Server) applyDescriptorLimit() {
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
		s.log.Warn("cannot read the file descriptor limit", zap.Error(err))
		return
	}
	if limit.Cur < limit.Max {
		raised := unix.Rlimit{Cur: limit.Max, Max: limit.Max}
		if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &raised); err == nil {
			limit = raised
		}
	}
	s.closeQueue.capacity = closeQueueCapacity(limit.Cur)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.connLimit.descriptors = limit.Cur
	s.resetConnectionLimit()
}

const minCloseQueue = 16

// closeQueueCapacity allots the close queue a quarter of the descriptors that
// connections cannot use.
func closeQueueCapacity(descriptors uint64) int {
	return int(max(min(descriptors/16, maxCloseQueue), minCloseQueue))
}

func connectionsForDescriptors(descriptors uint64) int {
	const maximum = 1 << 30
	n := int(min(descriptors, maximum))
	return max(n-n/4-32, 8)
}
