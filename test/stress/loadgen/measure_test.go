package main

import (
	"math"
	"strings"
	"testing"
	"time"

	"kaasd/internal/codec/message"

	"github.com/google/go-cmp/cmp"
)

// tokenBucket models a produce quota with a one-second burst.
type tokenBucket struct {
	limit float64 // bytes per second
	empty time.Duration
}

func (b *tokenBucket) charge(now time.Duration, bytes int) time.Duration {
	b.empty = max(b.empty, now-time.Second) + time.Duration(float64(bytes)/b.limit*1e9)
	return max(b.empty-now, 0).Truncate(time.Millisecond)
}

// saturate simulates connections that send as fast as the bucket allows. stalled returns
// the delivery delay of a response.
func (b *tokenBucket) saturate(connections, bytes int, duration time.Duration, stalled func(now time.Duration) time.Duration) []entry {
	var entries []entry
	next := make([]time.Duration, connections)
	for now := time.Duration(0); now < duration; now += 50 * time.Microsecond {
		for c := range next {
			if next[c] > now {
				continue
			}
			throttle, at := b.charge(now, bytes), now+stalled(now)
			next[c] = at + throttle + 50*time.Microsecond
			entries = append(entries, entry{connection: c, sent: now, at: at, throttle: throttle, debt: throttle, charged: bytes})
		}
	}
	return entries
}

func TestMeasuredRateMatchesLimit(t *testing.T) {
	for _, connections := range []int{1, 20, 100} {
		for _, bytes := range []int{1000, 64 << 10, 1 << 20} {
			b := &tokenBucket{limit: 1e7, empty: -time.Second}
			entries := b.saturate(connections, bytes, 20*time.Second, func(time.Duration) time.Duration { return 0 })
			r, err := summarize(entries, connections, 1e7, time.Second)
			if err := checkMuted(entries, connections); err != nil {
				t.Error(err)
			}
			if err != nil || math.Abs(r.ErrorPercent) > 0.05 || math.Abs(r.AccountingPercent) > 0.05 {
				t.Errorf("%d connections, %d bytes: rate error %v, accounting error %v, %v", connections, bytes, r.ErrorPercent, r.AccountingPercent, err)
			}
		}
	}
}

// Stalls of up to 200 ms per second neither skew the rate nor hide a 2% deviation.
func TestMeasurementToleratesStalls(t *testing.T) {
	for _, connections := range []int{1, 20, 100} {
		for _, off := range []float64{0, 2} {
			b := &tokenBucket{limit: 1e7 * (1 + off/100), empty: -time.Second}
			entries := b.saturate(connections, 1<<20/connections, 5*time.Second, func(now time.Duration) time.Duration {
				if late := now % time.Second; late >= 800*time.Millisecond {
					return time.Second - late
				}
				return 0
			})
			r, err := summarize(entries, connections, 1e7, time.Second)
			if err != nil || math.Abs(r.ErrorPercent-off) > 0.5 || off == 0 && math.Abs(r.AccountingPercent) > 0.2 {
				t.Errorf("%d connections, %v%% deviation: rate error %v, accounting error %v, %v", connections, off, r.ErrorPercent, r.AccountingPercent, err)
			}
		}
	}
}

// An oversized burst is detected even if the rate is correct. A late first response is
// not mistaken for one.
func TestOversizedBurstIsDetected(t *testing.T) {
	// The median sample has an excess of 1 s over an allowance of about 7.8 s.
	for late, want := range map[time.Duration]float64{0: 12.8, 999 * time.Millisecond: 0} {
		b := &tokenBucket{limit: 1e7, empty: -time.Second}
		var entries []entry
		for now := time.Second - time.Millisecond; now < 10*time.Second; {
			throttle := b.charge(now, 1<<20)
			entries = append(entries, entry{sent: now - late, at: now, throttle: throttle, debt: throttle, charged: 1 << 20})
			now, late = now+throttle+time.Microsecond, 0
		}
		r, err := summarize(entries, 1, 1e7, 0)
		if err != nil || math.Abs(r.ErrorPercent) > 0.05 {
			t.Fatalf("got a rate off by %v, %v", r.ErrorPercent, err)
		}
		burst := time.Millisecond // the model's burst is 1 s
		if r, _ = summarize(entries, 1, 1e7, burst); math.Abs(r.AccountingPercent-want) > want/10+0.01 {
			t.Errorf("accounting error = %v%%, want about %v", r.AccountingPercent, want)
		}
	}
}

