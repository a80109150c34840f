package turns

import (
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/limit/process"
)

// fakeProcess is a process whose test adds the time that it uses and is denied.
type fakeProcess struct {
	mu           sync.Mutex
	limit        process.Limit
	used, denied time.Duration
	usual, set   int // processors
	reads        int // of files
}

func locked[T any](p *fakeProcess, f func() T) T {
	p.mu.Lock()
	defer p.mu.Unlock()
	return f()
}

func (p *fakeProcess) update(f func()) { locked(p, func() any { f(); return nil }) }

func (p *fakeProcess) Limit() process.Limit {
	return locked(p, func() process.Limit { p.reads++; return p.limit })
}

func (p *fakeProcess) Denied() time.Duration {
	return locked(p, func() time.Duration { p.reads++; return p.denied })
}

func (p *fakeProcess) Used() time.Duration { return locked(p, func() time.Duration { return p.used }) }
func (p *fakeProcess) SetProcessors(n int) { p.update(func() { p.set = n }) }

func (p *fakeProcess) Processors() int {
	return locked(p, func() int {
		if p.set > 0 {
			return p.set
		}
		return p.usual
	})
}

func usualLimit(cores float64) process.Limit { return process.Limit{Cores: cores, Period: maxPeriod} }

// followedCPU has the tenants busy and quiet. The test's goroutine sends the requests of both.
type followedCPU struct {
	*CPU
	*fakeProcess
	busy, quiet Conn
}

// follow runs test in virtual time, on a process with 32 processors.
func follow(t *testing.T, limit process.Limit, test func(*testing.T, *followedCPU)) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2)) // so only the limit can saturate one connection
	defer reachedLimit.Store(nil)
	synctest.Test(t, func(t *testing.T) {
		c := &followedCPU{CPU: NewCPU(func() {}), fakeProcess: &fakeProcess{limit: limit, usual: 32}}
		c.Assign(&c.busy, Tenant{User: "busy", Weight: 1})
		c.Assign(&c.quiet, Tenant{User: "quiet", Weight: 1})
		stop := make(chan struct{})
		var following sync.WaitGroup
		following.Go(func() { c.Follow(c.fakeProcess, stop) })
		time.Sleep(2 * activeFor)
		test(t, c)
		close(stop)
		following.Wait()
		c.Wait()
		if got := c.Processors(); got != c.usual {
			t.Errorf("Follow has left %d processors, want %d", got, c.usual)
		}
	})
}

// serve runs a request on a whole core, and returns how long it has waited for its turn.
func (c *followedCPU) serve(conn *Conn, work time.Duration) time.Duration {
	start := time.Now()
	c.Take(conn, start, true)
	waited := time.Since(start)
	time.Sleep(work)
	conn.AddWork(work)
	c.update(func() { c.used += work })
	return waited
}

// flood returns the cores that the tenant busy gets in a second, beside the tenant quiet or alone.
func (c *followedCPU) flood(t *testing.T, besideQuiet bool) (cores float64) {
	start, used := time.Now(), c.Used()
	for i := 0; time.Since(start) < time.Second; i++ {
		c.serve(&c.busy, Slice)
		if besideQuiet && i%20 == 0 {
			if waited := c.serve(&c.quiet, Slice/10); waited > 0 {
				t.Fatalf("the quiet tenant has waited %v", waited)
			}
		}
	}
	return float64(c.Used()-used) / float64(time.Since(start))
}

func TestFloodBesideAnotherTenantFollowsTheLimit(t *testing.T) {
	follow(t, usualLimit(0.25), func(t *testing.T, c *followedCPU) {
		for _, step := range []struct {
			limit      process.Limit
			cores      float64
			processors int
		}{{usualLimit(0.25), 0.25 * pacedPart, 1}, {usualLimit(0.7), 0.7 * pacedPart, 1}, {process.Limit{}, 1, 32}} {
			c.update(func() { c.limit = step.limit })
			c.flood(t, true)
			c.flood(t, true)
			if got := c.flood(t, true); math.Abs(got/step.cores-1) > 0.02 || c.Processors() != step.processors {
				t.Errorf("under %v: got %.3f cores and %d processors, want %.3f and %d",
					step.limit, got, c.Processors(), step.cores, step.processors)
			}
		}
	})
}

// Each request of the flood takes three times its measured cost, and the quiet tenant's syncs take half of the limit.
func TestFloodStaysBelowTheLimitWithItsSyncs(t *testing.T) {
	const limit = 0.25
	follow(t, usualLimit(limit), func(t *testing.T, c *followedCPU) {
		start, used := time.Now(), c.Used()
		for last := start; time.Since(start) < 10*time.Second; {
			c.serve(&c.busy, Slice)
			c.serve(&c.quiet, Slice/100)
			c.update(func() { c.used += 2*Slice + time.Duration(limit/2*float64(time.Since(last))) })
			last = time.Now()
		}
		if got := float64(c.Used()-used) / float64(time.Since(start)); math.Abs(got/(limit*pacedPart)-1) > 0.02 {
			t.Errorf("got %.3f cores, want %.3f", got, limit*pacedPart)
		}
	})
}

