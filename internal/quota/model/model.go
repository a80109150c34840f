package model

import (
	"cmp"
	"math"
	"time"

	"kaasd/internal/kafka"
)

// Model describes a quota model as data: its entities, keys, error codes and precedence.
// All models share one Enforcer implementation.
type Model struct {
	// types are the entity types a filter may name.
	types []string
	// usersOnly restricts entities to one named user. alternative is the setting that
	// error messages suggest for other entities and keys.
	usersOnly   bool
	alternative string
	// OverridesAllKeys makes an override hide all base quotas of its entity instead of
	// only the keys it sets.
	OverridesAllKeys bool
	// strict enables Filter.Strict.
	strict bool
	// Durable is set if overrides are meant to survive a restart.
	Durable bool

	Keys          []Key      // indexed by Kind
	unknownKey    kafka.Code // error code for an unknown key
	removeUnknown bool       // removing an unknown key succeeds

	Levels []Level
	Rules  [Kinds]Rule
}

// Key describes a quota key and its valid values.
type Key struct {
	Name          string
	Unit          string
	Scale         float64 // bucket units per second for a value of 1
	integral      bool    // reject fractions above maxFraction
	maxValue      float64 // 0: no bound
	unlimitedFrom float64 // values from here on mean unlimited; 0: never
	ForIP         bool    // for ip entities instead of users and client IDs
	Enforced      bool
	Kind          Kind
}

// Rate converts a value to bucket units per second.
func (k *Key) Rate(v float64) float64 {
	if k.unlimitedFrom > 0 && v >= k.unlimitedFrom {
		return Unlimited
	}
	return v * k.Scale
}

// The maximum values of Kafka's long and int keys. As a float64, the largest int64
// equals 2^63.
const (
	maxLong = 1 << 63
	MaxInt  = math.MaxInt32
)

// Rule configures the buckets of one kind.
type Rule struct {
	Burst       time.Duration // a full bucket holds rate x burst
	MaxThrottle time.Duration // 0: no cap
	MaxDebt     time.Duration // 0: no cap
	EndsAt      int64         // ticks of package bucket: no throttle outlasts this end of the limit; 0: it lasts
	PerBroker   bool          // the rate is never divided among the brokers of a cluster
}

// WithBurst returns r with another burst, unless that is 0.
func (r Rule) WithBurst(burst time.Duration) Rule {
	r.Burst = cmp.Or(burst, r.Burst)
	return r
}

var entityTypes = []string{kafka.EntityUser, kafka.EntityClientID, kafka.EntityClientIDPrefix, kafka.EntityIP}

// User returns the default model. Only named users have quotas, an override
// replaces all of a user's base quotas, and the burst is one second of the rate.
func User() Model {
	second := Rule{Burst: time.Second}
	return Model{
		types:            entityTypes,
		usersOnly:        true,
		alternative:      "quota.model=kafka",
		OverridesAllKeys: true,
		unknownKey:       kafka.InvalidConfig,
		Keys: []Key{
			{Name: kafka.ProducerByteRate, Unit: "bytes/s", Scale: 1, integral: true, maxValue: maxLong, Enforced: true, Kind: Produce},
			{Name: kafka.ConsumerByteRate, Unit: "bytes/s", Scale: 1, integral: true, maxValue: maxLong, Enforced: true, Kind: Fetch},
			{Name: kafka.RequestPercentage, Unit: "percent", Scale: Percent, Kind: Request},
		},
		Levels: []Level{{Name: "user", user: byName, Owner: OwnerUser}},
		Rules:  [Kinds]Rule{Produce: second, Fetch: second},
	}
}

// Windows determines burst sizes in the kafka model. The fields are quota.window.num,
// quota.window.size.seconds, controller.quota.window.num and
// controller.quota.window.size.seconds.
type Windows struct {
	Num          int
	Size         time.Duration
	MutationNum  int
	MutationSize time.Duration
}

