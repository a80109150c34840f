package turns

import (
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestBusyTenantsGetTimeByWeight(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		var q fairQueue
		var accounts []*account
		heaviest, conns := 0.0, 0
		for range 2 + random.IntN(4) {
			a := &account{tenant: Tenant{Weight: []float64{1, 1, 3, 1000}[random.IntN(4)]}}
			accounts = append(accounts, a)
			heaviest = max(heaviest, a.tenant.Weight)
			cost := time.Duration(100+random.IntN(400)) * time.Microsecond
			for range 1 + random.IntN(64) {
				q.push(&Conn{account: a, cost: cost})
				conns++
			}
		}
		perWeight, served := map[*account]float64{}, map[*Conn]bool{}
		for range 50_000 {
			conn := q.pop()
			perWeight[conn.account] += conn.cost.Seconds() / max(conn.account.tenant.Weight, heaviest/10)
			served[conn] = true
			q.push(conn)
		}
		for i, a := range accounts {
			if ratio := perWeight[a] / perWeight[accounts[0]]; math.Abs(ratio-1) > 0.01 {
				t.Errorf("seed %d: tenant %d got %.3f of the first one's time per weight", seed, i, ratio)
			}
		}
		if len(served) != conns {
			t.Errorf("seed %d: %d of %d connections had a turn", seed, len(served), conns)
		}
	}
}

func TestClientIDsDivideOnePart(t *testing.T) {
	var q fairQueue
	pool := &Conn{account: &account{tenant: Tenant{Pool: "shop", Weight: 1}}, cost: Slice}
	q.push(pool)
	for i := range 40 {
		q.push(&Conn{account: &account{tenant: Tenant{ClientID: fmt.Sprint("producer-", i), Weight: 1}}, cost: Slice})
	}
	for len(q.waiting) > 1+20 {
		if q.pop() == pool {
			q.push(pool)
		}
	}
	turns := map[*Conn]float64{}
	for range 40_000 {
		conn := q.pop()
		turns[conn]++
		q.push(conn)
	}
	for _, a := range q.waiting {
		want := 1000.0
		if a == pool.account {
			want = 20_000
		}
		if got := turns[a.queue.peek()]; math.Abs(got/want-1) > 0.01 {
			t.Errorf("%+v got %g turns, want %g", a.tenant, got, want)
		}
	}
}

func TestEachOfManyClientIDsGetsAHundredth(t *testing.T) {
	var q fairQueue
	pool := &Conn{account: &account{tenant: Tenant{Pool: "shop", Weight: 1}}, cost: Slice}
	q.push(pool)
	for i := range 300 {
		q.push(&Conn{account: &account{tenant: Tenant{ClientID: fmt.Sprint("producer-", i), Weight: 1}}, cost: Slice})
	}
	turns := map[*account]int{}
	for turns[pool.account] < 10_000 {
		conn := q.pop()
		turns[conn.account]++
		q.push(conn)
	}
	for _, a := range q.waiting {
		if a != pool.account && turns[a] != 100 {
			t.Fatalf("%s got %d turns beside the pool's 10,000, want 100", a.tenant.ClientID, turns[a])
		}
	}
}

func TestHeartbeatOvertakesItsTenantsProducers(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		var q connQueue
		produce := func(conn *Conn) {
			conn.cost = maxCost - time.Duration(random.Int64N(1+int64(seed%2)*int64(maxCost/10)))
			q.push(conn)
		}
		for range 100 {
			produce(new(Conn))
		}
		heartbeat := &Conn{cost: 30 * time.Microsecond}
		for range 100 {
			for range random.IntN(100) {
				produce(q.pop())
			}
			q.push(heartbeat)
			waited := 0
			for ; q.peek() != heartbeat; waited++ {
				produce(q.pop())
			}
			q.pop()
			if waited > 5 {
				t.Fatalf("seed %d: the heartbeat waited for %d of 100 producers, want at most 5", seed, waited)
			}
		}
	}
}