func TestTurnsKeepTheWholeFloorBesideCompaction(t *testing.T) {
	const limit, work = 0.25, 5 * time.Millisecond
	follow(t, usualLimit(limit), func(t *testing.T, c *followedCPU) {
		start := time.Now()
		last := start
		c.awaitIdle = func() {
			time.Sleep(2*work + hogTime)
			c.update(func() { c.used += time.Since(last) })
			last = time.Now()
		}
		var got time.Duration
		for ; time.Since(start) < time.Minute; got += work {
			c.serve(&c.busy, work)
			c.Take(&c.quiet, time.Now(), false)
		}
		if cores := float64(got) / float64(time.Since(start)); math.Abs(cores/(limit*pacedFloor)-1) > 0.05 {
			t.Errorf("got %.3f cores, want %.3f", cores, limit*pacedFloor)
		}
	})
}

func TestLoneTenantIsLeftToTheKernel(t *testing.T) {
	follow(t, usualLimit(0.25), func(t *testing.T, c *followedCPU) {
		expectAll := func(when string) {
			if got := c.flood(t, false); got != 1 || c.Processors() != c.usual {
				t.Errorf("%s: got %.3f cores and %d processors, want no restraint", when, got, c.Processors())
			}
		}
		expectAll("beside an idle tenant")
		c.flood(t, true)
		for range activeFor/time.Second + 1 {
			c.flood(t, false)
		}
		expectAll("after the other has fallen silent")
	})
}

func TestBurstWithinTheLimitIsNotPaced(t *testing.T) {
	follow(t, usualLimit(0.25), func(t *testing.T, c *followedCPU) {
		for range 10 {
			c.serve(&c.quiet, Slice)
			for range 12 * time.Millisecond / Slice {
				if waited := c.serve(&c.busy, Slice); waited > 0 {
					t.Fatalf("a burst of half the limit has waited %v", waited)
				}
			}
			time.Sleep(2 * maxPeriod)
		}
	})
}

func TestIdleProcessReadsNoFiles(t *testing.T) {
	follow(t, usualLimit(0.25), func(t *testing.T, c *followedCPU) {
		for range 60 { // heartbeats
			c.serve(&c.busy, Slice)
			c.serve(&c.quiet, Slice)
			time.Sleep(time.Second)
		}
		if got := locked(c.fakeProcess, func() int { return c.reads }); got != 1 {
			t.Errorf("got %d reads, want only the first of the limit", got)
		}
	})
}

func TestWaitNamesTheLimitOnlyWhileItIsReached(t *testing.T) {
	follow(t, usualLimit(0.5), func(t *testing.T, c *followedCPU) {
		var cpu, disk Waits
		defer cpu.Begin(ForCPU).End()
		defer disk.Begin(ForDisk).End()
		expect := func(when, want string) {
			if got := cpu.Longest().What() + ", " + disk.Longest().What(); got != want {
				t.Errorf("%s: got %q, want %q", when, got, want)
			}
		}
		c.serve(&c.busy, 200*time.Millisecond)
		time.Sleep(2 * slowInterval)
		expect("below the limit", "cpu, disk")
		c.flood(t, false)
		c.flood(t, false)
		expect("at the limit", "cpu limit, disk")
		time.Sleep(waitWindow + slowInterval)
		expect("later", "cpu, disk")
	})
}

// crowd keeps every processor busy. cores returns what the kernel gives to so many threads. It returns the
// numbers of processors at each loadWindow.
func (c *followedCPU) crowd(length time.Duration, cores func(threads float64) float64) (processors []int) {
	for range length / loadWindow {
		n := c.Processors()
		processors = append(processors, n)
		time.Sleep(loadWindow)
		running := min(cores(float64(n)), float64(n))
		c.update(func() {
			c.used += time.Duration(running * float64(loadWindow))
			c.denied += time.Duration((float64(n) - running) * float64(loadWindow))
		})
		c.Take(&c.busy, time.Now(), false)
		c.Take(&c.quiet, time.Now(), false)
		synctest.Wait()
	}
	return processors
}

func constantly(cores float64) func(float64) float64 { return func(float64) float64 { return cores } }

func TestProcessorsFollowTheCores(t *testing.T) {
	follow(t, process.Limit{}, func(t *testing.T, c *followedCPU) {
		if got := c.crowd(time.Second, constantly(1)); got[3*sampleInterval/loadWindow] != 1 {
			t.Errorf("got %v processors, want 1 after three samples", got)
		}
		for _, step := range []struct {
			cores float64
			want  int
		}{{0.3, 1}, {6, 6}, {2.5, 3}, {1, 1}, {100, 32}} {
			c.crowd(maxProbeDelay+time.Second, constantly(step.cores))
			got := c.crowd(time.Minute, constantly(step.cores))
			fits := func(n int) bool { return n == step.want }
			others := slices.DeleteFunc(slices.Clone(got), fits)
			if len(others) > len(got)/20 || slices.Max(got) > c.usual {
				t.Errorf("on %g cores: got %v in %d of %d windows, want %d processors except for probes",
					step.cores, slices.Compact(others), len(others), len(got), step.want)
			}
		}
	})
}

