package backlog

import (
	"math"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/limit/turns"
)

const step = 256 << 10

var (
	ads  = turns.Tenant{Pool: "ads", Weight: 1}
	shop = turns.Tenant{Pool: "shop", Weight: 1}
)

// fixedDisk has a speed in bytes per second, which the given number of tenants share.
type fixedDisk struct{ rate, tenants float64 }

func (d fixedDisk) Speed() turns.DiskSpeed {
	return turns.DiskSpeed{Rate: d.rate, Tenants: d.tenants, Step: step, Depth: 2}
}

func newBacklog(disk Disk) *Backlog {
	return New(Options{Disk: disk, FlushInterval: time.Second, MaxUnwrittenBytes: 200e6})
}

// fakeLog notes who pays for its early writes, which never end.
type fakeLog struct {
	*Partition
	end     int64
	offline bool
	payers  chan turns.Tenant
}

func newLog(b *Backlog) *fakeLog {
	l := &fakeLog{payers: make(chan turns.Tenant, 1)}
	l.Partition = b.NewPartition(l)
	return l
}

func (l *fakeLog) Offline() bool                           { return l.offline }
func (l *fakeLog) Owner() turns.Tenant                     { return turns.Tenant{User: "owner"} }
func (l *fakeLog) WritesEarly() bool                       { return true }
func (l *fakeLog) WriteEarly(payer turns.Tenant, _ func()) { l.payers <- payer }

func (l *fakeLog) append(writer turns.Tenant, bytes int64) *fakeLog {
	l.end++
	l.Appended(writer, bytes, l.end)
	return l
}

func waits(b *Backlog, writer turns.Tenant) bool {
	turn, done := b.Admit(writer, nil, 1000)
	if done != nil {
		done()
	}
	return turn != nil
}

func TestWhoWaits(t *testing.T) {
	for _, tt := range []struct {
		name               string
		disk               Disk
		unwritten, written int64
		age                time.Duration
		want               bool
	}{
		{name: "below half a second of the disk", disk: fixedDisk{60e6, 1}, unwritten: 29e6},
		{name: "at half a second", disk: fixedDisk{60e6, 1}, unwritten: 30e6, want: true},
		{name: "beside another busy tenant", disk: fixedDisk{60e6, 2}, unwritten: 15e6, want: true},
		{name: "little on a very slow disk", disk: fixedDisk{1e6, 1}, unwritten: MinBytes - 1},
		{name: "the memory of a fast disk", disk: fixedDisk{2e9, 1}, unwritten: 200e6, want: true},
		{name: "written and on time", disk: fixedDisk{60e6, 1}, written: 100e6, age: 1500 * time.Millisecond},
		{name: "written and late", disk: fixedDisk{60e6, 1}, written: maxLateBytes, age: 1501 * time.Millisecond, want: true},
		{name: "little and late", disk: fixedDisk{60e6, 1}, written: maxLateBytes - 1, age: time.Minute},
		{name: "without turns", unwritten: 1e9, age: time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := newBacklog(tt.disk)
			l := newLog(b).append(ads, tt.unwritten+tt.written)
			l.Written(ads.Whole(), tt.unwritten)
			l.append(shop, 1000)
			time.Sleep(tt.age)
			if got := waits(b, ads); got != tt.want {
				t.Errorf("%s: got wait=%t, want %t", tt.name, got, tt.want)
			}
			if waits(b, shop) {
				t.Errorf("%s: the quiet tenant waits", tt.name)
			}
			if got := b.Age(); got != tt.age {
				t.Errorf("%s: got the age %v, want %v", tt.name, got, tt.age)
			}
		})
	}
}

// ads has 30 MB in the log, and shop 1 MB.
func TestWhatEndsAWait(t *testing.T) {
	for name, tt := range map[string]struct {
		change    func(*fakeLog)
		stillHeld bool
	}{
		"a write in its turn":        {change: func(l *fakeLog) { l.Written(ads.Whole(), 30e6) }},
		"a write in another's turn":  {change: func(l *fakeLog) { l.Written(shop.Whole(), 30e6) }, stillHeld: true},
		"a write during a late sync": {change: func(l *fakeLog) { l.MarkLate(); l.Written(ads.Whole(), 0) }, stillHeld: true},
		"a sync":                     {change: func(l *fakeLog) { l.MarkLate(); l.Remove(l.end) }},
		"a postponed sync":           {change: func(l *fakeLog) { l.Postpone(l.end) }},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := newBacklog(fixedDisk{60e6, 1})
			l := newLog(b).append(ads, 30e6).append(shop, 1e6)
			turn, done := b.Admit(ads, nil, 1000)
			defer done()
			tt.change(l)
			if held := !isClosed(turn); held != tt.stillHeld {
				t.Errorf("after %s: got held=%t, want %t", name, held, tt.stillHeld)
			}
		})
	}
}

