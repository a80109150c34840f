package credstore

import (
	"math"
	"slices"
	"strings"

	"kaasd/internal/kafka"
	"kaasd/internal/textfile"
)

// quotaField maps a field under "quotas" to Kafka's quota key.
type quotaField struct {
	name, key string
	highest   int64
	stem      string // identifies other spellings, such as Strimzi's and Kafka's
}

var quotaFields = [...]quotaField{
	{"producerMaxByteRatePerBroker", kafka.ProducerByteRate, math.MaxInt64, "produce"},
	{"consumerMaxByteRatePerBroker", kafka.ConsumerByteRate, math.MaxInt64, "consume"},
	{"requestPercentage", kafka.RequestPercentage, math.MaxInt32, "request"},
}

// quotaValues holds one value for each of quotaFields.
type quotaValues [len(quotaFields)]int64

// quotas reads the base quotas. Zero, null and absent all mean no quota.
func (r *reader) quotas() map[string]float64 {
	var values quotaValues
	r.object("quotas", true, func(key string) {
		if i := slices.IndexFunc(quotaFields[:], func(q quotaField) bool { return q.name == key }); i >= 0 {
			values[i] = r.integer("quotas."+key, 0, quotaFields[i].highest, true)
		} else {
			r.unknownQuota("quotas." + key)
		}
	})
	return r.quotaMap(values)
}

// quotaMap returns the same map for equal values. Large files have few distinct
// quotas, and a map takes more memory than the User that refers to it.
func (r *reader) quotaMap(values quotaValues) map[string]float64 {
	quotas, ok := r.quotaMaps[values]
	if ok {
		return quotas
	}
	quotas = map[string]float64{}
	for i, v := range values {
		if v > 0 {
			quotas[quotaFields[i].key] = float64(v)
		}
	}
	r.quotaMaps[values] = quotas
	r.memory += 2 * quotaMapBytes
	return quotas
}

// isMisplacedQuota reports whether an unknown field of a user was probably meant
// as a quota.
func isMisplacedQuota(key string) bool {
	key = strings.ToLower(strings.ReplaceAll(key, "_", ""))
	return key == "quota" || key == "quotas" || key == "requestpercentage" || strings.Contains(key, "byterate")
}

// unknownQuota reports and skips a quota field that has no effect.
func (r *reader) unknownQuota(field string) {
	field = textfile.SafeName(field)
	hint := `"quotas" supports producerMaxByteRatePerBroker, consumerMaxByteRatePerBroker and requestPercentage`
	for _, q := range quotaFields {
		if strings.Contains(strings.ToLower(field), q.stem) {
			hint = "did you mean quotas." + q.name + "?"
		}
	}
	r.report(UnknownQuota, r.currentLine(), "", "unknown field %q is ignored (%s)", field, hint)
	r.skip(r.next(), field)
}
