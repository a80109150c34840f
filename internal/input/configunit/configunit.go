// Package configunit converts between the plain numbers of Kafka's configs and values with
// units. The unit follows from the name of the config, so that configs of other brokers work too.
package configunit

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"kaasd/internal/input/bytesize"
	"kaasd/internal/input/duration"
)

var timeUnits = map[string]time.Duration{"ms": time.Millisecond, "seconds": time.Second, "minutes": time.Minute, "hours": time.Hour}

// timeUnit returns 0 for a config that is not a time.
func timeUnit(name string) (unit time.Duration, word string) {
	word = name[strings.LastIndexByte(name, '.')+1:]
	return timeUnits[word], word
}

// IsTime reports whether the named config counts milliseconds, seconds, minutes or hours.
func IsTime(name string) bool {
	unit, _ := timeUnit(name)
	return unit != 0
}

// IsSize reports whether the named config counts bytes, or bytes per second. Most names that
// end in .size count something else.
func IsSize(name string) bool {
	return isRate(name) || strings.HasSuffix(name, ".bytes") || strings.HasSuffix(name, ".buffer.size") ||
		strings.HasSuffix(name, ".receive.size")
}

func isRate(name string) bool { return strings.HasSuffix(name, ".bytes.per.second") }

// Parse returns the value of the named config as Kafka expects it: retention.ms=1d becomes
// 86400000. A plain number, an empty value and the value of a config without a unit are
// returned unchanged. The error does not repeat the name.
func Parse(name, value string) (string, error) {
	text := strings.TrimSpace(value)
	if _, err := strconv.ParseFloat(text, 64); err == nil || text == "" {
		return value, nil
	}
	switch {
	case IsTime(name):
		return parseTime(name, text)
	case isRate(name):
		return parseSize(strings.TrimSuffix(text, "/s"))
	case IsSize(name):
		return parseSize(text)
	}
	return value, nil
}

func parseTime(name, text string) (string, error) {
	unit, word := timeUnit(name)
	d, err := duration.Parse(text)
	switch {
	case err != nil:
		return "", err
	case d < 0:
		return "", negative(text)
	case d%unit != 0:
		return "", fmt.Errorf("%q is not a whole number of %s", text, word)
	}
	return strconv.FormatInt(int64(d/unit), 10), nil
}

func parseSize(text string) (string, error) {
	v, err := bytesize.Parse(text)
	switch {
	case err != nil:
		return "", err
	case v < 0:
		return "", negative(text)
	case v >= math.MaxInt64:
		return "", fmt.Errorf("%q is more than %d bytes", text, int64(math.MaxInt64))
	case v < 1000 && v != math.Trunc(v): // 1.1MiB may be rounded, but 0.4B must not become 0
		return "", fmt.Errorf("%q is not a whole number of bytes", text)
	}
	return strconv.FormatInt(int64(math.Round(v)), 10), nil
}

// negative rejects a typo that Kafka would take for "no limit".
func negative(text string) error {
	return fmt.Errorf("%q is negative (write special values such as -1 without a unit)", text)
}

// Format returns the value of the named config with its unit, exactly and in a form that Parse
// reads: retention.ms=604800000 becomes 7d. It returns the value unchanged if the config has no
// unit, or if the number is special, such as -1 or Long.MAX_VALUE.
func Format(name, value string) string {
	const maxExactFloat = 1 << 53
	n, err := strconv.ParseInt(value, 10, 64)
	unit, _ := timeUnit(name)
	switch {
	case err != nil || n < 0 || n > maxExactFloat:
		return value
	case unit != 0 && n <= math.MaxInt64/int64(unit):
		return duration.Format(time.Duration(n) * unit)
	case isRate(name):
		return bytesize.Format(float64(n)) + "/s"
	case IsSize(name):
		return bytesize.Format(float64(n))
	}
	return value
}
