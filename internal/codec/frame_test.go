package codec

import "testing"

func TestCompactLeavesALargeBufferInThePool(t *testing.T) {
	f := &Frame{head: append(make([]byte, 0, 64<<10), "response"...), size: 8}
	if got := f.Compact(); string(got.Head()) != "response" || got.Size() != 8 || cap(got.Head()) > 64 {
		t.Errorf("got %q in a buffer of %d bytes, want the response in a small one", got.Head(), cap(got.Head()))
	}
}
