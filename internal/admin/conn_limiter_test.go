package admin

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
)

// fakeConn is a connection with an arbitrary remote address.
type fakeConn struct {
	net.Conn
	address string
	closed  bool
}

func (f *fakeConn) RemoteAddr() net.Addr { return fakeAddr(f.address) }
func (f *fakeConn) Close() error         { f.closed = true; return nil }

type fakeAddr string

func (fakeAddr) Network() string  { return "tcp" }
func (n fakeAddr) String() string { return string(n) }

// chanListener accepts connections from a channel.
type chanListener chan net.Conn

func (q chanListener) Accept() (net.Conn, error) {
	nc, ok := <-q
	if !ok {
		return nil, net.ErrClosed
	}
	return nc, nil
}
func (q chanListener) Close() error   { close(q); return nil }
func (q chanListener) Addr() net.Addr { return fakeAddr("queue") }

func TestEvictionOrder(t *testing.T) {
	for title, c := range map[string]struct {
		open     []string // hosts, oldest first; "!" marks a request in progress
		incoming string
		evicted  int
	}{
		"address with most connections": {[]string{"10.0.0.1", "10.0.0.2", "10.0.0.2"}, "10.0.0.3", 1},
		"longest idle":                  {[]string{"10.0.0.2!", "10.0.0.2", "10.0.0.2"}, "10.0.0.3", 1},
		"the oldest request":            {[]string{"10.0.0.1", "10.0.0.2!", "10.0.0.2!"}, "10.0.0.3", 1},
		"the new connection counts":     {[]string{"10.0.0.1", "10.0.0.2", "10.0.0.3!"}, "10.0.0.3", 2},
		"IPv6 network":                  {[]string{"10.0.0.1", "2001:db8::1", "2001:db8::2"}, "10.0.0.3", 1},
		"oldest on a tie":               {[]string{"10.0.0.1", "10.0.0.2", "10.0.0.3"}, "10.0.0.4", 0},
		"idle before busy":              {[]string{"10.0.0.1!", "10.0.0.1!", "10.0.0.1"}, "10.0.0.1", 2},
		"non-IP peers form one group":   {[]string{"10.0.0.1", "pipe", "@"}, "10.0.0.2", 1},
		"IPv4-mapped address":           {[]string{"10.0.0.1", "::ffff:10.0.0.2", "10.0.0.2"}, "10.0.0.3", 1},
		"IPv4 addresses are separate":   {[]string{"10.0.0.1", "10.0.0.2", "10.0.0.3!"}, "10.0.0.4", 0},
		"an IPv6 /64 is one group":      {[]string{"2001:db8:0:1::1", "2001:db8::1", "2001:db8::ffff:1"}, "2001:db8:0:2::", 1},
	} {
		t.Run(title, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				core, lines := observer.New(zap.WarnLevel)
				q := make(chanListener, 1)
				l := newConnLimiter(q, 3, zap.New(core))
				var all []*fakeConn
				connect := func(host string) net.Conn {
					nc := &fakeConn{address: net.JoinHostPort(host, "4711")}
					all = append(all, nc)
					q <- nc
					in, err := l.Accept()
					if err != nil {
						t.Fatal(err)
					}
					time.Sleep(time.Second)
					return in
				}
				for _, host := range c.open {
					in := connect(strings.TrimSuffix(host, "!"))
					if strings.HasSuffix(host, "!") {
						l.onStateChange(in, http.StateActive)
					}
				}
				connect(c.incoming)
				for i, nc := range all {
					if nc.closed != (i == c.evicted) {
						t.Errorf("connection %d from %s: unexpected closed=%v", i, nc.address, nc.closed)
					}
				}
				if len(l.conns) != 3 || lines.Len() != 1 {
					t.Errorf("%d connections and %d log lines, want 3 and 1", len(l.conns), lines.Len())
				}
			})
		})
	}
}

