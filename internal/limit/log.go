package limit

import (
	"container/list"
	"sync"
	"time"

	"go.uber.org/zap"
)

// LogInterval is the minimum time between two log lines about one subject.
const LogInterval = 10 * time.Second

const (
	maxGroups     = 1024 // groups tracked; the least recently used is evicted
	maxGroupLines = 64   // lines per group and LogInterval
	maxLines      = 1024 // lines per limiter and LogInterval
)

// LogLimiter rate-limits log lines that clients can trigger. A line has a
// subject, such as a topic or a host, and belongs to a group, such as a
// principal or a network. Each group has its own limit, so that one noisy
// client does not suppress the lines about others. A limiter that guards a
// single message can leave both empty.
//
// The zero value is ready to use. A LogLimiter is safe for concurrent use.
type LogLimiter struct {
	mu          sync.Mutex
	groups      map[string]*list.Element
	lru         list.List // of *logGroup, most recently used last
	windowStart time.Time
	lines       int // allowed since windowStart
}

// logGroup tracks the lines of one group within the last LogInterval.
type logGroup struct {
	name       string
	subjects   map[string]struct{}
	lines      []logLine // oldest first
	suppressed int       // since the last allowed line
}

type logLine struct {
	subject string
	at      time.Time
}

// Allow reports whether a line may be logged at now. Per LogInterval it allows
// one line per subject, 64 per group and 1024 in total. For an allowed line it
// also returns how many lines of the group were suppressed since the last one.
func (l *LogLimiter) Allow(group, subject string, now time.Time) (suppressed int, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	g := l.group(group)
	g.expire(now)
	if now.Sub(l.windowStart) >= LogInterval {
		l.windowStart, l.lines = now, 0
	}
	if _, repeated := g.subjects[subject]; repeated || len(g.lines) >= maxGroupLines || l.lines >= maxLines {
		g.suppressed++
		return 0, false
	}
	l.lines++
	g.subjects[subject] = struct{}{}
	g.lines = append(g.lines, logLine{subject, now})
	suppressed, g.suppressed = g.suppressed, 0
	return suppressed, true
}

// Full reports whether the group has reached its limit, and if so counts one
// suppressed line. Call it before Allow when the subject is costly to build.
func (l *LogLimiter) Full(group string, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.groups[group]
	if e == nil {
		return false
	}
	g := e.Value.(*logGroup)
	if g.expire(now); len(g.lines) < maxGroupLines {
		return false
	}
	l.lru.MoveToBack(e)
	g.suppressed++
	return true
}

// Suppressed returns the log field for a count from Allow. The field is
// omitted when the count is 0.
func Suppressed(count int) zap.Field {
	if count == 0 {
		return zap.Skip()
	}
	return zap.Int("suppressed", count)
}

// group returns the named group, creating it if necessary.
func (l *LogLimiter) group(name string) *logGroup {
	if e := l.groups[name]; e != nil {
		l.lru.MoveToBack(e)
		return e.Value.(*logGroup)
	}
	if l.groups == nil {
		l.groups = map[string]*list.Element{}
	}
	if len(l.groups) >= maxGroups {
		delete(l.groups, l.lru.Remove(l.lru.Front()).(*logGroup).name)
	}
	g := &logGroup{name: name, subjects: map[string]struct{}{}}
	l.groups[name] = l.lru.PushBack(g)
	return g
}

func (g *logGroup) expire(now time.Time) {
	for len(g.lines) > 0 && now.Sub(g.lines[0].at) >= LogInterval {
		delete(g.subjects, g.lines[0].subject)
		g.lines = g.lines[1:]
	}
}
