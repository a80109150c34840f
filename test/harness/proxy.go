package harness

import (
	"bytes"
	"context"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"sync"
	"sync/atomic"
	"time"
)

// Link is a set of TCP proxies that fail together, such as those between one broker and
// all members of etcd. The zero value has no proxies.
type Link struct {
	requests, responses gate
	listeners           []net.Listener
	targets             []string     // of the listeners
	clients             sync.Map     // each open net.Conn
	generation          atomic.Int64 // connections of an earlier one are forgotten
}

// Forward adds a proxy for a host:port and returns the proxy's. Like
// httptest.NewServer, it panics if it cannot listen.
func (l *Link) Forward(target string) string {
	listener, err := net.Listen("tcp", FreeAddress())
	if err != nil {
		panic(err)
	}
	l.listeners = append(l.listeners, listener)
	l.targets = append(l.targets, target)
	go l.serve(listener, target)
	return listener.Addr().String()
}

func (l *Link) serve(listener net.Listener, target string) {
	for {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		go l.relay(client, target)
	}
}

func (l *Link) relay(client net.Conn, target string) {
	l.clients.Store(client, nil)
	defer l.clients.Delete(client)
	server, err := net.Dial("tcp", target)
	if err != nil {
		client.Close()
		return
	}
	generation := l.generation.Load()
	forgotten := func() bool { return l.generation.Load() != generation }
	go l.requests.pipe(server, client, forgotten)
	l.responses.pipe(client, server, forgotten)
}

// Forget silently drops the data of all open connections from now on, like a firewall that
// has lost its state. New connections work.
func (l *Link) Forget() { l.generation.Add(1) }

// Reject closes the open connections and refuses new ones, as a firewall can.
func (l *Link) Reject() {
	l.Close()
	for client := range l.clients.Range {
		client.(net.Conn).Close()
	}
}

// Accept ends Reject.
func (l *Link) Accept() error {
	for i, closed := range l.listeners {
		listener, err := net.Listen("tcp", closed.Addr().String())
		if err != nil {
			return err
		}
		l.listeners[i] = listener
		go l.serve(listener, l.targets[i])
	}
	return nil
}

// Cut holds back all traffic. As after a network partition, it arrives late on Restore.
func (l *Link) Cut() {
	l.requests.shut()
	l.responses.shut()
}

// CutResponses holds back only what the targets send, so requests still take effect.
func (l *Link) CutResponses() { l.responses.shut() }

// DelayResponses makes what the targets send arrive later by d. Zero ends the delay.
func (l *Link) DelayResponses(d time.Duration) { l.responses.delay.Store(int64(d)) }

// Restore ends Cut and CutResponses.
func (l *Link) Restore() {
	l.requests.open()
	l.responses.open()
}

// Close stops accepting connections.
func (l *Link) Close() {
	for _, listener := range l.listeners {
		listener.Close()
	}
	l.Restore()
}

// gate blocks one direction of a Link.
type gate struct {
	mu     sync.RWMutex // write-locked while the gate is shut
	isShut atomic.Bool
	delay  atomic.Int64 // a time.Duration
}

func (g *gate) shut() {
	if !g.isShut.Swap(true) {
		g.mu.Lock()
	}
}

func (g *gate) open() {
	if g.isShut.Swap(false) {
		g.mu.Unlock()
	}
}

func (g *gate) wait() {
	g.mu.RLock()
	defer g.mu.RUnlock()
}

func (g *gate) pipe(to, from net.Conn, forgotten func() bool) {
	type chunk struct {
		data []byte
		due  time.Time
	}
	chunks := make(chan chunk, 4096)
	go func() {
		defer close(chunks)
		buf := make([]byte, 32<<10)
		for {
			n, err := from.Read(buf)
			chunks <- chunk{bytes.Clone(buf[:n]), time.Now().Add(time.Duration(g.delay.Load()))}
			if err != nil {
				return
			}
		}
	}()
	defer to.Close()
	for c := range chunks {
		time.Sleep(time.Until(c.due))
		g.wait()
		if forgotten() {
			continue
		}
		if _, err := to.Write(c.data); err != nil {
			to.Close() // the other direction then closes from
		}
	}
}

// StoreProxy is an HTTP proxy in front of the object store.
type StoreProxy struct {
	*httptest.Server
	interceptor atomic.Pointer[Interceptor]
}

// An Interceptor handles a request in place of the store, to which it may pass it on.
// The request's body is already buffered, and store completes the request even if the
// client has disconnected.
type Interceptor func(w http.ResponseWriter, r *http.Request, store http.Handler)

// NewStoreProxy starts a proxy for a host:port.
func NewStoreProxy(target string) *StoreProxy {
	forward := &httputil.ReverseProxy{
		// The Host header stays, because the signature covers it.
		Rewrite:   func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", target },
		Transport: &http.Transport{MaxIdleConnsPerHost: 64, DisableCompression: true},
		ErrorLog:  log.New(io.Discard, "", 0),
	}
	store := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), Timeout)
		defer cancel()
		forward.ServeHTTP(w, r.WithContext(ctx))
	})
	p := &StoreProxy{}
	p.Intercept(nil)
	p.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body := bytes.NewBuffer(make([]byte, 0, r.ContentLength+bytes.MinRead))
		if _, err := body.ReadFrom(r.Body); err != nil {
			panic(http.ErrAbortHandler)
		}
		r.Body = io.NopCloser(body)
		(*p.interceptor.Load())(w, r, store)
	}))
	return p
}

// Intercept sends later requests to f, or straight to the store if f is nil.
func (p *StoreProxy) Intercept(f Interceptor) {
	if f == nil {
		f = func(w http.ResponseWriter, r *http.Request, store http.Handler) { store.ServeHTTP(w, r) }
	}
	p.interceptor.Store(&f)
}

// ServeDamaged passes on an upload with one bit flipped, and returns the store's status.
func ServeDamaged(w http.ResponseWriter, r *http.Request, store http.Handler) int {
	body, _ := io.ReadAll(r.Body) // it is in memory
	body[len(body)/2] ^= 1
	r.Body = io.NopCloser(bytes.NewReader(body))
	response := httptest.NewRecorder()
	store.ServeHTTP(response, r)
	w.WriteHeader(response.Code)
	_, _ = response.Body.WriteTo(w)
	return response.Code
}