// The tokens that a full bucket misses during a pause in the initial burst are not held
// against the broker. A small burst and a long mute still are.
func TestPauseInInitialBurst(t *testing.T) {
	const limit, bytes = 5e6, 64 << 10
	for name, test := range map[string]struct {
		after int           // number of responses before the pause
		pause time.Duration // time until the next request is charged
		burst time.Duration // expected; the model's is 1 s
		want  float64
	}{
		"after the first response": {after: 1, pause: 28 * time.Millisecond, burst: time.Second},
		"after four responses":     {after: 4, pause: 300 * time.Millisecond, burst: time.Second},
		"burst too small":          {after: 1, pause: 28 * time.Millisecond, burst: 1050 * time.Millisecond, want: -0.9},
		"mute too long":            {after: 100, pause: 1500 * time.Millisecond, burst: time.Second, want: -9},
	} {
		b := &tokenBucket{limit: limit, empty: -time.Second}
		var entries []entry
		for now := time.Duration(0); now < 5*time.Second; {
			throttle := b.charge(now, bytes)
			entries = append(entries, entry{sent: now, at: now, throttle: throttle, debt: throttle, charged: bytes})
			now += throttle + 50*time.Microsecond
			if len(entries) == test.after {
				now += test.pause
			}
		}
		r, err := summarize(entries, 1, limit, test.burst)
		if err != nil || math.Abs(r.AccountingPercent-test.want) > -test.want/10+0.02 {
			t.Errorf("%s: accounting error = %v%%, %v, want about %v", name, r.AccountingPercent, err, test.want)
		}
	}
}

func TestSummarizeRequiresThrottling(t *testing.T) {
	entries := []entry{{connection: 0, at: 1, throttle: 5, debt: 5, charged: 1}, {connection: 1, at: 2, charged: 1}}
	_, err := summarize(entries, 3, 1, 0)
	if err == nil || err.Error() != "2 of 3 connections were never throttled" {
		t.Errorf("got %v", err)
	}
	if _, err := summarize(entries[:1], 1, 1, 0); err == nil || !strings.Contains(err.Error(), "too few responses") {
		t.Errorf("got %v", err)
	}
}

func TestMissingMuteIsDetected(t *testing.T) {
	b := &tokenBucket{limit: 1e7, empty: -time.Second}
	var entries []entry
	for now := time.Duration(0); now < 8*time.Second; now += 10 * time.Millisecond {
		throttle := b.charge(now, 1<<20)
		entries = append(entries, entry{at: now, throttle: throttle, debt: throttle, charged: 1 << 20})
	}
	if err := checkMuted(entries, 1); err == nil || !strings.Contains(err.Error(), "does not mute") {
		t.Errorf("got %v", err)
	}
}

func TestSummarizeWithoutLimit(t *testing.T) {
	r, err := summarize([]entry{{at: time.Second, charged: 10}, {at: 2 * time.Second, charged: 10}, {at: 3 * time.Second, charged: 30}}, 1, 0, 0)
	if err != nil || r.Rate != 20 || r.ChargedBytes != 40 {
		t.Errorf("got %+v, %v, want 40 bytes at 20 per second", r, err)
	}
}

