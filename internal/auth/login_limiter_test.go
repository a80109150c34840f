package auth

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"kaasd/internal/limit"
)

func TestUserLimit(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	const host, other = "10.0.0.7", "10.0.0.8"
	limiter := NewLoginLimiter(DefaultFailuresPerIP)
	for i := range userFailures {
		if wait := limiter.Wait(host, "alice", now); wait != 0 {
			t.Fatalf("try %d waits %v", i, wait)
		}
		limiter.Fail(host, "alice", now)
	}
	if got, want := limiter.Wait(host, "alice", now), failureWindow/userFailures; got != want {
		t.Errorf("after %d failures the next try waits %v, want %v", userFailures, got, want)
	}
	for _, c := range []struct{ host, user string }{{host, "bob"}, {other, "alice"}, {"not an address", "alice"}} {
		if wait := limiter.Wait(c.host, c.user, now); wait != 0 {
			t.Errorf("%s at %s waits %v", c.user, c.host, wait)
		}
	}
	if limiter.Wait("::ffff:"+host, "alice", now) == 0 || limiter.Wait("::ffff:"+other, "alice", now) != 0 {
		t.Error("an IPv4-mapped address is not treated as its IPv4 address")
	}
	later := now.Add(failureWindow / userFailures)
	if wait := limiter.Wait(host, "alice", later); wait != 0 {
		t.Errorf("after one failure decayed, the wait is %v", wait)
	}
	limiter.Fail(host, "alice", later)
	if limiter.Wait(host, "alice", later) == 0 {
		t.Error("two attempts were allowed after one failure decayed")
	}
	limiter.Succeed(host, "alice", later)
	if wait := limiter.Wait(host, "alice", later); wait != 0 {
		t.Errorf("after a success the wait is %v", wait)
	}
	if wait := limiter.Wait(host, "alice", now.Add(2*failureWindow)); wait != 0 {
		t.Errorf("after two minutes the wait is %v", wait)
	}
}

// A success does not reset the address limit.
func TestAddressLimit(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	limiter := NewLoginLimiter(DefaultFailuresPerIP)
	for i := range DefaultFailuresPerIP {
		limiter.Fail("2001:db8::1", fmt.Sprintf("user-%d", i), now)
	}
	limiter.Succeed("2001:db8::1", "user-0", now)
	for _, host := range []string{"2001:db8::1", "2001:db8::ffff:2", "2001:db8:0:0:1::"} {
		if limiter.Wait(host, "another", now) == 0 {
			t.Errorf("%s is not blocked", host)
		}
	}
	for _, host := range []string{"2001:db8:0:1::1", "::1"} {
		if wait := limiter.Wait(host, "another", now); wait != 0 {
			t.Errorf("%s waits %v", host, wait)
		}
	}
	if got, want := limiter.Wait("2001:db8::1", "another", now), failureWindow/DefaultFailuresPerIP; got != want {
		t.Errorf("waits %v, want %v", got, want)
	}
}

func TestFailureCountIsCapped(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	limiter := NewLoginLimiter(DefaultFailuresPerIP)
	limiter.Succeed("10.0.0.7", "recent", now)
	for range 10 * DefaultFailuresPerIP {
		limiter.Fail("10.0.0.7", "recent", now)
		limiter.Fail("10.0.0.7", "unknown", now)
		limiter.Reject("10.0.0.7", "another", now)
	}
	for _, name := range []string{"recent", "unknown", "another"} {
		if got, want := limiter.Wait("10.0.0.7", name, now), failureWindow/userFailures; got != want {
			t.Errorf("%s waits %v, want %v", name, got, want)
		}
	}
}

func TestFailureTableIsBounded(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	limiter := NewLoginLimiter(DefaultFailuresPerIP)
	for range userFailures {
		limiter.Fail("10.0.0.7", "alice", now)
	}
	for i := range 3 * maxFailed {
		limiter.Fail(fmt.Sprintf("10.%d.%d.%d", 1+i>>16, i>>8&0xff, i&0xff), "alice", now)
	}
	if got := len(limiter.failed); got != maxFailed {
		t.Errorf("got %d entries, want %d", got, maxFailed)
	}
	if limiter.Wait("10.0.0.7", "alice", now) == 0 {
		t.Error("the entry with the most failures was evicted")
	}
}

func TestFailureLoggingIsLimited(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	limiter := NewLoginLimiter(DefaultFailuresPerIP)
	for i, want := range []bool{true, false, false} {
		if _, shouldLog, _ := limiter.Fail("10.0.0.7", "alice", now.Add(time.Duration(i)*time.Second)); shouldLog != want {
			t.Errorf("failure %d logged: %v", i, shouldLog)
		}
	}
	if shouldLog, suppressed := limiter.Reject("10.0.0.7", "alice", now.Add(limit.LogInterval)); !shouldLog || suppressed != 2 {
		t.Errorf("got %v, %d, want true, 2", shouldLog, suppressed)
	}
	if shouldLog, suppressed := limiter.Reject("10.0.0.7", "alice", now.Add(2*limit.LogInterval)); !shouldLog || suppressed != 0 {
		t.Errorf("got %v, %d, want true, 0", shouldLog, suppressed)
	}
}

// blockAddress records failures until host is blocked.
func blockAddress(t *testing.T, limiter *LoginLimiter, host string, now time.Time) {
	t.Helper()
	for i := range DefaultFailuresPerIP {
		if wait, _, _ := limiter.Fail(host, fmt.Sprintf("user-%d", i), now); wait != 0 {
			t.Fatalf("failure %d: the address is blocked for %v", i, wait)
		}
	}
	if limiter.AddressWait(host, now) != failureWindow/DefaultFailuresPerIP {
		t.Fatalf("blocked for %v", limiter.AddressWait(host, now))
	}
}

