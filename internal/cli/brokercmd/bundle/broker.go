package bundle

import (
	"bytes"
	"context"
	"fmt"
	"runtime/pprof"
	"slices"
	"sync"
	"time"

	"kaasd/internal/config"
	"kaasd/internal/ctxtime"
	"kaasd/internal/storage/control"
)

// Operation names the broker's part of a bundle on the control socket. The command sends
// the name of a part, and the broker responds with its content.
const Operation = "debug"

// request asks for one part.
type request struct {
	Part     string        `json:"part"`
	Duration time.Duration `json:"duration"` // of a CPU profile
}

// Handler returns the broker's side of Operation.
func Handler(cfg *config.Config, log *RecentLog) control.Handler {
	return func(ctx context.Context, c *control.Conn) error {
		var r request
		if err := c.Receive(&r); err != nil {
			return err
		}
		var out bytes.Buffer
		var err error
		switch r.Part {
		case "settings":
			out.Write(settingsJSON(cfg))
		case "log":
			out.Write(log.bytes())
		case "goroutine": // debug=2 would print the arguments of functions
			err = pprof.Lookup("goroutine").WriteTo(&out, 1)
		case "heap":
			err = pprof.Lookup("heap").WriteTo(&out, 0)
		case "profile":
			if err = pprof.StartCPUProfile(&out); err == nil {
				ctxtime.Sleep(ctx, min(r.Duration, MaxProfile))
				pprof.StopCPUProfile()
			}
		default:
			err = fmt.Errorf("unknown part %q", r.Part)
		}
		if err != nil {
			return err
		}
		return c.Send(out.Bytes())
	}
}

// Limits of a RecentLog.
const (
	logLines     = 500
	maxLineBytes = 2048
)

// RecentLog keeps the last lines that were written to it, one per Write.
type RecentLog struct {
	mu    sync.Mutex
	lines [logLines][]byte
	next  int
}

// Write implements io.Writer.
func (l *RecentLog) Write(line []byte) (int, error) {
	kept := line
	if len(line) > maxLineBytes { // at a space, because half of a URL could not be redacted
		kept = line[:max(bytes.LastIndexByte(line[:maxLineBytes], ' '), 0)]
		kept = append(slices.Clip(kept), " ...\n"...)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines[l.next] = append(l.lines[l.next][:0], kept...)
	l.next = (l.next + 1) % logLines
	return len(line), nil
}

func (l *RecentLog) bytes() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	return bytes.Join(slices.Concat(l.lines[l.next:], l.lines[:l.next]), nil)
}