func TestEmptyResponsesAreNotCharged(t *testing.T) {
	r, err := summarize([]entry{
		{at: 0, throttle: 500 * time.Millisecond, charged: 5},
		{at: time.Second, throttle: time.Second},
		{at: 2 * time.Second, charged: 10},
	}, 1, 5, 0)
	if err != nil || r.Rate != 5 || r.Throttled != 2 {
		t.Errorf("got %+v, %v, want 5 bytes per second and 2 throttled", r, err)
	}
}

func TestFlags(t *testing.T) {
	_, err := parse(strings.Fields("--mode eat --connections 0 --bytes 1 --acks 0 --mechanism NTLM --limit -1"))
	if err == nil || strings.Count(err.Error(), "\n") != 5 {
		t.Errorf("got %v, want six errors", err)
	}
	if _, err := parse(strings.Fields("--mode raise --limit 5")); err == nil || !strings.Contains(err.Error(), "--entity") {
		t.Errorf("got %v, want an error about --entity", err)
	}
	alice := "alice"
	if o, err := parse(strings.Fields("--mode raise --entity user=alice,client-id")); err != nil ||
		!cmp.Equal(o.entity, []message.AlterClientQuotasEntity{{EntityType: "user", EntityName: &alice}, {EntityType: "client-id"}}) {
		t.Errorf("got %+v, %v, want alice with the default client ID", o.entity, err)
	}
	if o, err := parse(strings.Fields("--mode fetch --limit 1e7")); err != nil || o.limit != 1e7 {
		t.Errorf("got %+v, %v", o, err)
	}
}

func TestClients(t *testing.T) {
	o, err := parse(strings.Fields("--bucket alice/c1,alice/,alice --bucket /c2-*"))
	want := []bucket{
		{"alice/c1,alice/,alice", []client{{user: "alice", id: "c1"}, {user: "alice"}, {user: "alice", noID: true}}},
		{"/c2-*", []client{{id: "c2-*"}}},
	}
	if diff := cmp.Diff(want, o.buckets, cmp.AllowUnexported(bucket{}, client{})); err != nil || diff != "" {
		t.Errorf("got %v, -want +got:\n%s", err, diff)
	}
	if got := o.buckets[1].clients[0].forConnection(7); got != (client{id: "c2-7"}) {
		t.Errorf("got %+v for the seventh connection", got)
	}
	if o.admin != want[0].clients[0] {
		t.Errorf("got %+v for admin, want the first client", o.admin)
	}
}

// The number of accepted connections must match the burst plus the rate.
func TestConnectionRateBounds(t *testing.T) {
	attempts := make([]attempt, 30)
	for i := range attempts {
		attempts[i] = attempt{at: time.Unix(0, 0).Add(time.Duration(i) * 100 * time.Millisecond), accepted: i < 10 || i%10 == 0, held: time.Second}
	}
	d := summarizeAttempts(attempts, 1, 10*time.Second)
	if want := (connectReport{Accepted: 12, Rejected: 18, MinAllowed: 11.9, MaxAllowed: 13, Served: 3, HeldMin: 1, HeldMax: 1}); d != want {
		t.Errorf("got %+v, want %+v", d, want)
	}
	for passed, good := range map[int]bool{10: false, 11: true, 14: true, 15: false} {
		d.Accepted = passed
		if err := d.check(1); (err == nil) != good {
			t.Errorf("%d passed: got %v", passed, err)
		}
	}
	if d := summarizeAttempts(attempts[:12], 1, time.Minute); d.MinAllowed != 12 {
		t.Errorf("minimum = %v, want all 12 attempts", d.MinAllowed)
	}
	if err := d.check(0); err == nil {
		t.Error("check accepted rejections without a limit")
	}
	attempts[0].at = attempts[1].at.Add(-time.Minute)
	if d := summarizeAttempts(attempts, 1, 10*time.Second); math.Abs(d.MinAllowed-12.8) > 1e-9 {
		t.Errorf("minimum after a pause = %v, want 12.8: a full bucket gains nothing", d.MinAllowed)
	}
}
