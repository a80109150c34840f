package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/fatal"
	"kaasd/internal/kafka"
	"kaasd/internal/limit"
)

// statusFailed is the status of a response whose body is a failure.
const statusFailed = http.StatusConflict

// failure is the encoded form of a handler's error.
type failure struct {
	Code    kafka.Code
	Message string
}

var errNotMember = errors.New("the caller is not a registered broker")

// Run serves calls until ctx ends. It then closes the node, and cancels and
// waits for the running handlers.
func (n *Node) Run(ctx context.Context) error {
	errorLog, err := zap.NewStdLogAt(n.log, zap.DebugLevel)
	if err != nil {
		return err
	}
	server := &http.Server{
		Handler:           http.HandlerFunc(n.serveHTTP),
		BaseContext:       func(net.Listener) context.Context { return ctx },
		ReadHeaderTimeout: connectTimeout,
		IdleTimeout:       2 * idleTimeout, // the caller closes first
		ErrorLog:          errorLog,
		HTTP2:             keepAlive(),
		TLSConfig: &tls.Config{
			MinVersion:             tls.VersionTLS13,
			Certificates:           []tls.Certificate{n.certificate},
			ClientAuth:             tls.RequireAnyClientCert,
			SessionTicketsDisabled: true,
			VerifyConnection:       func(state tls.ConnectionState) error { return n.authenticate(&state) },
		},
	}
	defer context.AfterFunc(ctx, n.Close)()
	err = server.ServeTLS(n.listener, "", "")
	n.Close()
	_ = server.Close()
	n.serving.Wait()
	if ctx.Err() != nil {
		return nil
	}
	return fmt.Errorf("serve cluster.listen: %w", err)
}

func (n *Node) authenticate(state *tls.ConnectionState) error {
	if d := n.currentDirectory(); d == nil || !d.IsMember(remoteFingerprint(state)) {
		return errNotMember
	}
	return nil
}

// beginServing adds a request to n.serving unless the node is closed.
func (n *Node) beginServing() bool {
	n.mu.RLock()
	defer n.mu.RUnlock()
	if !n.closed {
		n.serving.Add(1)
	}
	return !n.closed
}

func (n *Node) serveHTTP(w http.ResponseWriter, r *http.Request) {
	if !n.beginServing() {
		http.Error(w, "the broker is shutting down", http.StatusServiceUnavailable)
		return
	}
	defer n.serving.Done()
	// A connection can outlive the caller's registration.
	if err := n.authenticate(r.TLS); err != nil {
		http.Error(w, err.Error(), http.StatusForbidden)
		return
	}
	method := strings.TrimPrefix(r.URL.Path, pathPrefix)
	h := n.handler(method)
	if h == nil || r.Method != http.MethodPost {
		http.Error(w, "unknown method or version: the broker is starting or runs another release", http.StatusNotFound)
		return
	}
	request, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBodyBytes))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	defer n.abortOnPanic(method)
	response, err := h.serve(r.Context(), request)
	if err != nil {
		n.writeError(r.Context(), w, method, err)
		return
	}
	_, _ = w.Write(response)
}

func (n *Node) writeError(ctx context.Context, w http.ResponseWriter, method string, err error) {
	f := failure{kafka.CodeOf(err), kafka.MessageOf(err)}
	if f.Code == kafka.UnknownServerError {
		// The caller should retry a call that shutdown or a third broker interrupted.
		if ctx.Err() != nil || errors.Is(err, ErrUnavailable) {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		if suppressed, ok := n.logLimit.Allow("serve", method, time.Now()); ok {
			n.log.Error("peer call failed", zap.String("method", method), zap.Error(err), limit.Suppressed(suppressed))
		}
	}
	body, _ := encode(f) // a failure is small plain data
	w.WriteHeader(statusFailed)
	_, _ = w.Write(body)
}

// abortOnPanic logs a handler's panic and fails the call. A fatal panic ends the
// process, which net/http would otherwise prevent.
func (n *Node) abortOnPanic(method string) {
	recovered := recover()
	if recovered == nil {
		return
	}
	level := zap.ErrorLevel
	if fatal.Is(recovered) {
		level = zap.FatalLevel
	}
	n.log.Log(level, "panic in a peer call", zap.String("method", method), zap.Any("panic", recovered), zap.Stack("stack"))
	panic(http.ErrAbortHandler)
}
