package usage

import (
	"maps"
	"slices"
	"sync"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/metric/series"
)

// UnknownUser stands for every name that is no user. Such a name may be a password in the wrong field.
const UnknownUser = "_unknown"

// The values of Denial.Reason.
const (
	ReasonACL   = "acl"
	ReasonLogin = "login"
)

// maxDenials bounds Denials. The oldest gives way.
const maxDenials = 1000

// Denial is a failed login, or a request that the authorizer has denied.
type Denial struct {
	Key
	Reason    string
	Host      string // only for a login
	Rejection Rejection
}

// DenialKey identifies the denials of which only the latest is kept.
type DenialKey struct{ User, Reason string }

// Denials holds the latest Denial of each user and reason. It is apart from Table, so that clients
// without a login cannot evict a record there, or appear in a tenant's reports. It is safe for concurrent use.
type Denials struct {
	mu     sync.Mutex
	latest map[DenialKey]*Denial
}

// Add records a denial.
func (t *Denials) Add(d Denial) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.latest == nil {
		t.latest = map[DenialKey]*Denial{}
	}
	t.latest[DenialKey{d.User, d.Reason}] = &d
	if len(t.latest) > maxDenials {
		oldest := slices.MaxFunc(slices.Collect(maps.Values(t.latest)), newestFirst)
		delete(t.latest, DenialKey{oldest.User, oldest.Reason})
	}
}

// LoggedIn forgets the failed login of a client that has now succeeded, as one that tries several mechanisms does.
func (t *Denials) LoggedIn(client Key, host string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, user := range []string{client.User, UnknownUser} {
		key := DenialKey{user, ReasonLogin}
		if d := t.latest[key]; d != nil && d.ClientID == client.ClientID && d.Host == host {
			delete(t.latest, key)
		}
	}
}

// held returns the denials within series.Hold, newest first.
func (t *Denials) held(now time.Time) []*Denial {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.latest, func(_ DenialKey, d *Denial) bool { return now.Sub(d.Rejection.At) >= series.Hold })
	return slices.SortedFunc(maps.Values(t.latest), newestFirst)
}

// FailedLogins returns the clients whose login has failed within RejectionWindow.
func (t *Denials) FailedLogins(now time.Time) map[Key]*Rejection {
	failed := map[Key]*Rejection{}
	for _, d := range t.held(now) {
		if r := d.Rejection.recent(now); r != nil && d.Reason == ReasonLogin {
			failed[d.Key] = r
		}
	}
	return failed
}

// Scrape returns the time of each denial by label values. All but the n latest have the user kafka.OtherLabel.
func (t *Denials) Scrape(n int, now time.Time) map[DenialKey]time.Time {
	times := map[DenialKey]time.Time{}
	for i, d := range slices.Backward(t.held(now)) {
		user := kafka.OtherLabel
		if i < n {
			user = kafka.Label(d.User)
		}
		times[DenialKey{user, d.Reason}] = d.Rejection.At
	}
	return times
}

func newestFirst(a, b *Denial) int { return b.Rejection.At.Compare(a.Rejection.At) }
