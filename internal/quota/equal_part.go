package quota

import (
	"maps"
	"sync"

	"kaasd/internal/quota/bucket"
)

// The connections of a pool, a topic rule or a share of the broker total need not know of each
// other, so a light one must not wait for the debt of the heavy ones. While the bucket is in debt,
// each connection is therefore also charged at an equal part of the rate, and waits for the shorter
// of the two debts. The bucket keeps its whole debt.
//
// The rate holds because the parts add up to less than it: n connections get 1/(n+1) each.
// A connection counts for longer than its credit lasts, so pausing or reconnecting gains
// nothing. Fetches have slots and a rule for quiet ones instead; see package bucket.
//
// Dead letters have a quarter of the rate, and with it the parts would add up to more than the whole.
// So no part fills during the time that pays for the letters which did not wait for the debt.
const (
	// equalPartCredit is how much of its part a connection may use at once.
	equalPartCredit = bucket.Second
	// equalPartLinger is how long a connection counts after it has paid for its part.
	equalPartLinger = 2 * bucket.Second
	// shortDebt is the debt that every connection waits for. Heavy connections meet it first
	// and so start without credit, which keeps the rate even.
	shortDebt = 100 * bucket.Millisecond
	// maxEqualParts bounds the connections of one limit. Further ones wait for the debt.
	maxEqualParts = 1 << 14
)

// equalParts tracks the connections that have recently met a bucket in debt.
type equalParts struct {
	mu      sync.Mutex
	parts   map[uint64]equalPart // by Client.id
	letters int64                // ticks: the cost of all letters that did not wait for the debt
}

// equalPart is the balance of one connection. Its times are in ticks.
type equalPart struct {
	zeroAt  int64 // as in a bucket
	usedAt  int64
	letters int64 // equalParts.letters at usedAt
}

// shorten charges n units to a connection's part of the bucket that caused t, and returns
// the shorter throttle.
func (p *equalParts) shorten(t bucket.Throttle, conn uint64, n int, now int64) bucket.Throttle {
	p.mu.Lock()
	defer p.mu.Unlock()
	part, known := p.parts[conn]
	if !known && len(p.parts) >= maxEqualParts {
		return t
	}
	connections := len(p.parts)
	if !known {
		connections++
	}
	owed := -equalPartCredit
	if known {
		owed = max(owed, part.zeroAt+(p.letters-part.letters)-now)
	}
	owed = min(owed+t.Source().Cost(n, connections+1), t.Wait())
	if t.Wait() <= shortDebt {
		owed = t.Wait()
	}
	p.set(conn, equalPart{zeroAt: now + owed, usedAt: now})
	return t.AtMost(owed)
}

// shortenLetters is shorten for n units of dead letters.
func (p *equalParts) shortenLetters(t bucket.Throttle, n int) bucket.Throttle {
	short := t.ForLetters(n)
	if short.Wait() < t.Wait() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.letters += t.Source().Cost(n, 1)
	}
	return short
}

// admit reports whether the credit of a new connection's part covers n units. If so, the
// connection counts from now on.
func (p *equalParts) admit(b *bucket.Bucket, conn uint64, n int, now int64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.parts) >= maxEqualParts || b.Cost(n, len(p.parts)+2) > equalPartCredit {
		return false
	}
	if _, known := p.parts[conn]; !known {
		p.set(conn, equalPart{zeroAt: now - equalPartCredit, usedAt: now})
	}
	return true
}

func (p *equalParts) set(conn uint64, part equalPart) {
	if p.parts == nil {
		p.parts = map[uint64]equalPart{}
	}
	part.letters = p.letters
	p.parts[conn] = part
}

// expire forgets the connections that no longer count. None owes more than b does, whose
// debt a higher rate may have shortened.
func (p *equalParts) expire(b *bucket.Bucket, now int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	repaid := now-b.EmptyAt() > equalPartLinger
	maps.DeleteFunc(p.parts, func(_ uint64, part equalPart) bool {
		return repaid || min(now-part.zeroAt, now-part.usedAt) > equalPartLinger
	})
	if len(p.parts) == 0 {
		p.parts = nil
	}
}
