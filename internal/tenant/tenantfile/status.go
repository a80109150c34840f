package tenantfile

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"kaasd/internal/input/watch"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant/stored"
)

// The read-only configs of a broker with a tenant file, returned only when asked for by name.
const (
	// StatusConfig has a Status as its value.
	StatusConfig = stored.ConfigPrefix + "tenants.file"
	// DifferencesKey is a key of each tenant that the file declares. Its value is a list of Difference.
	DifferencesKey = "file"
	// KeptKey is another such key. Its value lists the names of the differences that have Kept set.
	// Programs take any item under DifferencesKey for drift, so those are not there.
	KeptKey = "file_kept"
)

// Cause is why a change is pending.
type Cause string

// The causes.
const (
	Takeover  Cause = "takeover"  // the tenant would get state that exists
	Diversion Cause = "diversion" // a user's name for a topic would mean another topic
	Overwrite Cause = "overwrite" // a default would undo what the file has never declared
	Retention Cause = "retention" // a total retention could delete most of the tenant's records
	Names     Cause = "names"     // the prefix or the namespace differs
	Removed   Cause = "removed"   // the tenant is no longer in the file
	Rejected  Cause = "rejected"  // the Kafka API would reject the change too
	Failed    Cause = "failed"    // the change could not be checked or stored
	Waiting   Cause = "waiting"   // for other brokers
)

// Pending is a tenant whose change in the file is not applied.
type Pending struct {
	Tenant  string `json:"tenant"`
	Cause   Cause  `json:"cause"`
	Reason  string `json:"reason"`
	Command string `json:"command,omitempty"` // finishes the change; without one, the broker does once the cause is gone
}

func (p Pending) String() string {
	text := "tenant " + p.Tenant + " is pending: " + p.Reason
	if p.Command != "" {
		text += " (if that is intended, run " + p.Command + ")"
	}
	return text
}

// Status is the state of one broker's tenant file. It names all tenants, so it is not for members.
type Status struct {
	File        string    `json:"file"`
	ActiveSince time.Time `json:"in_force_since"`
	Error       string    `json:"error"`   // of the last reload; empty on success
	Pending     []Pending `json:"pending"` // sorted by tenant
	Omitted     int       `json:"omitted_pending,omitempty"`
}

// Status returns the state of the file.
func (a *Applier) Status() Status {
	s := Status{File: a.source.opts.Path, Pending: append([]Pending{}, a.Pending()...)}
	a.source.Locked(func(reload watch.Status) {
		s.ActiveSince = reload.ActiveSince.UTC()
		s.Error = reload.Error
	})
	return s
}

// Encode returns s as JSON that fits into a Kafka string.
func (s Status) Encode() string {
	s.Error = shorten(s.Error)
	return kafka.FitJSON(len(s.Pending), func(n int) Status {
		s.Omitted += len(s.Pending) - n
		s.Pending = s.Pending[:n]
		return s
	})
}

// Difference is a key whose stored value is not the file's.
type Difference struct {
	Key    string `json:"key"`
	InFile string `json:"in_file"` // empty if the file does not set it
	// Kept is set for a key that stays if the file omits it, also with kaasd tenant apply.
	Kept bool `json:"-"`
}

// Differences compares a stored tenant with its entry, if the file declares it. The Applier may be nil.
func (a *Applier) Differences(t *stored.Tenant) (differences []Difference, isDeclared bool) {
	if a == nil {
		return nil, false
	}
	entry := a.source.active.Load().tenants[t.Name]
	if entry == nil {
		return nil, false
	}
	differences = []Difference{}
	declared := entry.Declared()
	for _, key := range stored.Keys {
		value, isSet := declared[key.Name]
		if value != t.Configs[key.Name] {
			differences = append(differences, Difference{key.Name, shorten(value), key.KeptIfOmitted && !isSet})
		}
	}
	return differences, true
}

// KeysFromFile returns the keys of a stored tenant that have the value of its entry. The Applier may be nil.
func (a *Applier) KeysFromFile(t *stored.Tenant) (keys []string) {
	differences, isDeclared := a.Differences(t)
	for _, key := range stored.Keys {
		differs := slices.ContainsFunc(differences, func(d Difference) bool { return d.Key == key.Name })
		if isDeclared && !differs && t.Configs[key.Name] != "" {
			keys = append(keys, key.Name)
		}
	}
	return keys
}

// EncodeDifferences returns the value of DifferencesKey or KeptKey.
func EncodeDifferences(key string, differences []Difference) string {
	items := []any{}
	for _, d := range differences {
		switch {
		case key == KeptKey && d.Kept:
			items = append(items, d.Key)
		case key == DifferencesKey && !d.Kept:
			items = append(items, d)
		}
	}
	text, _ := json.Marshal(items) // cannot fail for strings
	return string(text)
}

// shorten bounds a text so that a few of them fit into a Kafka string, even if JSON escapes every byte.
func shorten(text string) string {
	const limit = 700
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit], "") + "..."
}

// find returns the entry of a tenant in a sorted list, or the zero value.
func find(pending []Pending, tenant string) Pending {
	i, found := slices.BinarySearchFunc(pending, Pending{Tenant: tenant}, byTenant)
	if !found {
		return Pending{}
	}
	return pending[i]
}

func byTenant(a, b Pending) int { return strings.Compare(a.Tenant, b.Tenant) }
