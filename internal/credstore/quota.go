package credstore

import (
	"maps"
	"math"
	"slices"
	"strings"
	"unicode"

	"kaasd/internal/input/textfile"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
)

// quotaField is a quota under "quotas".
type quotaField struct {
	names      []string // kaasd's own, Strimzi's if that differs, and last Kafka's key
	highest    int64
	stem       string // identifies a misspelling
	fractional bool
}

func (q quotaField) key() string { return q.names[len(q.names)-1] }

var quotaFields = [...]quotaField{
	{[]string{"producerMaxByteRatePerBroker", "producerByteRate", kafka.ProducerByteRate}, math.MaxInt64, "produce", false},
	{[]string{"consumerMaxByteRatePerBroker", "consumerByteRate", kafka.ConsumerByteRate}, math.MaxInt64, "consume", false},
	{[]string{"requestPercentage", kafka.RequestPercentage}, math.MaxInt32, "request", false},
	{[]string{"controllerMutationRate", kafka.ControllerMutationRate}, math.MaxInt32, "mutation", true},
}

// quotaPaths names each field in findings, without an allocation for each user.
var quotaPaths = func() map[string]string {
	paths := map[string]string{}
	for _, q := range quotaFields {
		for _, name := range q.names {
			paths[name] = "quotas." + name
		}
	}
	return paths
}()

// quotaValues holds one value for each of quotaFields.
type quotaValues [len(quotaFields)]float64

// The fields under "quotas" that concern both byte rates.
const (
	modeField  = "mode"
	burstField = "burst"
)

// HasQuotas reports whether the user has a quota, enforced or observed.
func (u *User) HasQuotas() bool { return len(u.Quotas) > 0 || u.Rates != nil }

// QuotaFields returns the user's quotas by Kafka's key, observed or not, and their mode and burst if the
// entry has one.
func (u *User) QuotaFields() map[string]any {
	fields := map[string]any{}
	for key, v := range u.AllQuotas() {
		fields[key] = v
	}
	if u.Rates != nil && u.Rates.Observe {
		fields[modeField] = tenant.ModeObserve
	}
	if u.Rates != nil && u.Rates.Burst > 0 {
		fields[burstField] = u.Rates.Burst.String()
	}
	return fields
}

// AllQuotas is Quotas with the observed byte rates. The caller must not modify the result.
func (u *User) AllQuotas() map[string]float64 {
	if u.Rates == nil || !u.Rates.Observe {
		return u.Quotas
	}
	all := map[string]float64{kafka.ProducerByteRate: u.Rates.Produce, kafka.ConsumerByteRate: u.Rates.Fetch}
	maps.DeleteFunc(all, func(_ string, v float64) bool { return v == 0 })
	maps.Copy(all, u.Quotas)
	return all
}

func sameQuotas(a, b *User) bool {
	sameRates := a.Rates == b.Rates || a.Rates != nil && b.Rates != nil && *a.Rates == *b.Rates
	return sameRates && maps.Equal(a.Quotas, b.Quotas)
}

// quotas reads the values of User.Quotas and User.Rates. Zero, null and absent all mean no quota.
func (r *reader) quotas() (map[string]float64, *tenant.Rates) {
	var rates tenant.Rates
	var values quotaValues
	var given [len(quotaFields)]string
	r.object("quotas", true, func(key string) {
		switch key {
		case modeField:
			rates.Observe = readText(r, "quotas."+modeField, tenant.ParseMode)
			return
		case burstField:
			rates.Burst = readText(r, "quotas."+burstField, tenant.ParseBurst)
			return
		}
		i := slices.IndexFunc(quotaFields[:], func(q quotaField) bool { return slices.Contains(q.names, key) })
		if i < 0 {
			r.unknownQuota("quotas." + key)
			return
		}
		if given[i] != "" && given[i] != key {
			r.report(Bad, r.currentLine(), "quotas", "has both %s and %s, which name the same quota (keep one)", given[i], key)
		}
		given[i] = key
		values[i] = r.quota(quotaFields[i], quotaPaths[key])
	})
	produce, fetch := &values[0], &values[1]
	if others := values[2:]; rates.Observe && slices.Max(others) > 0 {
		r.report(NotObserved, r.currentLine(), "quotas."+modeField, "concerns only the byte rates, so the entry's other quotas are not observed: "+
			"the kafka model enforces them")
	}
	if rates == (tenant.Rates{}) || *produce == 0 && *fetch == 0 {
		return r.quotaMap(values), nil
	}
	rates.Produce, rates.Fetch = *produce, *fetch
	if rates.Observe {
		*produce, *fetch = 0, 0
	}
	return r.quotaMap(values), new(rates)
}

// readText reads a string or null with one of the parsers of a pool's keys.
func readText[T any](r *reader, field string, parse func(string) (T, error)) (v T) {
	token := r.next()
	text, isText := token.(string)
	if !isText {
		if token != nil {
			r.wrongType(token, field, "a string")
		}
		return v
	}
	v, err := parse(text)
	if err != nil {
		r.report(Bad, r.currentLine(), field, "is %.40q: %v", text, err)
	}
	return v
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
			quotas[quotaFields[i].key()] = v
		}
	}
	r.quotaMaps[values] = quotas
	r.memory += 2 * quotaMapBytes
	return quotas
}

// isMisplacedQuota reports whether an unknown field was probably meant as a quota.
func isMisplacedQuota(key string) bool {
	key = lettersOf(key)
	isQuotas := textfile.IsTypo(key, "quota") || textfile.IsTypo(key, "quotas")
	return isQuotas || slices.Contains([]string{"produce", "fetch", modeField, burstField}, key) || namesAQuota(key)
}

// namesAQuota reports whether a field is named like one of quotaFields.
func namesAQuota(key string) bool {
	key = lettersOf(key)
	return key == "requestpercentage" || strings.Contains(key, "byterate") || strings.Contains(key, "mutationrate")
}

// lettersOf returns a field's name in lower case, without separators and invisible characters.
func lettersOf(key string) string {
	return strings.Map(func(c rune) rune {
		if !unicode.IsLetter(c) {
			return -1
		}
		return unicode.ToLower(c)
	}, key)
}

// unknownQuota rejects the file, because ignoring the field would lift or tighten a limit.
func (r *reader) unknownQuota(field string) {
	field = textfile.SafeName(field)
	hint := `a user's "quotas" can have producerMaxByteRatePerBroker, consumerMaxByteRatePerBroker, requestPercentage, ` +
		`controllerMutationRate, mode and burst`
	for _, q := range quotaFields {
		if strings.Contains(strings.ToLower(field), q.stem) {
			hint = "did you mean quotas." + q.names[0] + "?"
		}
	}
	if name := lettersOf(field); name == modeField || name == burstField {
		hint = "did you mean quotas." + name + "?"
	}
	r.report(Bad, r.currentLine(), "", "unknown field %q (%s)", field, hint)
	r.skip(r.next(), field)
}
