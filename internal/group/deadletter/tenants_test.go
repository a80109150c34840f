package deadletter_test

import (
	"testing"
	"time"

	"kaasd/internal/group/share"
	"kaasd/internal/quota/model"
	"kaasd/internal/tenant"
)

func TestHeadersHaveTheNamesThatTheTeamSees(t *testing.T) {
	run(t, func(n *node) {
		n.setTenant("web")
		n.setTenant("shop", "namespace=true", "imports=clicks=web.events,rates")
		n.reject("own")
		for _, topic := range []string{"web.events", "rates", "web.hidden"} {
			n.setTopic(topic)
			n.produce(topic, "secret")
			n.acknowledge("shop.g", topic, share.Reject)
		}
		n.setTenant("shop")
		n.reject("own")
		n.wantLetters("g jobs 0 own", "g clicks 0 null", "g rates 0 null", "g  0 null", "shop.g shop.jobs 1 own")
	})
}

func TestChangeOfTenantsStopsALetterOnItsWay(t *testing.T) {
	for taken, want := range map[string][]string{"shop.d": nil, "shop.g": nil, "shop.j": {"shop.g shop.jobs 0 null"}} {
		run(t, func(n *node) {
			release := n.holdLetters()
			n.reject("secret")
			n.setTenant("other", "prefix="+taken)
			release()
			sleep(time.Second)
			n.wantLetters(want...)
			n.want(state{written: int64(len(want)), dropped: 1 - int64(len(want))})
		})
	}
}

func TestLettersKeepToRateLimits(t *testing.T) {
	for name, limit := range map[string]func(*node){
		"tenant": func(n *node) { n.setTenant("shop", "produce=10000") },
		"tenant with an exempt owner": func(n *node) {
			n.setPolicy("exempt: {users: [alice]}")
			n.setTenant("shop", "produce=10000")
		},
		"limit of an active tenant": func(n *node) {
			n.setTenant("shop")
			n.reject("a")
			n.setPolicy("topics: [{name: shop.dlq, produce: 10000}]")
		},
		"topic rule":    func(n *node) { n.setPolicy("topics: [{name: shop.dlq, produce: 10000}]") },
		"owner's pool":  func(n *node) { n.setPolicy("pools: [{name: p, users: [alice], produce: 10000}]") },
		"owner's quota": func(n *node) { n.setPolicy("quotas: [{user: alice, produce: 10000}]") },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(n *node) {
				n.addQueue("web.")
				n.setTenant("web")
				limit(n)
				n.setGroup("shop.second", targetIs+"shop.dlq", copies)
				n.reject(kilobytes(1000)...)
				n.acknowledge("shop.second", "shop.jobs", share.Reject)
				sleep(100 * time.Second)
				if got := n.log("shop.dlq").Size(); got < 950_000 || got > 1_150_000 {
					n.t.Errorf("got %d bytes in 100 s, want 1 MB and a burst", got)
				}
				if a, b := n.state("shop.g"), n.state("shop.second"); min(a.written, b.written) < 200 {
					n.t.Errorf("the groups do not take turns: got %+v and %+v", a, b)
				}
				n.produce("web.jobs", kilobytes(1000)...)
				n.acknowledge("web.g", "web.jobs", share.Reject)
				if got := n.state("web.g"); got != (state{written: 1000}) {
					n.t.Errorf("another tenant waits: got %+v", got)
				}
				sleep(200 * time.Second)
				jobs := n.log("shop.jobs").Offsets().End
				n.want(state{written: jobs})
				if got := n.log("shop.dlq").Offsets().End; got != 2*jobs {
					n.t.Errorf("got %d letters, want %d", got, 2*jobs)
				}
				n.wantLogs()
			})
		})
	}
}

func TestLettersDoNotWaitForABackfill(t *testing.T) {
	for name, limit := range map[string]func(*node){
		"tenant":        func(n *node) { n.setTenant("shop", "users=alice", "produce=1MiB") },
		"topic rule":    func(n *node) { n.setPolicy("topics: [{name: shop.*, produce: 1MiB}]") },
		"owner's quota": func(n *node) { n.setPolicy("quotas: [{user: alice, produce: 1MiB}]") },
		"broker total":  func(n *node) { n.setPolicy("broker: {produce: 1MiB}") },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(n *node) {
				limit(n)
				n.setGroup("shop.g", targetIs+"shop.dlq")
				for range 40 {
					c := n.Quotas.Client(alice.User, "backfill")
					defer c.Close()
					c.ChargeTopic("shop.history", 1<<20, time.Now())
					c.Charge(model.Produce, 1<<20, time.Now())
				}
				for range 6 { // a tenth of a second each
					n.reject(kilobytes(100)...)
				}
				sleep(400 * time.Millisecond)
				n.want(state{written: 600})
			})
		})
	}
}

func TestFullTeamStillDrainsItsQueue(t *testing.T) {
	for cause, setFull := range map[string]func(*node, bool){
		"max_storage": func(n *node, full bool) {
			n.setTenant("shop", map[bool]string{true: "max_storage=1MiB", false: "max_storage=1GiB"}[full])
		},
		"KAFKA_STORAGE_ERROR": func(n *node, full bool) {
			n.fs.SetFree(map[bool]int64{true: 7 << 20, false: 1 << 40}[full])
			sleep(2 * time.Second)
		},
	} {
		run(t, func(n *node) {
			n.reject(kilobytes(1000)...)
			size := n.log("shop.dlq").Size()
			rejectWhileFull := func() {
				setFull(n, false)
				n.produce("shop.jobs", "a")
				setFull(n, true)
				n.reject()
			}
			rejectWhileFull()
			sleep(59 * time.Second)
			n.want(state{written: 1000, lag: 1})
			sleep(2 * time.Second)
			n.want(state{written: 1000, dropped: 1})
			rejectWhileFull()
			n.want(state{written: 1000, dropped: 2})
			n.wantLogs(cause)
			if got := n.log("shop.dlq").Size(); got != size {
				n.t.Errorf("the target has grown from %d to %d bytes", size, got)
			}

			setFull(n, false)
			n.reject("a")
			rejectWhileFull()
			sleep(50 * time.Second)
			setFull(n, false)
			sleep(time.Second)
			n.want(state{written: 1002, dropped: 2})
		})
	}
}

func TestLettersFillAStorageLimitBeforeAnyIsDropped(t *testing.T) {
	run(t, func(n *node) {
		n.setTenant("shop", "max_storage=4MiB")
		n.reject(kilobytes(3000)...)
		free := 4<<20 - n.Tenants.Total(tenant.Storage)
		if free < 0 || free > 1300 {
			n.t.Errorf("got %d free bytes, want less than a letter", free)
		}
		written := n.log("shop.dlq").Offsets().End
		sleep(62 * time.Second)
		n.want(state{written: written, dropped: 3000 - written})
	})
}

func TestAutoCreatedTargetCountsForTheOwner(t *testing.T) {
	run(t, func(n *node) {
		n.setTopic("auto", enabled, "kaasd.auto.created=true")
		n.setGroup("shop.g", targetIs+"auto")
		n.reject("a")
		if got := n.topic("auto").Origin.RecordOwner(); got != alice {
			n.t.Errorf("got the owner %v, want %v", got, alice)
		}
	})
}
