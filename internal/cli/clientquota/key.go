// Package clientquota models quotas as an admin client sees them: keys, entities
// and changes to their values. It does no I/O.
package clientquota

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"kaasd/internal/input/bytesize"
	"kaasd/internal/kafka"
)

// Key is a kind of quota.
type Key struct {
	Short string // such as produce
	Name  string // Kafka's name, such as producer_byte_rate
	unit  unit
}

type unit int

const (
	bytesPerSecond unit = iota
	percent
	perSecond
)

// Kafka's quota keys.
var (
	Produce    = Key{"produce", kafka.ProducerByteRate, bytesPerSecond}
	Fetch      = Key{"fetch", kafka.ConsumerByteRate, bytesPerSecond}
	Request    = Key{"request", kafka.RequestPercentage, percent}
	Mutation   = Key{"mutation", kafka.ControllerMutationRate, perSecond}
	Connection = Key{"connection", kafka.ConnectionCreationRate, perSecond}
)

// Keys lists all keys in display order.
var Keys = []Key{Produce, Fetch, Request, Mutation, Connection}

// Lookup finds a key by either of its names.
func Lookup(name string) (Key, bool) {
	if i := keyRank(name); i < len(Keys) {
		return Keys[i], true
	}
	return Key{}, false
}

// CompareKeys orders key names for display. Unknown keys come last.
func CompareKeys(x, y string) int { return cmp.Or(keyRank(x)-keyRank(y), cmp.Compare(x, y)) }

func keyRank(name string) int {
	if i := slices.IndexFunc(Keys, func(k Key) bool { return name == k.Short || name == k.Name }); i >= 0 {
		return i
	}
	return len(Keys)
}

// Parse parses a value with an optional unit, such as 1MiB/s, 50% or 10.
func (k Key) Parse(text string) (float64, error) {
	number, want := strings.TrimSuffix(text, "/s"), "a rate (such as 10 or 10/s)"
	switch k.unit {
	case bytesPerSecond:
		return bytesize.Parse(number)
	case percent:
		number, want = strings.TrimSuffix(text, "%"), "a percentage (such as 50% or 50)"
	}
	v, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if err != nil || math.IsNaN(v) || math.IsInf(v, 0) {
		return 0, fmt.Errorf("%q is not %s", text, want)
	}
	return v, nil
}

// Format returns the exact value with its unit.
func (k Key) Format(v float64) string {
	switch k.unit {
	case bytesPerSecond:
		return bytesize.Format(v) + "/s"
	case percent:
		return formatNumber(v) + "%"
	}
	return formatNumber(v) + "/s"
}

// Format formats a value of the named key. Unknown keys have no unit.
func Format(name string, v float64) string {
	if k, ok := Lookup(name); ok {
		return k.Format(v)
	}
	return formatNumber(v)
}

func formatNumber(v float64) string { return strconv.FormatFloat(v, 'f', -1, 64) }