func TestRecentUserBypassesAddressLimit(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	limiter := NewLoginLimiter(DefaultFailuresPerIP)
	limiter.Succeed("2001:db8::1", "alice", now)
	blockAddress(t, limiter, "2001:db8::2", now)
	for _, c := range []struct {
		host, user string
		after      time.Duration
		blocked    bool
	}{
		{"2001:db8::3", "alice", 0, false}, {"2001:db8::3", "bob", 0, true}, {"2001:db8:0:1::", "bob", 0, false},
	} {
		if wait := limiter.Wait(c.host, c.user, now.Add(c.after)); (wait > 0) != c.blocked {
			t.Errorf("%s at %s waits %v", c.user, c.host, wait)
		}
	}
	for range userFailures {
		if wait := limiter.Wait("2001:db8::3", "alice", now); wait != 0 {
			t.Fatalf("alice waits %v", wait)
		}
		if wait, _, _ := limiter.Fail("2001:db8::3", "alice", now); wait == 0 {
			t.Fatal("a failure is distinguishable from a rejected attempt")
		}
	}
	if wait := limiter.Wait("2001:db8::1", "alice", now); wait != failureWindow/userFailures {
		t.Errorf("after %d failures alice waits %v", userFailures, wait)
	}
	limiter.Succeed("2001:db8::1", "alice", now.Add(time.Hour))
	later := now.Add(recentPeriod + time.Second)
	blockAddress(t, limiter, "2001:db8::2", later)
	if wait := limiter.Wait("2001:db8::1", "alice", later); wait != 0 {
		t.Errorf("a day after her first login alice waits %v", wait)
	}
	later = later.Add(time.Hour)
	blockAddress(t, limiter, "2001:db8::2", later)
	if limiter.Wait("2001:db8::1", "alice", later) == 0 {
		t.Error("alice's exemption did not expire")
	}
}

func TestSuccessesDoNotAllowUnlimitedGuesses(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	limiter := NewLoginLimiter(0)
	guesses := 0
	for range 10 * recentUserFailures {
		limiter.Succeed("10.0.0.7", "alice", now)
		for limiter.Wait("10.0.0.7", "alice", now) == 0 && guesses < 10*recentUserFailures {
			limiter.Fail("10.0.0.7", "alice", now)
			guesses++
		}
	}
	if guesses != recentUserFailures {
		t.Errorf("%d guesses were allowed, want %d", guesses, recentUserFailures)
	}
}

// Otherwise the limiter's state would reveal which users exist.
func TestRecentAndUnknownUsersCountAlike(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	var waits [2][]time.Duration
	for i, name := range []string{"recent", "unknown"} {
		limiter := NewLoginLimiter(DefaultFailuresPerIP)
		limiter.Succeed("10.0.0.7", "recent", now)
		blockAddress(t, limiter, "10.0.0.7", now)
		for range userFailures / 2 {
			if limiter.Wait("10.0.0.7", name, now) > 0 {
				limiter.Reject("10.0.0.7", name, now)
			} else {
				limiter.Fail("10.0.0.7", name, now)
			}
		}
		for _, later := range []time.Duration{0, time.Second, 10 * time.Second, 29 * time.Second} {
			at := now.Add(later)
			waits[i] = append(waits[i], limiter.AddressWait("10.0.0.7", at), limiter.failed[mustKey(limiter, name)].wait(userFailures, at))
		}
	}
	if !slices.Equal(waits[0], waits[1]) {
		t.Errorf("waits after a recent user: %v, after an unknown user: %v", waits[0], waits[1])
	}
}

func mustKey(t *LoginLimiter, user string) loginKey {
	_, own, _ := t.keys("10.0.0.7", user)
	return own
}

func TestRecentTableIsBounded(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	limiter := NewLoginLimiter(DefaultFailuresPerIP)
	limiter.Succeed("10.0.0.7", "alice", now.Add(time.Minute))
	blockAddress(t, limiter, "10.0.0.7", now)
	for i := range 3 * maxRecent {
		limiter.Succeed(fmt.Sprintf("10.%d.%d.%d", 1+i>>16, i>>8&0xff, i&0xff), "mallory", now)
	}
	for i := range 3 * maxFailed {
		limiter.Fail(fmt.Sprintf("10.%d.%d.%d", 1+i>>16, i>>8&0xff, i&0xff), "mallory", now)
	}
	if got := len(limiter.recent); got != maxRecent {
		t.Errorf("got %d entries, want %d", got, maxRecent)
	}
	if limiter.AddressWait("10.0.0.7", now) == 0 {
		t.Error("the entry with the most failures was evicted")
	}
	if wait := limiter.Wait("10.0.0.7", "alice", now); wait != 0 {
		t.Errorf("alice was evicted and waits %v", wait)
	}
}

func TestUserLimitWithoutAddressLimit(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	limiter := NewLoginLimiter(0)
	for i := range 10 * DefaultFailuresPerIP {
		limiter.Fail("10.0.0.7", fmt.Sprintf("user-%d", i), now)
	}
	for range userFailures {
		if wait := limiter.Wait("10.0.0.7", "alice", now); wait != 0 {
			t.Fatalf("waits %v", wait)
		}
		limiter.Fail("10.0.0.7", "alice", now)
	}
	if limiter.Wait("10.0.0.7", "alice", now) == 0 {
		t.Error("the per-user limit does not apply")
	}
}