func TestIdleConnectionsDoNotBlockScrapes(t *testing.T) {
	const limit = 8
	s := New(Options{Listen: "127.0.0.1:0", MaxConnections: limit}, fakeDeps(), zap.NewNop())
	address := running(t, s)
	scraper := &http.Client{Transport: &http.Transport{}}
	defer scraper.CloseIdleConnections()
	for range 3 {
		for range 3 * limit {
			nc, err := net.Dial("tcp", address)
			if err != nil {
				t.Fatal(err)
			}
			defer nc.Close()
			fmt.Fprint(nc, "GET /metrics HTTP/1.1\r\n") // an incomplete request
		}
		resp, err := scraper.Get("http://" + address + "/metrics")
		if err != nil {
			t.Fatal(err)
		}
		io.Copy(io.Discard, resp.Body)
		if resp.Body.Close(); resp.StatusCode != 200 {
			t.Errorf("got %d", resp.StatusCode)
		}
		s.listener.mu.Lock()
		if n := len(s.listener.conns); n > limit {
			t.Errorf("%d connections are open", n)
		}
		s.listener.mu.Unlock()
	}
}

func TestEvictionUsesTimeOfLastRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(Options{}, fakeDeps(), zap.NewNop())
		q := make(chanListener)
		s.listener = newConnLimiter(q, 2, zap.NewNop())
		h := s.httpServer()
		go h.Serve(s.wrappedListener())
		connect := func() net.Conn {
			near, far := net.Pipe()
			q <- far
			synctest.Wait()
			time.Sleep(time.Second)
			return near
		}
		active, silent := connect(), connect()
		go io.WriteString(active, "GET /livez HTTP/1.1\r\nHost: a\r\n\r\n")
		if _, err := http.ReadResponse(bufio.NewReader(active), nil); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		began := time.Now()
		late := connect()
		if _, err := silent.Read(make([]byte, 1)); err != io.EOF || time.Since(began) > time.Second {
			t.Errorf("silent connection: got %v after %v, want EOF within 1s", err, time.Since(began))
		}
		active.Close()
		late.Close()
		h.Close()
	})
}

func TestConnectionTimeouts(t *testing.T) {
	for title, c := range map[string]struct {
		request  string
		reads    bool   // the client reads the response
		response string // expected prefix
		after    time.Duration
	}{
		"sends nothing":              {"", true, "", headerTimeout},
		"incomplete headers":         {"GET /livez HTTP/1.1\r\nHost: a\r\nX: ", true, "", headerTimeout},
		"missing body":               {"POST /-/reload HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\n", true, "HTTP/1.1 403", headerTimeout},
		"no second request":          {"GET /livez HTTP/1.1\r\nHost: a\r\n\r\n", true, "HTTP/1.1 200", idleTimeout},
		"does not read the response": {"GET /livez HTTP/1.1\r\nHost: a\r\n\r\n", false, "", writeTimeout},
		"headers that are too large": {"GET /livez HTTP/1.1\r\nHost: a\r\nX: " + strings.Repeat("x", headerBytes+8192) + "\r\n\r\n", true, "HTTP/1.1 431", time.Second},
	} {
		t.Run(title, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := New(Options{}, fakeDeps(), zap.NewNop())
				q := make(chanListener)
				s.listener = newConnLimiter(q, 2, zap.NewNop())
				h := s.httpServer()
				go h.Serve(s.wrappedListener())
				near, far := net.Pipe()
				q <- far
				began := time.Now()
				go near.Write([]byte(c.request))
				if !c.reads {
					synctest.Wait()
					time.Sleep(writeTimeout + time.Second)
				} else if got, _ := io.ReadAll(bufio.NewReader(near)); !strings.HasPrefix(string(got), c.response) || (c.response == "") != (len(got) == 0) {
					t.Errorf("unexpected response %.40q", got)
				}
				if took := time.Since(began); took > c.after+time.Second {
					t.Errorf("closed after %v, want %v", took, c.after)
				}
				synctest.Wait()
				if n := len(s.listener.conns); n != 0 {
					t.Errorf("%d connections are open", n)
				}
				near.Close()
				h.Close()
			})
		})
	}
}
