package server

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

func TestReadAheadEndsWithinTheFrame(t *testing.T) {
	const frameBytes = 1<<20 + 7
	stream := make([]byte, 2*frameBytes)
	rand.NewChaCha8([32]byte{}).Read(stream)
	socket, got, socketReads := bytes.NewReader(stream), make([]byte, frameBytes), 0
	var a readAhead
	for have := 0; have < frameBytes; {
		before := socket.Len()
		n, err := a.read(socket, got[have:min(have+16<<10, frameBytes)], frameBytes-have)
		if err != nil {
			t.Fatal(err)
		}
		if have += n; socket.Len() != before {
			socketReads++
		}
	}
	if !bytes.Equal(got, stream[:frameBytes]) {
		t.Error("the frame differs")
	}
	if socketReads != 30 || a.buffer != nil || socket.Len() != frameBytes {
		t.Errorf("got %d socket reads, %d unread bytes, buffer held: %t; want 30, %d, false", socketReads, socket.Len(), a.buffer != nil, frameBytes)
	}
}
