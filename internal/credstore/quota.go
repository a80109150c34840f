package credstore

import (
	"math"
	"slices"
	"strings"

	"kaasd/internal/input/textfile"
	"kaasd/internal/kafka"
)

// quotaField maps a field under "quotas" to Kafka's quota key.
type quotaField struct {
	name, key  string
	highest    int64
	stem       string // identifies other spellings, such as Strimzi's and Kafka's
	fractional bool
}

var quotaFields = [...]quotaField{
	{"producerMaxByteRatePerBroker", kafka.ProducerByteRate, math.MaxInt64, "produce", false},
	{"consumerMaxByteRatePerBroker", kafka.ConsumerByteRate, math.MaxInt64, "consume", false},
	{"requestPercentage", kafka.RequestPercentage, math.MaxInt32, "request", false},
	{"controllerMutationRate", kafka.ControllerMutationRate, math.MaxInt32, "mutation", true},
}

// quotaPaths names quotaFields in findings, without an allocation for each user.
var quotaPaths = func() (paths [len(quotaFields)]string) {
	for i, q := range quotaFields {
		paths[i] = "quotas." + q.name
	}
	return paths
}()

// quotaValues holds one value for each of quotaFields.
type quotaValues [len(quotaFields)]float64

// quotas reads the base quotas. Zero, null and absent all mean no quota.
func (r *reader) quotas() map[string]float64 {
	var values quotaValues
	r.object("quotas", true, func(key string) {
		if i := slices.IndexFunc(quotaFields[:], func(q quotaField) bool { return q.name == key }); i >= 0 {
			values[i] = r.quota(quotaFields[i], quotaPaths[i])
		} else {
			r.unknownQuota("quotas." + key)
		}
	})
	return r.quotaMap(values)
}

func (r *reader) quota(q quotaField, path string) float64 {
	if q.fractional {
		return r.float(path, q.highest)
	}
	return float64(r.integer(path, 0, q.highest, true))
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
			quotas[quotaFields[i].key] = v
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
	return key == "quota" || key == "quotas" || key == "requestpercentage" || strings.Contains(key, "byterate") || strings.Contains(key, "mutationrate")
}

// unknownQuota reports and skips a quota field that has no effect.
func (r *reader) unknownQuota(field string) {
	field = textfile.SafeName(field)
	hint := `"quotas" supports producerMaxByteRatePerBroker, consumerMaxByteRatePerBroker, requestPercentage and controllerMutationRate`
	for _, q := range quotaFields {
		if strings.Contains(strings.ToLower(field), q.stem) {
			hint = "did you mean quotas." + q.name + "?"
		}
	}
	r.report(UnknownQuota, r.currentLine(), "", "unknown field %q is ignored (%s)", field, hint)
	r.skip(r.next(), field)
}
