package server

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"kaasd/test/soak"
)

// helperEnv makes the test binary run as a client process. Its value is "mode count
// address".
const helperEnv = "KAASD_TEST_CLIENTS"

func TestMain(m *testing.M) {
	if order := os.Getenv(helperEnv); order != "" {
		if err := runClients(order); err != nil {
			fmt.Println(err)
			os.Exit(1)
		}
		return
	}
	os.Exit(m.Run())
}

// runClients opens connections, prints "ready" and holds them until stdin closes. In
// mode "muted" they keep requesting mutes; in mode "idle" they are silent.
func runClients(order string) error {
	var what, address string
	var n int
	if _, err := fmt.Sscan(order, &what, &n, &address); err != nil {
		return err
	}
	held := make([]net.Conn, n)
	for i := range held {
		nc, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		if err := requestMute(nc, 0); err != nil { // measure connections that have served a request
			return err
		}
		held[i] = nc
		if what == "muted" {
			go requestMutes(nc, uint32(i))
		}
	}
	fmt.Println("ready")
	io.Copy(io.Discard, os.Stdin)
	runtime.KeepAlive(held)
	return nil
}

// requestMutes requests pseudo-random mutes of 0 to 999 ms until an error.
func requestMutes(nc net.Conn, ms uint32) {
	for requestMute(nc, ms) == nil {
		ms = (ms*37 + 11) % 1000
	}
}

// requestMute sends a mute duration and reads the response.
func requestMute(nc net.Conn, ms uint32) error {
	if _, err := nc.Write(framed(binary.BigEndian.AppendUint32(nil, ms))); err != nil {
		return err
	}
	_, err := readFrame(nc)
	return err
}

// startClients starts the client process and waits until it is connected.
func startClients(t testing.TB, what string, n int, address string) {
	t.Helper()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), fmt.Sprintf("%s=%s %d %s", helperEnv, what, n, address))
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		in.Close()
		cmd.Wait()
	})
	line, _ := bufio.NewReader(out).ReadString('\n')
	if line != "ready\n" {
		t.Fatalf("client process printed %q, want ready", line)
	}
}

// resident returns the process's RSS in bytes after a garbage collection.
func resident(t *testing.T) int {
	t.Helper()
	debug.FreeOSMemory()
	text, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		t.Fatal(err)
	}
	pages, err := strconv.Atoi(strings.Fields(string(text))[1])
	if err != nil {
		t.Fatal(err)
	}
	return pages * os.Getpagesize()
}

// The test opens 10,000 connections, or as many as the descriptor limit allows.
func TestIdleConnectionsUseLittleMemory(t *testing.T) {
	soak.RacedInSoak(t)
	if runtime.GOOS != "linux" {
		t.Skip("the resident memory is read from /proc")
	}
	r := start(t, testOptions(), &handler{serve: echo})
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	n := min(10_000, int(r.connLimit.ceiling.Load())-16, int(min(limit.Cur, 1<<20))-128)
	before := resident(t)
	startClients(t, "idle", n, r.Listeners()[0].Address)
	perConnection := (resident(t) - before) / n
	t.Logf("%d connections, %d bytes resident each", n, perConnection)
	if r.open() != n {
		t.Fatalf("got %d connections open, want %d", r.open(), n)
	}
	if perConnection > 16<<10 && !raceEnabled {
		t.Errorf("got %d bytes resident per connection, want at most 16 KiB", perConnection)
	}
	c := r.dial()
	for range 1000 {
		c.send(framed([]byte("ping")))
		c.receive()
	}
	if err := r.end(); err != nil {
		t.Error(err)
	}
}
