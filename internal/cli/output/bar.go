package output

import (
	"fmt"
	"io"
	"strings"
	"time"
)

const (
	barCells       = 20
	redrawInterval = 100 * time.Millisecond
	// estimateAfter is how long a step runs before its rate is trusted.
	estimateAfter = 2 * time.Second
	eraseLine     = "\r\x1b[K"
)

// Progress is the state of one step of a long task.
type Progress struct {
	Step        string
	Done, Total int64  // in any unit; Total is 0 if it is unknown
	Detail      string // such as "3 MiB of 8 MiB"
}

// Percent returns how much is done, from 0 to 100. Total must be known.
func (p Progress) Percent() int {
	return int(100 * float64(min(max(p.Done, 0), p.Total)) / float64(p.Total))
}

// Bar shows progress on one line of a terminal. It draws only when it is called, so
// that other output can follow Clear. Progress bar libraries draw from a goroutine or
// bring Unicode width tables, for what is one ASCII line here.
//
// Calls must not overlap. The methods of a nil Bar do nothing.
type Bar struct {
	Terminal io.Writer
	Width    func() int // in columns

	step    string
	started time.Time // of step
	first   int64     // Done at that time
	drawn   time.Time // zero if the line is empty
}

// Show draws p, unless the same step was drawn a moment ago.
func (b *Bar) Show(now time.Time, p Progress) {
	if b == nil {
		return
	}
	if p.Step != b.step {
		b.step = p.Step
		b.started = now
		b.first = p.Done
	} else if now.Sub(b.drawn) < redrawInterval {
		return
	}
	b.drawn = now
	// A line that wraps cannot be erased. The last column makes some terminals wrap.
	line := []rune(Printable(b.line(now, p)))
	line = line[:min(len(line), max(b.Width()-1, 0))]
	fmt.Fprint(b.Terminal, eraseLine+string(line))
}

func (b *Bar) line(now time.Time, p Progress) string {
	if p.Total <= 0 {
		return strings.TrimSpace(p.Step + "... " + p.Detail)
	}
	filled := strings.Repeat("#", p.Percent()*barCells/100)
	line := fmt.Sprintf("%s [%-*s] %3d%%", p.Step, barCells, filled, p.Percent())
	elapsed := now.Sub(b.started)
	if elapsed >= estimateAfter && p.Done > b.first && p.Done < p.Total {
		left := elapsed.Seconds() * float64(p.Total-p.Done) / float64(p.Done-b.first)
		line += "  " + timeLeft(left)
	}
	return strings.TrimSpace(line + "  " + p.Detail)
}

func timeLeft(seconds float64) string {
	switch {
	case seconds < 100:
		return fmt.Sprintf("%.0fs left", max(seconds, 1))
	case seconds < 100*60:
		return fmt.Sprintf("%.0fm left", seconds/60)
	}
	return fmt.Sprintf("%.1fh left", seconds/3600)
}

// Clear erases the line. The next Show draws it again.
func (b *Bar) Clear() {
	if b == nil || b.drawn.IsZero() {
		return
	}
	b.drawn = time.Time{}
	fmt.Fprint(b.Terminal, eraseLine)
}
