package top

import (
	"context"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"strings"
	"time"

	"golang.org/x/term"

	"kaasd/internal/cli/client"
)

// Control sequences from ECMA-48 and xterm.
const (
	enterScreen = "\x1b[?1049h\x1b[?25l" // alternate screen, hidden cursor
	leaveScreen = "\x1b[?25h\x1b[?1049l"
	cursorHome  = "\x1b[H"
	clearToEnd  = "\x1b[K"
)

// Run shows a live table until the user quits or ctx is canceled. It restores the
// terminal even after a panic. A read from a terminal cannot be canceled, so one
// goroutine may remain blocked on in.
func Run(ctx context.Context, h *client.HTTP, o Options, in *os.File, out io.Writer) error {
	s := screen{in: in, out: out, fetch: func(q query) (sample, error) { return fetchSample(ctx, h, q) }}
	return s.run(ctx, &view{Options: o})
}

type screen struct {
	in     *os.File
	out    io.Writer
	fetch  func(query) (sample, error)
	panics chan string
}

func (s *screen) run(ctx context.Context, v *view) error {
	fd := int(s.in.Fd())
	saved, err := term.MakeRaw(fd)
	if err != nil {
		return fmt.Errorf("switch the terminal to raw mode: %w (use --once to print one table)", err)
	}
	defer func() {
		fmt.Fprint(s.out, leaveScreen)
		_ = term.Restore(fd, saved)
	}()
	fmt.Fprint(s.out, enterScreen)
	s.panics = make(chan string, 2) // the key reader and one poll
	s.loop(ctx, v)
	return nil
}

// loop redraws after every event.
func (s *screen) loop(ctx context.Context, v *view) {
	ticker := time.NewTicker(v.Interval)
	defer ticker.Stop()
	keys := s.readKeys()
	var pending <-chan pollResult // nil unless a poll is in flight
	var polled query              // of the latest poll
	for due := true; ; {
		if pending == nil && !v.paused && (due || polled != v.query()) {
			polled = v.query()
			pending = s.poll(polled)
		}
		due = false
		s.draw(v)
		select {
		case <-ctx.Done():
			return
		case typed, ok := <-keys:
			if !ok || v.handleKeys(typed) {
				return
			}
		case result := <-pending:
			pending, v.pollErr = nil, result.err
			if result.err == nil && !v.paused {
				v.update(result.sample)
			}
		case p := <-s.panics:
			panic(p)
		case <-ticker.C:
			due = true
		}
	}
}

// draw overwrites the screen instead of clearing it, to avoid flicker.
func (s *screen) draw(v *view) {
	width, height, err := term.GetSize(int(s.in.Fd()))
	if err != nil || width < 1 || height < 1 {
		width, height = 80, 24
	}
	fmt.Fprint(s.out, cursorHome+strings.Join(v.render(width, height), clearToEnd+"\r\n")+clearToEnd)
}

type pollResult struct {
	sample sample
	err    error
}

func (s *screen) poll(q query) <-chan pollResult {
	result := make(chan pollResult, 1)
	s.spawn(func() {
		sample, err := s.fetch(q)
		result <- pollResult{sample, err}
	})
	return result
}

// readKeys closes the returned channel when the terminal is closed.
func (s *screen) readKeys() <-chan string {
	keys := make(chan string)
	s.spawn(func() {
		for buf := make([]byte, 64); ; {
			n, err := s.in.Read(buf)
			if err != nil {
				close(keys)
				return
			}
			keys <- string(buf[:n])
		}
	})
	return keys
}

// spawn runs f in a goroutine and forwards a panic to loop, so that the terminal
// is restored before the process exits.
func (s *screen) spawn(f func()) {
	go func() {
		defer func() {
			if p := recover(); p != nil {
				s.panics <- fmt.Sprintf("%v\n\n%s", p, debug.Stack())
			}
		}()
		f()
	}()
}
