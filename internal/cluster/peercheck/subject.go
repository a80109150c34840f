package peercheck

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"kaasd/internal/cluster/peer"
	"kaasd/internal/cluster/registry"
	"kaasd/internal/kafka"
)

// Subject is something that all brokers should agree on.
type Subject struct {
	// Name is usually that of a setting. Brokers of different releases match subjects by it.
	Name   string
	Advice string        // how to remove a difference
	Grace  time.Duration // how long a difference may last before it is logged
	// Value returns this broker's value, whenever a broker asks. A broker with an empty value, or
	// without the subject, is not compared.
	Value func() string
	// Differing replaces Value for a subject that is known without calls. It returns the
	// brokers that have another value, which need not be running.
	Differing func() []kafka.BrokerID
}

// Conceal returns a stand-in for a value that depends on secrets, such as the checksum of
// a file of passwords. Without the cluster's key, guesses cannot be tested against it.
func Conceal(key []byte, value string) string {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte("peercheck\x00" + value))
	return hex.EncodeToString(mac.Sum(nil))
}

// Access holds the settings that decide how a broker authorizes requests.
type Access struct {
	Enabled              bool
	SuperUsers           []string
	AllowEveryoneIfNoACL bool
}

const (
	authorizer    = "authorizer.class.name"
	allowEveryone = "allow.everyone.if.no.acl.found"
	superUsers    = "super.users"
	quotaModel    = "quota.model"
	quotaScope    = "quota.scope"

	accessAdvice = "brokers authorize requests differently; use the same value on all"
)

// builtinSubjects are those outside report.Values.
var builtinSubjects = []Subject{
	{Name: authorizer, Advice: accessAdvice},
	{Name: allowEveryone, Advice: accessAdvice},
	{Name: superUsers, Advice: accessAdvice},
	{Name: quotaModel, Advice: "brokers enforce different quotas; restart the remaining ones with quota.model=kafka"},
	{Name: quotaScope, Advice: "quotas are not cluster-wide until all brokers use the same value"},
}

var ping = peer.Method[struct{}, report]{Name: "member/ping"}

// report is a broker's response to ping.
type report struct {
	Enabled              bool
	SuperUsers           []string
	AllowEveryoneIfNoACL bool

	Values map[string]string // by Subject.Name
}

func (c *Checker) report() *report {
	a := c.opts.Access
	r := &report{Enabled: a.Enabled, SuperUsers: a.SuperUsers, AllowEveryoneIfNoACL: a.AllowEveryoneIfNoACL, Values: map[string]string{}}
	for _, s := range c.opts.Subjects {
		if s.Value != nil {
			r.Values[s.Name] = s.Value()
		}
	}
	return r
}

// values returns all that is known of a broker, by subject. r may be nil.
func (r *report) values(b *registry.Broker) map[string]string {
	values := map[string]string{quotaModel: b.QuotaModel, quotaScope: b.QuotaScope}
	if r == nil {
		return values
	}
	maps.Copy(values, r.Values)
	values[authorizer] = strconv.FormatBool(r.Enabled)
	if r.Enabled {
		values[allowEveryone] = strconv.FormatBool(r.AllowEveryoneIfNoACL)
	}
	if r.Enabled || len(r.SuperUsers) > 0 {
		values[superUsers] = fmt.Sprintf("%q", slices.Sorted(slices.Values(r.SuperUsers)))
	}
	return values
}
