package report

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"kaasd/internal/input/bytesize"
	"kaasd/internal/input/textfile"
	"kaasd/internal/quota/model"
)

// maxBottlenecks bounds the result of Bottlenecks.
const maxBottlenecks = 100

// Bottleneck is a limit on a byte rate that throttles, and that several applications can share.
type Bottleneck struct {
	Limit          AppliedLimit `json:"limit"`
	ThrottledShare float64      `json:"throttled_share"` // of its most throttled client
	Applications   int          `json:"applications"`    // that use the limit now
	Heaviest       Heaviest     `json:"heaviest"`
}

// Heaviest is the application that uses most of a Bottleneck.
type Heaviest struct {
	User        string  `json:"user"`
	Application string  `json:"application"`
	Rate        float64 `json:"rate"`
	Share       float64 `json:"share"` // of the rate of all applications that use the limit
	// Command limits this application. It is quoted for a shell. It is empty if the application
	// is alone, or if no quota can tell it from the others.
	Command string `json:"command,omitempty"`
}

// Bottlenecks returns the limits that throttle some applications, those that throttle most
// first. byClientID says whether the quota model has quotas for client IDs.
func Bottlenecks(applications []ClientUsage, byClientID bool) []Bottleneck {
	type throttle struct {
		client *ClientUsage
		*ClientTraffic
	}
	var throttles []throttle
	for i := range applications {
		c := &applications[i]
		for _, t := range []*ClientTraffic{&c.Produce, &c.Fetch} {
			if t.ThrottledShare > 0 && t.Limit != nil && t.Limit.isSharedByApplications() {
				throttles = append(throttles, throttle{c, t})
			}
		}
	}
	slices.SortStableFunc(throttles, func(a, b throttle) int { return cmp.Compare(b.ThrottledShare, a.ThrottledShare) })
	all := []Bottleneck{}
	for _, t := range throttles {
		if len(all) == maxBottlenecks {
			break
		}
		if slices.ContainsFunc(all, func(b Bottleneck) bool { return b.Limit.is(t.Limit) }) {
			continue
		}
		b := bottleneckOf(t.Limit, usersOf(t.Limit, t.client, applications), byClientID)
		b.ThrottledShare = t.ThrottledShare
		// A user's quota that one application uses is just that application's quota.
		if b.Applications > 1 || b.Limit.Scope != ScopeQuota {
			all = append(all, b)
		}
	}
	return all
}

func (l *AppliedLimit) isSharedByApplications() bool {
	if l.Scope != ScopeQuota {
		return true
	}
	isForPrefix := l.Entity != nil && l.Entity.ClientIDPrefix != nil
	return !l.PerClient && !l.isForClientID() && !isForPrefix
}

// is reports whether l and other describe the same token bucket.
func (l *AppliedLimit) is(other *AppliedLimit) bool {
	return other != nil && l.Quota == other.Quota && l.Scope == other.Scope && l.SharedBy == other.SharedBy
}

// usersOf returns the applications that are charged to l, which throttles one of them.
func usersOf(l *AppliedLimit, throttled *ClientUsage, applications []ClientUsage) (users []*ClientUsage) {
	ofTenant, tenant := l.Scope == ScopePool || l.Scope == ScopeBroker, PerTenant
	if l.PerUser {
		tenant = PerUser
	}
	for i := range applications {
		c := &applications[i]
		t := c.Traffic(l.Quota)
		// A row shows only its tightest limit, but a tenant's limit covers all its clients.
		isMember := ofTenant && !c.Exempt && tenant.key(c) == tenant.key(throttled)
		isActive := t.Rate > 0 || t.ThrottledShare > 0
		if isActive && (isMember || l.is(t.Limit)) {
			users = append(users, c)
		}
	}
	return users
}

func bottleneckOf(l *AppliedLimit, users []*ClientUsage, byClientID bool) Bottleneck {
	rate := func(c *ClientUsage) float64 { return c.Traffic(l.Quota).Rate }
	top := slices.MaxFunc(users, func(a, b *ClientUsage) int { return cmp.Compare(rate(a), rate(b)) })
	var total float64
	severalUsers := false
	for _, c := range users {
		total += rate(c)
		severalUsers = severalUsers || c.User != top.User
	}
	h := Heaviest{User: top.User, Application: top.Application, Rate: rate(top)}
	if total > 0 {
		h.Share = h.Rate / total
	}
	var entity []string
	if byClientID && len(users) > 1 {
		entity = applicationFlags(top)
	} else if severalUsers {
		entity = []string{"--user", top.User}
	}
	h.Command = limitCommand(entity, l.Quota, h.Share*l.Limit)
	return Bottleneck{Limit: *l, Applications: len(users), Heaviest: h}
}

// applicationFlags returns the flags of kaasd quota set that select an application, or nil.
func applicationFlags(c *ClientUsage) []string {
	prefix := strings.TrimSuffix(c.Application, "*")
	isPrefix := c.Application != c.ClientID && prefix != "" && strings.HasPrefix(c.ClientID, prefix)
	isWhole := model.TruncateClientID(c.ClientID+"x") == c.ClientID+"x" // a truncated ID is too long to grow
	switch {
	case isPrefix:
		return []string{"--user", c.User, "--client-id-prefix", prefix}
	case c.Clients == 1 && c.ClientID != "" && isWhole:
		return []string{"--user", c.User, "--client-id", c.ClientID}
	}
	return nil
}

// limitCommand returns the command that sets a quota well below the rate that an entity uses.
// The quota is a power of two, so that the command does not change with every measurement.
func limitCommand(entity []string, quota string, used float64) string {
	// An argument cannot contain NUL, and JSON replaces invalid UTF-8.
	unwritable := func(word string) bool { return strings.ContainsAny(word, "\x00"+string(utf8.RuneError)) }
	if len(entity) == 0 || slices.ContainsFunc(entity, unwritable) {
		return ""
	}
	value := math.Exp2(math.Floor(math.Log2(max(0.75*used, 1))))
	size := strings.ReplaceAll(bytesize.Format(value), " ", "")
	return "kaasd quota set " + strings.Join(Each(entity, textfile.ShellQuote), " ") + " " + quota + "=" + size
}