// DefaultWindows returns Kafka's defaults: 11 windows of one second.
func DefaultWindows() Windows { return Windows{11, time.Second, 11, time.Second} }

// Kafka returns Apache Kafka's model: users, client IDs, their pairs, IP addresses
// and all defaults, resolved key by key. It adds client ID prefixes. The burst matches what Kafka's windows allow.
// It is at least one window, because a bucket without capacity would lose the credit
// that accrues between requests.
func Kafka(w Windows) Model {
	burst := time.Duration(max(w.Num-1, 1)) * w.Size
	return Model{
		types:         entityTypes,
		strict:        true,
		Durable:       true,
		unknownKey:    kafka.InvalidRequest,
		removeUnknown: true,
		Keys: []Key{
			{Name: kafka.ProducerByteRate, Unit: "bytes/s", Scale: 1, integral: true, maxValue: maxLong, Enforced: true, Kind: Produce},
			{Name: kafka.ConsumerByteRate, Unit: "bytes/s", Scale: 1, integral: true, maxValue: maxLong, Enforced: true, Kind: Fetch},
			{Name: kafka.RequestPercentage, Unit: "percent", Scale: Percent, Enforced: true, Kind: Request},
			{Name: kafka.ControllerMutationRate, Unit: "partitions/s", Scale: 1, Enforced: true, Kind: Mutation},
			{Name: kafka.ConnectionCreationRate, Unit: "connections/s", Scale: 1, integral: true, maxValue: MaxInt,
				unlimitedFrom: MaxInt, ForIP: true, Enforced: true, Kind: Connection},
		},
		Levels: []Level{
			{Name: "user+client-id", user: byName, clientID: byName, Owner: OwnerPair},
			{Name: "user+client-id-prefix", user: byName, clientID: byPrefix, Owner: OwnerUserPrefix},
			{Name: "user+client-default", user: byName, clientID: byDefault, Owner: OwnerPair},
			{Name: "user", user: byName, Owner: OwnerUser},
			{Name: "user-default+client-id", user: byDefault, clientID: byName, Owner: OwnerPair},
			{Name: "user-default+client-id-prefix", user: byDefault, clientID: byPrefix, Owner: OwnerUserPrefix},
			{Name: "user-default+client-default", user: byDefault, clientID: byDefault, Owner: OwnerPair},
			{Name: "user-default", user: byDefault, Owner: OwnerUser},
			{Name: "client-id", clientID: byName, Owner: OwnerClient},
			{Name: "client-id-prefix", clientID: byPrefix, Owner: OwnerPrefix},
			{Name: "client-default", clientID: byDefault, Owner: OwnerClient},
			{Name: "ip", ip: byName, Owner: OwnerAddress},
			{Name: "ip-default", ip: byDefault, Owner: OwnerAddress},
		},
		Rules: [Kinds]Rule{
			Produce: {Burst: burst},
			Fetch:   {Burst: burst},
			// Each throttle repays at most one window, so the debt needs a cap too.
			Request:  {Burst: burst, MaxThrottle: w.Size, MaxDebt: time.Duration(w.Num) * w.Size},
			Mutation: {Burst: time.Duration(w.MutationNum) * w.MutationSize},
			// Connections never go into debt, so the burst must hold at least one.
			Connection: {Burst: burst, MaxThrottle: w.Size},
		},
	}
}

// MaxLevels is the number of levels in the largest model.
const MaxLevels = 13

// Key returns the quota key with the given name.
func (m *Model) Key(name string) (*Key, bool) {
	for i := range m.Keys {
		if m.Keys[i].Name == name {
			return &m.Keys[i], true
		}
	}
	return nil, false
}

// Unlimited is the rate of a bucket without a limit.
var Unlimited = math.Inf(1)

// Percent is 1% of one thread, in nanoseconds per second.
const Percent = 1e7

// Enforced calls f for each key that the model enforces.
func (m *Model) Enforced(f func(k *Key)) {
	for i := range m.Keys {
		if m.Keys[i].Enforced {
			f(&m.Keys[i])
		}
	}
}
