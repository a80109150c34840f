package sockbuf

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

const (
	requestBytes = 800_000
	burst        = 14_000 // the first window, which crosses any link at once
)

// site is devices that each send one request. The first few have memory, and are read at once.
type site struct {
	*broker
	reading, waiting []*client
	rate             int // bytes per second, of each device's link or of the one for all
	shared           bool
}

func (b *broker) newSite(tenant string, reading, waiting, rate int, shared bool) *site {
	s := &site{broker: b, reading: b.fleet(tenant, near, reading), rate: rate, shared: shared}
	for _, c := range s.reading {
		c.Receiving(c.tenant, requestBytes, true, b.now)
	}
	s.join(tenant, waiting)
	return s
}

func (s *site) join(tenant string, size int) {
	for _, c := range s.fleet(tenant, near, size) {
		c.BeginWait(c.tenant, Wait{Lacking: requestBytes}, s.now)
		c.unread = burst
		s.waiting = append(s.waiting, c)
	}
}

// carry moves the bytes of one tendInterval.
func (s *site) carry() {
	senders := len(s.reading)
	for _, c := range s.waiting {
		if c.WindowOpen() {
			senders++
		}
	}
	each := s.rate / int(time.Second/tendInterval)
	if s.shared {
		each /= max(senders, 1)
	}
	for _, c := range s.reading {
		c.total += uint64(each)
	}
	for _, c := range s.waiting {
		c.silence += tendInterval
		if bytes := min(each, c.holding()-c.unread); bytes > 0 {
			c.unread += bytes
			c.total += uint64(bytes)
			c.silence = 0
		}
	}
}

func (s *site) run(d time.Duration, others ...*site) {
	for range d / tendInterval {
		for _, each := range append(others, s) {
			each.carry()
		}
		s.pass(tendInterval)
	}
}

func (s *site) arriving() (n int) {
	for _, c := range s.waiting {
		if c.size > initial {
			n++
		}
	}
	return n
}

func TestWaitingRequestsArriveUnlessTheyShareAFullLink(t *testing.T) {
	for _, tt := range []struct {
		name             string
		reading, waiting int
		rate, waste      int
		shared           bool
		none, all        time.Duration // until when none has a buffer, and from when all have one
	}{
		{"1 Mbit/s each", 8, 50, 125_000, 0, false, 0, 500 * time.Millisecond},
		{"with a wasteful driver", 8, 50, 125_000, 5, false, 0, 500 * time.Millisecond},
		{"250 kbit/s each", 8, 50, 31_000, 0, false, time.Second, 3 * time.Second},
		{"a few of those", 8, 6, 31_000, 0, false, time.Second, 2 * time.Second},
		{"one of those alone", 0, 1, 31_000, 0, false, time.Second, 3 * time.Second},
		{"20 Mbit/s for all", 18, 50, 2_500_000, 0, true, patientOnSharedLink - tendInterval, patientOnSharedLink},
		{"1 Gbit/s for all", 18, 50, 125_000_000, 0, true, 0, 500 * time.Millisecond},
	} {
		s := newBroker().newSite("a", tt.reading, tt.waiting, tt.rate, tt.shared)
		for _, c := range s.waiting {
			c.waste = tt.waste
		}
		if s.run(tt.none); s.arriving() > 0 {
			t.Errorf("%s: %d requests have a buffer after %v, want none", tt.name, s.arriving(), tt.none)
		}
		if s.run(tt.all - tt.none); s.arriving() < tt.waiting {
			t.Errorf("%s: %d requests have a buffer after %v, want all %d", tt.name, s.arriving(), tt.all, tt.waiting)
		}
	}
}

func TestSteadyProducersDoNotHideSeparateLinks(t *testing.T) {
	for name, tt := range map[string]struct {
		size      int
		mayBeSlow bool
	}{
		"fast requests":  {130_000, false},
		"small requests": {4000, true},
	} {
		s := newBroker().newSite("a", 8, 50, 31_000, false)
		producers := s.fleet("a", 20*time.Millisecond, 4)
		for range 3 * time.Second / tendInterval {
			for _, c := range producers {
				for range 400_000 / tt.size {
					c.total += uint64(tt.size)
					if c.Count(tt.size) {
						c.Receiving(c.tenant, tt.size, tt.mayBeSlow, s.now)
					}
				}
			}
			s.run(tendInterval)
		}
		if got := s.arriving(); got < len(s.waiting) {
			t.Errorf("%s: %d of %d waiting requests have a buffer, want all", name, got, len(s.waiting))
		}
	}
}