func TestOnlyLightConnectionsGoOnWhileAnExcessIsWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBacklog(fixedDisk{20e6, 1})
		l := newLog(b).append(ads, 200e6)
		var heavy, light turns.Flow
		large, leave := b.Admit(ads, &heavy, 1e6)
		defer leave()
		small, done := b.Admit(ads, &light, 300)
		if isClosed(small) {
			t.Error("a new connection has passed")
		}
		for left := int64(200e6); left > 20e6; left -= step {
			l.Written(ads.Whole(), left-step)
			if !isClosed(small) || isClosed(large) {
				t.Fatalf("at %d bytes: got turns %t and %t, want only the small request's", left, isClosed(small), isClosed(large))
			}
			if turn, _ := b.Admit(ads, &light, 3000); turn != nil {
				t.Fatalf("at %d bytes: the light connection waits", left)
			}
		}
		done()
	})
}

func isClosed(turn <-chan struct{}) bool {
	select {
	case <-turn:
		return true
	default:
		return false
	}
}

func TestSmallRunsAreWrittenEarlyFromHalfOfTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBacklog(fixedDisk{60e6, 1})
		small, large := newLog(b), newLog(b)
		check := func(when string, wantSmall, wantLarge int) {
			synctest.Wait()
			if s, l := len(small.payers), len(large.payers); s != wantSmall || l != wantLarge {
				t.Errorf("%s: got %d and %d early writes, want %d and %d", when, s, l, wantSmall, wantLarge)
			}
		}
		small.append(ads, step)
		large.append(ads, EarlySteps*step-1)
		check("below the steps", 0, 0)
		large.append(ads, 1)
		check("with the steps", 0, 1)
		large.append(ads, 15e6)
		check("at half of the limit", 1, 1)
		if got := <-small.payers; got != ads.Whole() {
			t.Errorf("got the payer %v, want the writer", got)
		}
	})
}

func TestLightProducerCausesNoEarlyWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBacklog(fixedDisk{60e6, 1})
		newLog(b).append(ads, 30e6)
		light := newLog(b).append(ads, 20_000)
		synctest.Wait()
		if len(light.payers) > 0 {
			t.Error("20 kB beside 30 MB were written early")
		}
		light.append(ads, step)
		synctest.Wait()
		if len(light.payers) == 0 {
			t.Error("a whole step was not written early")
		}
	})
}

func TestSyncLeavesLaterBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBacklog(fixedDisk{60e6, 1})
		l := newLog(b).append(ads, 2000)
		l.BeginSync(1)
		time.Sleep(time.Second)
		l.append(ads, 10).append(shop, 1000)
		time.Sleep(time.Second)
		if got := l.MainWriter(); got != ads.Whole() {
			t.Errorf("got the main writer %v before the sync, want ads", got)
		}
		l.Remove(1)
		if writer, age := l.MainWriter(), b.AgeOf(ads); writer != shop.Whole() || age != time.Second {
			t.Errorf("got the main writer %v and the age %v after the sync, want shop and 1s", writer, age)
		}
		l.offline = true
		l.Remove(math.MaxInt64)
		l.append(ads, 1000)
		if writer, stats := l.MainWriter(), b.Stats(); writer != l.Owner() || stats != (Stats{}) {
			t.Errorf("got the main writer %v and %+v for an offline log, want the owner and nothing", writer, stats)
		}
	})
}

func TestConnectionsThatStartTogetherWait(t *testing.T) {
	for name, end := range map[string]func(done func()){
		"abandoned":    func(done func()) { done() },
		"slow senders": func(func()) {},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := newBacklog(fixedDisk{20e6, 1})
			var admitted, all []func()
			var first <-chan struct{}
			for range 200 {
				turn, done := b.Admit(ads, new(turns.Flow), 1e6)
				all = append(all, done)
				if turn == nil {
					admitted = append(admitted, done)
				} else if first == nil {
					first = turn
				}
			}
			if len(admitted) != 20 || isClosed(first) || waits(b, shop) {
				t.Fatalf("%s: %d requests of 1 MB are read at once, want one second of the disk, and no wait for others", name, len(admitted))
			}
			for _, done := range admitted {
				end(done)
			}
			time.Sleep(ReserveTime + time.Millisecond)
			if !isClosed(first) {
				t.Errorf("%s: requests that never arrived still hold the others up", name)
			}
			for _, done := range all[len(admitted):] {
				done()
			}
			if got := b.Stats(); got != (Stats{}) {
				t.Errorf("%s: got %+v, want nothing left", name, got)
			}
		})
	}
}
