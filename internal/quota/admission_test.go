package quota

import (
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

var peer = netip.MustParseAddr("10.1.2.3")

// After the burst, connections are rejected with a wait of at most one second.
func TestIPQuota(t *testing.T) {
	for limit, burst := range map[float64]int{1: 10, 3: 30, 7: 70, 20: 200} {
		e := newKafka()
		now := e.clock.Start.Add(time.Minute)
		setQuota(t, e, "ip=10.1.2.3", kafka.ConnectionCreationRate, limit)
		for i := range burst {
			if a := e.Admit("PLAINTEXT", peer, now); a.Rejected || a.Wait != 0 {
				t.Fatalf("limit %g: connection %d: %+v", limit, i, a)
			}
		}
		for range 1000 { // rejected connections are not charged
			a := e.Admit("PLAINTEXT", peer, now)
			if want := time.Duration(1e9 / limit); !a.Rejected || a.Wait < want-2*time.Millisecond || a.Wait > min(want+2*time.Millisecond, time.Second) {
				t.Fatalf("limit %g: %+v", limit, a)
			}
		}
		if a := e.Admit("PLAINTEXT", peer, now.Add(time.Duration(1e9/limit))); a.Rejected {
			t.Errorf("limit %g: rejected after the wait", limit)
		}
		if a := e.Admit("PLAINTEXT", netip.MustParseAddr("10.1.2.4"), now); a.Rejected {
			t.Error("another address is rejected")
		}
	}
}

// One attempt every 10 ms for a minute, at a limit of 5 per second. The bucket allows
// the burst plus the rate; Kafka's windows allow 300 in total.
func TestIPRate(t *testing.T) {
	e := newKafka()
	begin := e.clock.Start.Add(time.Minute)
	setQuota(t, e, "ip", kafka.ConnectionCreationRate, 5)
	accepted := 0
	for i := range 6000 {
		if !e.Admit("L", peer, begin.Add(time.Duration(i)*10*time.Millisecond)).Rejected {
			accepted++
		}
	}
	if accepted < 349 || accepted > 350 {
		t.Errorf("accepted %d, want a burst of 50 plus 5 per second", accepted)
	}
}

// The acceptor pauses for the longer of the broker's and the listener's debt.
// Connections rejected by an ip quota count toward neither.
func TestAcceptRates(t *testing.T) {
	e := newKafka()
	now := e.clock.Start.Add(time.Minute)
	e.SetConnectionRates(2, map[string]float64{"slow": 1, "Free": 2147483647, "none": 0})
	for i := range 10 {
		if a := e.Admit("SLOW", peer, now); a != (Admission{}) {
			t.Fatalf("connection %d: %+v", i, a)
		}
	}
	if a := e.Admit("slow", peer, now); a != (Admission{Wait: time.Second}) {
		t.Errorf("the listener's rate: %+v", a)
	}
	for i := range 9 {
		if a := e.Admit("free", peer, now); a != (Admission{}) {
			t.Fatalf("connection %d: %+v", i, a)
		}
	}
	if a := e.Admit("free", peer, now); a != (Admission{Wait: 500 * time.Millisecond}) {
		t.Errorf("the broker's rate: %+v", a)
	}
	setQuota(t, e, "ip=10.1.2.3", kafka.ConnectionCreationRate, 1)
	for range 10 {
		e.Admit("other", peer, now)
	}
	before := e.accept.broker.EmptyAt()
	for range 100 {
		if a := e.Admit("other", peer, now); !a.Rejected {
			t.Fatalf("%+v", a)
		}
	}
	if got := e.accept.broker.EmptyAt(); got != before {
		t.Errorf("rejected connections took %d ticks of the broker's rate", got-before)
	}
	e.SetConnectionRates(0, nil)
	if a := e.Admit("slow", netip.MustParseAddr("::1"), now); a != (Admission{}) {
		t.Errorf("without rates: %+v", a)
	}
	// The debt is capped, so it is repaid within the window.
	e.SetConnectionRates(1, nil)
	for range 1000 {
		if a := e.Admit("x", netip.MustParseAddr("::1"), now); a.Rejected || a.Wait > time.Second {
			t.Fatalf("under overload: got %+v, want a wait of at most 1s", a)
		}
	}
	if a := e.Admit("x", netip.MustParseAddr("::1"), now.Add(12*time.Second)); a != (Admission{}) {
		t.Errorf("12 s after the overload: got %+v, want no wait", a)
	}
}

// Changing a rate keeps the debt. Removing it and setting it again gives a full bucket.
func TestAcceptRateChanges(t *testing.T) {
	for name, rates := range map[string]func(e *Enforcer, v float64){
		"broker":   func(e *Enforcer, v float64) { e.SetConnectionRates(v, nil) },
		"listener": func(e *Enforcer, v float64) { e.SetConnectionRates(0, map[string]float64{"L": v}) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				e := newKafka()
				waits := func(n int, want time.Duration) {
					t.Helper()
					var last Admission
					for range n {
						last = e.Admit("L", peer, time.Now())
					}
					if off := (last.Wait - want).Abs(); last.Rejected || off > time.Microsecond {
						t.Errorf("the last of %d: %+v, want %v", n, last, want)
					}
				}
				rates(e, 100)
				waits(1050, 500*time.Millisecond)
				rates(e, 200)
				waits(1, 255*time.Millisecond)
				rates(e, 0)
				waits(10, 0)
				rates(e, 100)
				waits(1000, 0)
				waits(1, 10*time.Millisecond)
			})
		})
	}
}