func TestEachTenantHasItsOwnLinks(t *testing.T) {
	b := newBroker()
	shared, separate := b.newSite("a", 18, 50, 2_500_000, true), b.newSite("b", 8, 30, 31_000, false)
	shared.run(5*time.Second, separate)
	if shared.arriving() > 0 || separate.arriving() < 30 {
		t.Errorf("%d requests arrive on the shared link and %d on the others, want none and all", shared.arriving(), separate.arriving())
	}
	for _, c := range append(shared.waiting, separate.waiting...) {
		c.endWait()
	}
	b.pass(sampleInterval)
	if len(b.links) > 0 {
		t.Errorf("the budget remembers the links of %d tenants without a waiting request", len(b.links))
	}
}

// The devices come one after another, so no crowd of senders stops at once.
func TestGradualFleetFindsItsLinks(t *testing.T) {
	for _, shared := range []bool{false, true} {
		t.Run(fmt.Sprint("shared ", shared), func(t *testing.T) {
			const reading, size = 8, 40
			s := newBroker().newSite("a", reading, 0, 31_000, false)
			if s.shared = shared; shared {
				s.rate = 600_000
			}
			for range size {
				s.join("a", 1)
				s.run(300 * time.Millisecond)
			}
			s.run(3 * time.Second)
			if got := s.arriving(); (shared && got > 2*reading) || (!shared && got < size) {
				t.Errorf("%d of %d waiting requests arrive beside %d others", got, size, reading)
			}
		})
	}
}

func TestSharedLinkOutlastsAPauseOfTheBroker(t *testing.T) {
	s := newBroker().newSite("a", 18, 50, 2_500_000, true)
	s.run(6 * time.Second)
	s.pass(time.Second)
	s.run(time.Second)
	if got := s.arriving(); got > 0 {
		t.Errorf("%d requests have a buffer, want none", got)
	}
}

func TestRequestWithoutEvidenceArrivesOnceItsClientIsPatient(t *testing.T) {
	s := newBroker().newSite("a", 0, 1, 0, false)
	s.waiting[0].unread = initial / 2
	s.waiting[0].silence = -time.Hour // it has taken very long
	if s.run(patient - tendInterval); s.arriving() > 0 {
		t.Error("it has a buffer too early")
	}
	if s.run(tendInterval); s.arriving() == 0 {
		t.Error("it has no buffer")
	}
}

// A closed window still lets a probe through now and then.
func TestRequestKeepsItsRateWhileTheBudgetIsFull(t *testing.T) {
	b := newBroker()
	first, later := b.fleet("a", far, 200), b.connect("a", far)
	waitForMemory(first, 600_000)
	b.pass(time.Second)
	waitForMemory([]*client{later}, 600_000)
	b.pass(2 * time.Second)
	later.silence = 0
	for _, c := range first {
		c.Close()
	}
	b.pass(tendInterval)
	if !later.holds(600_000) {
		t.Errorf("got a buffer of %d once the budget was free, want the request to fit", later.size)
	}
}

func TestRequestThatOvertakesGetsTheNextBuffer(t *testing.T) {
	b := newBroker()
	fleet := b.fleet("a", far, 200)
	waitForMemory(fleet, 600_000)
	b.pass(time.Second)
	retry := b.connect("a", far)
	waitForMemory([]*client{retry}, 600_000)
	retry.BeginWait(retry.tenant, Wait{Lacking: 600_000, Overtakes: true}, b.now)
	b.pass(time.Second)
	fleet[slices.IndexFunc(fleet, func(c *client) bool { return c.holds(600_000) })].Close()
	b.pass(tendInterval)
	if !retry.holds(600_000) {
		t.Errorf("got a buffer of %d, want the one that became free", retry.size)
	}
}

// The samples are those of 125 producers behind 20 Mbit/s, which time out after the third.
func TestDipOfAFullLinkIsNoSignOfSeparateOnes(t *testing.T) {
	var l links
	for _, s := range [][2]int{{117, 2748}, {87, 2411}, {61, 2362}, {47, 2024}, {45, 1494}, {50, 1643}, {86, 2420}} {
		l.add(sample{senders: s[0], rate: float64(s[1])})
	}
	if l.admit(patient, true) {
		t.Errorf("a waiting request may use the link, with the evidence %d", l.shared)
	}
}
