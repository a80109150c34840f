package cli

import (
	"time"

	"kaasd/internal/cli/output"
	"kaasd/internal/input/bytesize"
)

// progressLineInterval is the time between two lines of progress in a log.
const progressLineInterval = 5 * time.Second

// progress reports a long task on stderr: as a bar on a terminal, and otherwise as a
// line now and then. Call clear before other output.
type progress struct {
	app   *app
	bar   *output.Bar // nil without a terminal
	noted time.Time   // of the last line, or the start
}

func (a *app) newProgress() *progress {
	p := &progress{app: a, noted: time.Now()}
	if isTerminal(a.err) && a.variables()["TERM"] != "dumb" {
		p.bar = &output.Bar{Terminal: a.err, Width: func() int { return terminalWidth(a.err) }}
	}
	return p
}

func (p *progress) show(s output.Progress) {
	now := time.Now()
	p.bar.Show(now, s)
	if now.Sub(p.noted) >= progressLineInterval {
		p.log(s)
	}
}

// log prints s as a line, unless a bar shows it.
func (p *progress) log(s output.Progress) {
	p.noted = time.Now()
	switch {
	case p.bar != nil:
	case s.Detail == "":
		p.app.note("%s", s.Step)
	case s.Total > 0:
		p.app.note("%s: %s (%d%%)", s.Step, s.Detail, s.Percent())
	default:
		p.app.note("%s: %s", s.Step, s.Detail)
	}
}

func (p *progress) clear() { p.bar.Clear() }

// byteProgress describes a step that is measured in bytes. total is 0 if it is unknown.
func byteProgress(step string, done, total int64) output.Progress {
	if total == 0 {
		return output.Progress{Step: step}
	}
	detail := bytesize.Approx(float64(min(done, total))) + " of " + bytesize.Approx(float64(total))
	return output.Progress{Step: step, Done: done, Total: total, Detail: detail}
}
