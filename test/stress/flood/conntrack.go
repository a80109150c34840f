package main

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

const (
	conntrackCount = "/proc/sys/net/netfilter/nf_conntrack_count"
	conntrackMax   = "/proc/sys/net/netfilter/nf_conntrack_max"
	// conntrackTimeout is slightly longer than nf_conntrack_tcp_timeout_time_wait.
	conntrackTimeout = 150 * time.Second
)

// waitForConntrack waits for most conntrack entries of earlier attacks to expire. A full
// table drops new connections, which would invalidate the measurement.
func waitForConntrack() error {
	var used, limit int
	for until := time.Now().Add(conntrackTimeout); time.Now().Before(until); time.Sleep(time.Second) {
		if limit = readSysctl(conntrackMax); limit == 0 {
			return nil
		}
		if used = readSysctl(conntrackCount); used < limit/4 {
			return nil
		}
	}
	return fmt.Errorf("conntrack table is too full to measure: %d of %d entries in use", used, limit)
}

// readSysctl returns the integer in a file, or 0 if it is unavailable.
func readSysctl(path string) int {
	text, err := os.ReadFile(path)
	if err != nil {
		return 0
	}
	n, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	return n
}