func TestNoConnectionWaitsForMoreThanTwoRounds(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		var q connQueue
		since := map[*Conn]time.Duration{}
		for range 2 + random.IntN(200) {
			conn := &Conn{cost: maxCost >> random.IntN(10)}
			since[conn] = 0
			q.push(conn)
		}
		round := q.backlog
		for q.served < 10*round {
			conn := q.pop()
			if waited := q.served - since[conn]; waited > 2*round {
				t.Fatalf("seed %d: a turn of %v waited %v, and a round takes %v", seed, conn.cost, waited, round)
			}
			since[conn] = q.served
			q.push(conn)
		}
		for conn, last := range since {
			if q.served-last > 2*round {
				t.Fatalf("seed %d: a turn of %v still waits", seed, conn.cost)
			}
		}
	}
}

// One turn in fifty is preempted, and seems a hundred times as long.
func TestEqualConnectionsWaitEquallyDespiteNoise(t *testing.T) {
	const conns = 1000
	random := rand.New(rand.NewPCG(1, 0))
	var q connQueue
	request := func(conn *Conn) {
		conn.AddWork(time.Duration(20+random.IntN(20)) * time.Microsecond)
		if random.IntN(50) == 0 {
			conn.AddWork(3 * time.Millisecond)
		}
		conn.endTurn()
		q.push(conn)
	}
	for range conns {
		request(new(Conn))
	}
	lastTurn := map[*Conn]int{}
	var waits []int
	for turn := range 30 * conns {
		conn := q.pop()
		if turn >= 10*conns {
			waits = append(waits, turn-lastTurn[conn])
		}
		lastTurn[conn] = turn
		request(conn)
	}
	slices.Sort(waits)
	if p99 := waits[len(waits)*99/100]; p99 > conns*5/4 {
		t.Errorf("the p99 of the waits is %d turns, want at most a quarter above the round of %d", p99, conns)
	}
}

func TestTenantPaysForTheLastTurnOfAConnection(t *testing.T) {
	for saturatedUntil, want := range map[int64]time.Duration{math.MaxInt64: Slice, 0: 0} {
		cpu := NewCPU(func() {})
		cpu.saturatedUntil.Store(saturatedUntil)
		var short, long Conn
		cpu.Assign(&short, Tenant{User: "a", Weight: 1})
		cpu.Assign(&long, Tenant{User: "a", Weight: 1})
		short.AddWork(Slice)
		cpu.Assign(&short, Tenant{})
		cpu.queue.charge(&long)
		cpu.queue.charge(&long)
		if got := long.account.used; got != want {
			t.Errorf("saturated until %d: got a charge of %v, want %v", saturatedUntil, got, want)
		}
	}
}

func TestQuietTenantPassesUntilItsCreditIsUsed(t *testing.T) {
	var q fairQueue
	busy := &account{tenant: Tenant{Weight: 1}}
	q.push(&Conn{account: busy, cost: Slice})
	for range 1000 {
		q.push(q.pop())
	}
	if q.pass(&Conn{account: busy}) {
		t.Error("a connection passed those of its tenant that wait")
	}
	quiet := &Conn{account: &account{tenant: Tenant{Weight: 1}}, cost: Slice}
	passed := 0
	for passed < 100 && q.pass(quiet) {
		passed++
	}
	if want := int(maxCredit/Slice) + 2; passed != want {
		t.Errorf("got %d turns without a wait, want %d", passed, want)
	}
}

func TestTurnsNeedSeveralTenantsAndSaturation(t *testing.T) {
	for _, tt := range []struct {
		neighbor   string
		processors int
		work       time.Duration // per millisecond
		want       bool
	}{
		{"b", 1, time.Millisecond, true},
		{"a", 1, time.Millisecond, false},
		{"b", 1, time.Millisecond / 2, false},
		{"b", 2, time.Millisecond, false},
	} {
		t.Run(fmt.Sprint(tt), func(t *testing.T) {
			defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(tt.processors))
			cpu := NewCPU(func() {})
			defer cpu.Wait()
			var conn, neighbor Conn
			cpu.Assign(&conn, Tenant{User: "a", Weight: 1})
			cpu.Assign(&neighbor, Tenant{User: tt.neighbor, Weight: 1})
			now, got := cpu.epoch, false
			for range 30 {
				now = now.Add(time.Millisecond)
				conn.AddWork(tt.work)
				got = cpu.Take(&conn, now, true)
			}
			if got != tt.want {
				t.Errorf("got turns = %t, want %t", got, tt.want)
			}
			if cpu.Take(&conn, now.Add(saturatedFor), true) {
				t.Error("turns outlast the load")
			}
			cpu.Assign(&neighbor, Tenant{})
			if cpu.Take(&conn, now, true) {
				t.Error("turns outlast the neighbor")
			}
		})
	}
}

func TestEachIdleProcessorStartsATurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		idle := make(chan struct{})
		cpu := NewCPU(func() { <-idle })
		cpu.saturatedUntil.Store(math.MaxInt64)
		cpu.Assign(new(Conn), Tenant{User: "quiet", Weight: 1})
		var started atomic.Int32
		for range 100 {
			conn := new(Conn)
			cpu.Assign(conn, Tenant{User: "busy", Weight: 1})
			conn.AddWork(Slice)
			go func() {
				cpu.Take(conn, time.Now(), true)
				started.Add(1)
			}()
		}
		synctest.Wait()
		for _, step := range []struct {
			otherWork time.Duration
			want      int32
		}{{0, 1}, {0, 1}, {50 * Slice, 50}} {
			time.Sleep(Slice + step.otherWork)
			idle <- struct{}{}
			synctest.Wait()
			if got := started.Swap(0); got != step.want {
				t.Errorf("after %v of other work: got %d turns, want %d", step.otherWork, got, step.want)
			}
		}
		cpu.processors.Store(64)
		idle <- struct{}{}
		synctest.Wait()
		if got := started.Load(); got != 8 {
			t.Errorf("with 64 processors: got %d turns, want 8", got)
		}
		close(idle)
		cpu.Wait()
	})
}

func TestIdleTenantCausesNoTurns(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		cpu := NewCPU(func() {})
		defer cpu.Wait()
		var busy [2]Conn
		var quiet, idle Conn
		cpu.Assign(&busy[0], Tenant{User: "busy", Weight: 1})
		cpu.Assign(&busy[1], Tenant{User: "busy", Weight: 1})
		cpu.Assign(&quiet, Tenant{User: "quiet", Weight: 1})
		cpu.Assign(&idle, Tenant{User: "idle", Weight: 1})
		expectTurns := func(when string, want time.Duration) {
			var got time.Duration
			for i := range 2 * activeFor / loadWindow {
				busy[i%2].AddWork(loadWindow)
				if cpu.Take(&busy[i%2], time.Now(), true) {
					got += loadWindow
				}
				time.Sleep(loadWindow)
			}
			if got != want {
				t.Errorf("%s: got turns for %v, want %v", when, got, want)
			}
		}
		time.Sleep(activeFor)
		expectTurns("beside idle tenants", 0)
		cpu.Take(&quiet, time.Now(), false)
		expectTurns("after one request", activeFor)
	})
}

// BenchmarkDispatcher starts turns that claim a cost but do no work. Its rate thus tells how many
// processors the dispatcher could keep busy, on a machine with the given number. Extrapolated from
// two EPYC cores, that is about 60 with full turns, and 9 with requests of 20 us that each wait.
func BenchmarkDispatcher(b *testing.B) {
	for _, processors := range []int64{8, 64} {
		for _, cost := range []time.Duration{Slice, Slice / 10} {
			b.Run(fmt.Sprintf("processors=%d/turn=%v", processors, cost), func(b *testing.B) {
				poller, err := OpenPoller()
				if err != nil {
					b.Fatal(err)
				}
				defer poller.Close()
				cpu := NewCPU(poller.AwaitIdle)
				defer cpu.Wait()
				cpu.processors.Store(processors)
				cpu.saturatedUntil.Store(math.MaxInt64)
				conns := make([]Conn, 256)
				for i := range conns {
					cpu.Assign(&conns[i], Tenant{User: fmt.Sprint(i % 4), Weight: 1})
				}
				var taken atomic.Int64
				var running sync.WaitGroup
				for i := range conns {
					running.Go(func() {
						for taken.Add(1) <= int64(b.N) {
							conns[i].AddWork(cost)
							cpu.Take(&conns[i], cpu.epoch, true) // no loadWindow ends
						}
					})
				}
				running.Wait()
				b.ReportMetric(float64(b.N)*cost.Seconds()/b.Elapsed().Seconds(), "processors-fed")
			})
		}
	}
}
