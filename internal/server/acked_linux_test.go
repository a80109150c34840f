package server

import (
	"context"
	"io"
	"testing"

	"golang.org/x/sys/unix"
)

// fillSocket fills the kernel's send buffer.
func (c *conn) fillSocket() {
	_ = c.raw.Control(func(fd uintptr) {
		for {
			if _, err := unix.Write(int(fd), make([]byte, 1<<20)); err != nil {
				return
			}
		}
	})
}

func TestFillingSendBufferIsNotProgress(t *testing.T) {
	var served *conn
	info := make(chan bool)
	h := &handler{}
	r := start(t, testOptions(), h)
	h.serve = func(context.Context, *Request) (Response, error) {
		served = r.connections()[0]
		info <- true
		<-info
		return Response{Alone: true}, nil
	}
	c := r.dial()
	c.send(framed(nil))
	<-info
	served.fillSocket()
	eventually(t, "the peer acknowledges data", func() bool { return served.acknowledged() > 0 })
	if served.peerProgressed(true) {
		t.Error("the first check reported progress")
	}
	eventually(t, "progress stops", func() bool {
		served.fillSocket()
		return !served.peerProgressed(true)
	})
	go io.Copy(io.Discard, c)
	eventually(t, "progress resumes", func() bool { return served.peerProgressed(false) })
	info <- true
}
