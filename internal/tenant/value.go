package tenant

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"kaasd/internal/input/bytesize"
	"kaasd/internal/input/duration"
)

// The ranges of a pool's values, in the policy file and in a stored tenant.
const (
	minBurst, maxBurst     = 100 * time.Millisecond, time.Hour
	minWeight, maxWeight   = 0.001, 1e6
	minRequest, maxRequest = 0.001, 1e6 // percent
	maxSize                = 1 << 60    // 1024 PiB
	maxRate                = 1 << 50    // 1024 TiB per second
)

// The values of the mode key.
const (
	ModeEnforce = "enforce"
	ModeObserve = "observe"
)

// RangeError is the error for a value that is readable, but too small or too large. A parser
// returns the value with it, so that narrowing a range leaves stored values readable.
type RangeError string

// Error states the range.
func (e RangeError) Error() string { return string(e) }

// ParseMode reports whether a mode only observes.
func ParseMode(text string) (observe bool, err error) {
	if text != ModeEnforce && text != ModeObserve {
		return false, fmt.Errorf("expected %s or %s", ModeEnforce, ModeObserve)
	}
	return text == ModeObserve, nil
}

// ParseByteRate parses bytes per second, and rounds them to a whole number.
func ParseByteRate(text string) (float64, error) {
	v, err := bytesize.Parse(strings.TrimSuffix(text, "/s"))
	switch {
	case err != nil:
		return 0, errors.New("expected bytes per second, such as 1048576, 1MiB or 10MB")
	case v < 1 || v > maxRate:
		return math.Round(v), RangeError("must be between 1B and 1024TiB (omit the key for no limit)")
	}
	return math.Round(v), nil
}

// ParseSize parses a number of bytes.
func ParseSize(text string) (int64, error) {
	v, err := bytesize.Parse(text)
	switch {
	case err != nil:
		return 0, errors.New("expected a size, such as 500MiB or 200GB")
	case v < 1 || v > maxSize:
		return int64(math.Round(v)), RangeError("must be between 1B and 1048576TiB (omit the key for no limit)")
	}
	return int64(math.Round(v)), nil
}

// ParseCount parses a positive whole number.
func ParseCount(text string) (int64, error) {
	v, err := ParsePositive(text, "")
	if err == nil && (v != math.Trunc(v) || v > math.MaxInt32) {
		return int64(v), RangeError(fmt.Sprintf("must be a whole number up to %d", math.MaxInt32))
	}
	return int64(v), err
}

// ParseBurst parses a duration, which needs its unit.
func ParseBurst(text string) (time.Duration, error) {
	d, err := duration.Parse(strings.Join(strings.Fields(text), ""))
	switch {
	case err != nil:
		return 0, errors.New("expected a duration with a unit, such as 500ms, 60s or 5m")
	case d < minBurst || d > maxBurst:
		return d, RangeError("must be between 100ms and 1h")
	}
	return d, nil
}

// ParseWeight parses a pool's weight.
func ParseWeight(text string) (float64, error) {
	v, err := ParsePositive(text, "")
	if err == nil && (v < minWeight || v > maxWeight) {
		return v, RangeError(fmt.Sprintf("must be between %g and %.0f", minWeight, maxWeight))
	}
	return v, err
}

// ParseRequest parses request time in percent of one thread.
func ParseRequest(text string) (float64, error) {
	v, err := ParsePositive(text, "%")
	if err == nil && (v < minRequest || v > maxRequest) {
		return v, RangeError(fmt.Sprintf("must be between %g%% and %.0f%%", minRequest, maxRequest))
	}
	return v, err
}

// ParsePositive parses a positive number that may be followed by unit.
func ParsePositive(text, unit string) (float64, error) {
	v, err := strconv.ParseFloat(strings.TrimSpace(strings.TrimSuffix(text, unit)), 64)
	if err != nil || !(v > 0) || math.IsInf(v, 0) {
		return 0, fmt.Errorf("expected a number above zero%s", numberHint(text))
	}
	return v, nil
}

// numberHint says how to correct a number that was rejected, if it is a common mistake.
func numberHint(text string) string {
	switch {
	case strings.Contains(text, ","):
		return " (write it without a comma, as in 1000 or 1.5)"
	case text == "0", text == "-1", strings.EqualFold(text, "unlimited"):
		return " (omit the key for the default)"
	}
	return ""
}
