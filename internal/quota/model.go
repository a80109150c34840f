package quota

import (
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
	// overridesAllKeys makes an override hide all base quotas of its entity instead of
	// only the keys it sets.
	overridesAllKeys bool
	// strict enables Filter.Strict.
	strict bool
	// durable is set if overrides are meant to survive a restart.
	durable bool

	keys          []key      // indexed by Kind
	unknownKey    kafka.Code // error code for an unknown key
	removeUnknown bool       // removing an unknown key succeeds

	levels []level
	rules  [kinds]rule
}

// key describes a quota key and its valid values.
type key struct {
	name          string
	unit          string
	scale         float64 // bucket units per second for a value of 1
	integral      bool    // reject fractions above maxFraction
	maxValue      float64 // 0: no bound
	unlimitedFrom float64 // values from here on mean unlimited; 0: never
	forIP         bool    // for ip entities instead of users and client IDs
	enforced      bool
	kind          Kind
}

// rate converts a value to bucket units per second.
func (k *key) rate(v float64) float64 {
	if k.unlimitedFrom > 0 && v >= k.unlimitedFrom {
		return unlimited
	}
	return v * k.scale
}

// The maximum values of Kafka's long and int keys. As a float64, the largest int64
// equals 2^63.
const (
	maxLong = 1 << 63
	maxInt  = math.MaxInt32
)

// rule configures the buckets of one kind.
type rule struct {
	burst       time.Duration // a full bucket holds rate x burst
	maxThrottle time.Duration // 0: no cap
	maxDebt     time.Duration // 0: no cap
	perBroker   bool          // the rate is never divided among the brokers of a cluster
}

// UserModel returns the default model. Only named users have quotas, an override
// replaces all of a user's base quotas, and the burst is one second of the rate.
func UserModel() Model {
	second := rule{burst: time.Second}
	return Model{
		types:            []string{kafka.EntityUser, kafka.EntityClientID, kafka.EntityIP},
		usersOnly:        true,
		alternative:      "quota.model=kafka",
		overridesAllKeys: true,
		unknownKey:       kafka.InvalidConfig,
		keys: []key{
			{name: kafka.ProducerByteRate, unit: "bytes/s", scale: 1, integral: true, maxValue: maxLong, enforced: true, kind: Produce},
			{name: kafka.ConsumerByteRate, unit: "bytes/s", scale: 1, integral: true, maxValue: maxLong, enforced: true, kind: Fetch},
			{name: kafka.RequestPercentage, unit: "percent", scale: percent, kind: Request},
		},
		levels: []level{{name: "user", user: byName, owner: ownerUser}},
		rules:  [kinds]rule{Produce: second, Fetch: second},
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

// KafkaModel returns Apache Kafka's model: users, client IDs, their pairs, IP addresses
// and all defaults, resolved key by key. The burst matches what Kafka's windows allow.
// It is at least one window, because a bucket without capacity would lose the credit
// that accrues between requests.
func KafkaModel(w Windows) Model {
	burst := time.Duration(max(w.Num-1, 1)) * w.Size
	return Model{
		types:         []string{kafka.EntityUser, kafka.EntityClientID, kafka.EntityIP},
		strict:        true,
		durable:       true,
		unknownKey:    kafka.InvalidRequest,
		removeUnknown: true,
		keys: []key{
			{name: kafka.ProducerByteRate, unit: "bytes/s", scale: 1, integral: true, maxValue: maxLong, enforced: true, kind: Produce},
			{name: kafka.ConsumerByteRate, unit: "bytes/s", scale: 1, integral: true, maxValue: maxLong, enforced: true, kind: Fetch},
			{name: kafka.RequestPercentage, unit: "percent", scale: percent, enforced: true, kind: Request},
			{name: kafka.ControllerMutationRate, unit: "partitions/s", scale: 1, enforced: true, kind: Mutation},
			{name: kafka.ConnectionCreationRate, unit: "connections/s", scale: 1, integral: true, maxValue: maxInt, unlimitedFrom: maxInt, forIP: true, enforced: true, kind: Connection},
		},
		levels: []level{
			{name: "user+client-id", user: byName, clientID: byName, owner: ownerPair},
			{name: "user+client-default", user: byName, clientID: byDefault, owner: ownerPair},
			{name: "user", user: byName, owner: ownerUser},
			{name: "user-default+client-id", user: byDefault, clientID: byName, owner: ownerPair},
			{name: "user-default+client-default", user: byDefault, clientID: byDefault, owner: ownerPair},
			{name: "user-default", user: byDefault, owner: ownerUser},
			{name: "client-id", clientID: byName, owner: ownerClient},
			{name: "client-default", clientID: byDefault, owner: ownerClient},
			{name: "ip", ip: byName, owner: ownerAddress},
			{name: "ip-default", ip: byDefault, owner: ownerAddress},
		},
		rules: [kinds]rule{
			Produce: {burst: burst},
			Fetch:   {burst: burst},
			// Each throttle repays at most one window, so the debt needs a cap too.
			Request:  {burst: burst, maxThrottle: w.Size, maxDebt: time.Duration(w.Num) * w.Size},
			Mutation: {burst: time.Duration(w.MutationNum) * w.MutationSize},
			// Connections never go into debt, so the burst must hold at least one.
			Connection: {burst: burst, maxThrottle: w.Size},
		},
	}
}

// maxLevels is the number of levels in the largest model.
const maxLevels = 10

func (m *Model) key(name string) (*key, bool) {
	for i := range m.keys {
		if m.keys[i].name == name {
			return &m.keys[i], true
		}
	}
	return nil, false
}

// enforced calls f for each key that the model enforces.
func (m *Model) enforced(f func(k *key)) {
	for i := range m.keys {
		if m.keys[i].enforced {
			f(&m.keys[i])
		}
	}
}
