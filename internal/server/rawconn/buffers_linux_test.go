package rawconn

import (
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func connect(t *testing.T) (client net.Conn, served Conn) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if client, err = net.Dial("tcp", l.Addr().String()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { accepted.Close() })
	served = Of(accepted)
	if !served.LockReceiveBuffer() {
		t.Skip("this kernel lacks SO_BUF_LOCK")
	}
	return client, served
}

// A current kernel has no stall to show, but a clamp that is set by hand differs from the one that the kernel derives.
func TestResizingLeavesTheWindowClampToTheKernel(t *testing.T) {
	_, resized := connect(t)
	_, control := connect(t)
	compare := func(after string) {
		got, _ := resized.option(unix.IPPROTO_TCP, unix.TCP_WINDOW_CLAMP)
		want, _ := control.option(unix.IPPROTO_TCP, unix.TCP_WINDOW_CLAMP)
		if got != want {
			t.Errorf("after %s, the clamp is %d, want %d", after, got, want)
		}
	}
	initial := resized.ReceiveBuffer()
	// The kernel caps this size, and so the clamp.
	const huge = 1<<30 - 1
	resized.GrowReceiveBuffer(huge)
	control.setOption(unix.SOL_SOCKET, unix.SO_BUF_LOCK, 0)
	control.setOption(unix.SOL_SOCKET, unix.SO_RCVLOWAT, huge)
	compare("growing")
	resized.ShrinkReceiveBuffer(initial)
	control.setOption(unix.SOL_SOCKET, unix.SO_RCVBUF, initial/2)
	compare("shrinking")
}

func TestUnreadMemoryIncludesTheKernelsOverhead(t *testing.T) {
	client, served := connect(t)
	if got := served.UnreadMemory(); got != 0 {
		t.Errorf("an empty buffer takes %d bytes", got)
	}
	const size = 10_000
	if _, err := client.Write(make([]byte, size)); err != nil {
		t.Fatal(err)
	}
	for served.Unread() < size {
		time.Sleep(time.Millisecond)
	}
	if got := served.UnreadMemory(); got <= size || got > served.ReceiveBuffer() {
		t.Errorf("%d bytes take %d, want more, within the buffer of %d", size, got, served.ReceiveBuffer())
	}
}