func TestShortCrowdCostsACoreOnlyBriefly(t *testing.T) {
	follow(t, process.Limit{}, func(t *testing.T, c *followedCPU) {
		for pause := range 8 { // the crowd falls into each part of the time between two probes
			c.crowd(15*time.Second+time.Duration(pause)*maxProbeDelay/8, constantly(2))
			got := c.crowd(4*sampleInterval, constantly(1))
			got = append(got, c.crowd(2*maxProbeDelay, constantly(2))...)
			windows := len(slices.DeleteFunc(got, func(n int) bool { return n > 1 }))
			if lost := time.Duration(windows) * loadWindow; lost == 0 || lost > 2*minProbeDelay {
				t.Errorf("got one processor for %v, want about %v", lost, minProbeDelay)
			}
		}
	})
}

func TestSingleBadSamplesCostNoCore(t *testing.T) {
	var g governor
	now := time.Unix(0, 0)
	n := g.next(8, demand{1.5, 5}, now)
	for i := range 100 {
		now = now.Add(sampleInterval)
		running := map[bool]float64{true: 1.2, false: 1.45}[i%10 == 9]
		if n = g.next(n, demand{running, 2 - running}, now); n != 2 {
			t.Fatalf("got %d processors after sample %d, want 2", n, i)
		}
	}
}

func TestVaryingCoresBringFewMoreProbes(t *testing.T) {
	const length = 10 * time.Minute
	for _, cores := range []float64{1, 1.5, 2, 2.25, 2.5, 4, 6} {
		random := rand.New(rand.NewPCG(1, 2))
		var g governor
		n, probes := 32, 0
		for at := time.Duration(0); at < length; at += sampleInterval {
			running := min(float64(n), cores*(0.85+0.3*random.Float64()))
			next := min(g.next(n, demand{running, float64(n) - running}, time.Unix(0, 0).Add(at)), 32)
			if next > n {
				probes++
			}
			n = next
		}
		if most := int(length/maxProbeDelay) * 3 / 2; probes == 0 || probes > most {
			t.Errorf("on about %g cores: got %d probes, want some, and at most %d", cores, probes, most)
		}
	}
}

func TestTwoProcessorsStayUnlessTheyGetLittle(t *testing.T) {
	for cores, want := range map[float64]int{0.8: 2, 0.3: 1} {
		follow(t, process.Limit{}, func(t *testing.T, c *followedCPU) {
			c.update(func() { c.usual = 2 })
			if got := slices.Min(c.crowd(2*time.Second, constantly(cores))); got != want {
				t.Errorf("on %g cores: got %d processors, want %d", cores, got, want)
			}
		})
	}
}

func TestProcessorsReturnWhenTheTenantsStop(t *testing.T) {
	follow(t, process.Limit{}, func(t *testing.T, c *followedCPU) {
		c.crowd(time.Second, constantly(1))
		time.Sleep(activeFor + slowInterval)
		if got := c.Processors(); got != c.usual {
			t.Errorf("got %d processors, want %d", got, c.usual)
		}
	})
}

func TestProcessorsStayWhereTheKernelDividesByThreads(t *testing.T) {
	follow(t, process.Limit{}, func(t *testing.T, c *followedCPU) {
		beside128 := func(threads float64) float64 { return 32 * threads / (threads + 128) }
		got := c.crowd(time.Minute, beside128)
		if fewer := slices.DeleteFunc(slices.Clone(got), func(n int) bool { return n == c.usual }); len(fewer) > len(got)/20 {
			t.Errorf("got fewer than %d processors in %d of %d windows", c.usual, len(fewer), len(got))
		}
	})
}

func TestTimeWithoutACoreEarnsNoTurns(t *testing.T) {
	const wait = 50 * time.Millisecond
	for name, restrain := range map[string]func(*testing.T, *followedCPU){
		"limit":    func(t *testing.T, c *followedCPU) { c.flood(t, true) },
		"neighbor": func(_ *testing.T, c *followedCPU) { c.crowd(time.Second, constantly(1)) },
	} {
		limit := map[string]process.Limit{"limit": usualLimit(0.5)}[name]
		follow(t, limit, func(t *testing.T, c *followedCPU) {
			restrain(t, c)
			c.Wait()
			c.keepPace(time.Now(), 0)
			for _, work := range []time.Duration{0, wait} {
				time.Sleep(wait)
				c.update(func() { c.used += work })
				if got := c.keepPace(time.Now(), wait); got != work {
					t.Errorf("%s: got %v of work in a wait of %v, want %v", name, got, wait, work)
				}
			}
		})
	}
}