func TestAddressKeepsBucketAcrossQuotaChanges(t *testing.T) {
	e, key := newKafka(), kafka.ConnectionCreationRate
	now := e.clock.Start.Add(time.Minute)
	rejected := func() int {
		n := 0
		for range 50 {
			if e.Admit("L", peer, now).Rejected {
				n++
			}
		}
		return n
	}
	setQuotaAt(t, e, now, "ip", key, 2)
	if got := rejected(); got != 30 {
		t.Errorf("the default: %d rejected, want 30", got)
	}
	setQuotaAt(t, e, now, "ip=10.1.2.3", key, 4)
	if got := rejected(); got != 50 {
		t.Errorf("with its own higher quota: %d rejected, want 50 because the bucket is still empty", got)
	}
	now = now.Add(5 * time.Second)
	if got := rejected(); got != 30 {
		t.Errorf("5 s later: %d rejected, want 30", got)
	}
	setQuotaAt(t, e, now, "ip=10.1.2.3", key, 0)
	now = now.Add(5 * time.Second)
	if got := rejected(); got != 40 {
		t.Errorf("back at the default: %d rejected, want 40", got)
	}
	setQuotaAt(t, e, now, "ip", key, 0)
	if got := rejected(); got != 0 {
		t.Errorf("without a quota: %d rejected", got)
	}
}

func TestUserModelEnforcesAcceptRates(t *testing.T) {
	e := newEnforcer()
	now := e.clock.Start.Add(time.Minute)
	e.SetConnectionRates(1, nil)
	for range 10 {
		e.Admit("L", peer, now)
	}
	if a := e.Admit("L", peer, now); a.Rejected || a.Wait != time.Second {
		t.Errorf("%+v", a)
	}
	if _, err := e.ResolveAddress("1.2.3.4"); err != nil {
		t.Error(err)
	}
}

func TestAddressBucketsAreBounded(t *testing.T) {
	e := newKafka()
	e.options.ClientMemory = 1 << 20
	now := e.clock.Start.Add(time.Minute)
	setQuota(t, e, "ip", kafka.ConnectionCreationRate, 1)
	for i := range uint32(e.options.maxUnconfigured() + 1000) {
		e.Admit("L", netip.AddrFrom4([4]byte{byte(i >> 24), byte(i >> 16), byte(i >> 8), byte(i)}), now)
	}
	if got := len(e.accounts.all); got != e.options.maxUnconfigured()+1 {
		t.Errorf("%d accounts", got)
	}
	if a := e.Admit("L", netip.MustParseAddr("200.1.1.1"), now); !a.Rejected {
		t.Error("addresses beyond the bound do not share a bucket")
	}
	e.lookup = fakeLookup
	setQuota(t, e, "ip=six.example", kafka.ConnectionCreationRate, 1)
	for range 10 {
		if a := e.Admit("L", netip.MustParseAddr("fe80::2"), now); a.Rejected {
			t.Fatal("an address with its own quota uses the overflow bucket")
		}
	}
	if a := e.Admit("L", netip.MustParseAddr("fe80::2%eth0"), now); !a.Rejected {
		t.Error("an address with its own quota is not limited")
	}
}

func TestConcurrentAdmitIsExact(t *testing.T) {
	e := New(model.Kafka(model.DefaultWindows()), DefaultOptions(), zap.NewNop(), nil)
	now := e.clock.Start.Add(time.Minute)
	setQuotaAt(t, e, now, "ip=10.1.2.3", kafka.ConnectionCreationRate, 20)
	var all sync.WaitGroup
	var mu sync.Mutex
	accepted := 0
	for range 8 {
		all.Go(func() {
			for range 100 {
				e.Admit("L", netip.MustParseAddr("10.9.9.9"), now)
				if !e.Admit("L", peer, now).Rejected {
					mu.Lock()
					accepted++
					mu.Unlock()
				}
			}
		})
	}
	for i := range 50 {
		setQuotaAt(t, e, now, "ip=10.9.9.9", kafka.ConnectionCreationRate, float64(i+1))
		e.SetConnectionRates(float64(i+1e6), nil)
	}
	all.Wait()
	if accepted != 200 {
		t.Errorf("%d were accepted, want 200", accepted)
	}
}
