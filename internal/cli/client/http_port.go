package client

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/cli/exit"
)

// This file recognizes an HTTP port that was given as a bootstrap server.

const (
	httpStart = "HTTP/"
	// httpProbe is an ApiVersions request with an empty line as its correlation ID. A broker logs no
	// error for it, and an HTTP server rejects it at once.
	httpProbe        = "\x00\x00\x00\x0a" + "\x00\x12\x00\x00" + "\r\n\r\n" + "\xff\xff"
	httpProbeTimeout = 2 * time.Second
)

func errSpeaksHTTP(address string) error {
	return exit.Errorf(exit.Unreachable,
		"cannot reach %s: that port speaks HTTP (use the address of a Kafka listener, such as localhost:9092)", address)
}

func isHTTPResponse(err error) bool {
	if e, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		return string(e.RecordHeader[:]) == httpStart
	}
	return strings.Contains(err.Error(), "the beginning of an HTTP response") // kgo has no type for it
}

// findHTTP returns a bootstrap server that speaks HTTP, or "".
func (c *Cluster) findHTTP(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, httpProbeTimeout)
	defer cancel()
	for address := range strings.SplitSeq(c.Address, ",") {
		if c.speaksHTTP(ctx, address) {
			return address
		}
	}
	return ""
}

func (c *Cluster) speaksHTTP(ctx context.Context, address string) bool {
	dial, ok := c.OptValue(kgo.Dialer).(func(context.Context, string, string) (net.Conn, error))
	if !ok {
		return false
	}
	conn, err := dial(ctx, "tcp", address)
	if err != nil {
		return false
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if _, err := io.WriteString(conn, httpProbe); err != nil {
		return false
	}
	start := make([]byte, len(httpStart))
	_, err = io.ReadFull(conn, start)
	return err == nil && string(start) == httpStart
}
