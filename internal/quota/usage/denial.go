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

// These bound Denials. A client without a login chooses its client ID, so it must not evict another user's.
const (
	maxDenials       = 1000 // keys
	maxClientsPerKey = 10
)

// Denial is a failed login, or a request that the authorizer has denied.
type Denial struct {
	Key
	Reason    string
	Host      string // only for a login
	Rejection Rejection
}

// DenialKey identifies the denials that share a series.
type DenialKey struct{ User, Reason string }

// Denials holds the latest Denial of each client and reason. It is apart from Table, so that clients
// without a login cannot evict a record there, or appear in a tenant's reports. It is safe for concurrent use.
type Denials struct {
	mu     sync.Mutex
	latest map[DenialKey][]*Denial // newest first, and never empty
}

// Add records a denial.
func (t *Denials) Add(d Denial) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.latest == nil {
		t.latest = map[DenialKey][]*Denial{}
	}
	key := DenialKey{d.User, d.Reason}
	others := slices.DeleteFunc(t.latest[key], func(o *Denial) bool { return o.ClientID == d.ClientID })
	if len(others) == maxClientsPerKey {
		// The pods of one service replace each other, so that they do not hide another service.
		application := Application(d.ClientID)
		i := slices.IndexFunc(others, func(o *Denial) bool { return Application(o.ClientID) == application })
		if i < 0 {
			i = len(others) - 1
		}
		others = slices.Delete(others, i, i+1)
	}
	t.latest[key] = slices.Insert(others, 0, &d)
	if len(t.latest) > maxDenials {
		oldest := slices.MaxFunc(slices.Collect(maps.Values(t.latest)), newestFirst)[0]
		delete(t.latest, DenialKey{oldest.User, oldest.Reason})
	}
}

// LoggedIn forgets the failed login of a client that has now succeeded, as one that tries several mechanisms does.
func (t *Denials) LoggedIn(client Key, host string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, user := range []string{client.User, UnknownUser} {
		key := DenialKey{user, ReasonLogin}
		rest := slices.DeleteFunc(t.latest[key], func(d *Denial) bool { return d.ClientID == client.ClientID && d.Host == host })
		if len(rest) == 0 {
			delete(t.latest, key)
		} else {
			t.latest[key] = rest
		}
	}
}

// held returns the denials of each key that has one within series.Hold, newest first.
func (t *Denials) held(now time.Time) (keys [][]*Denial) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.latest, func(_ DenialKey, d []*Denial) bool { return now.Sub(d[0].Rejection.At) >= series.Hold })
	for _, denials := range t.latest {
		keys = append(keys, slices.Clone(denials))
	}
	slices.SortFunc(keys, newestFirst)
	return keys
}

// FailedLogins returns the clients whose login has failed within RejectionWindow.
func (t *Denials) FailedLogins(now time.Time) map[Key]*Rejection {
	failed := map[Key]*Rejection{}
	for _, d := range slices.Concat(t.held(now)...) {
		if r := d.Rejection.recent(now); r != nil && d.Reason == ReasonLogin {
			failed[d.Key] = r
		}
	}
	return failed
}

// Scrape returns the time of each denial by label values. All but the n latest have the user kafka.OtherLabel.
func (t *Denials) Scrape(n int, now time.Time) map[DenialKey]time.Time {
	times := map[DenialKey]time.Time{}
	for i, denials := range slices.Backward(t.held(now)) {
		d := denials[0]
		user := kafka.OtherLabel
		if i < n {
			user = kafka.Label(d.User)
		}
		times[DenialKey{user, d.Reason}] = d.Rejection.At
	}
	return times
}

func newestFirst(a, b []*Denial) int { return b[0].Rejection.At.Compare(a[0].Rejection.At) }
