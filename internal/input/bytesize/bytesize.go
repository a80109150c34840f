// Package bytesize parses and formats byte counts with units.
package bytesize

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

type sizeUnit struct {
	name  string
	bytes float64
}

var binaryUnits = []sizeUnit{{"TiB", 1 << 40}, {"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}}
var decimalUnits = []sizeUnit{{"TB", 1e12}, {"GB", 1e9}, {"MB", 1e6}, {"kB", 1e3}}

// Parse parses a byte count such as 1048576, 512B, 1.5 GiB or 10MB (decimal).
func Parse(text string) (float64, error) {
	number, unit := splitUnit(text)
	factor, ok := unitBytes(unit)
	v, err := strconv.ParseFloat(number, 64)
	if err != nil || !ok || math.IsNaN(v) || math.IsInf(v, 0) {
		return 0, fmt.Errorf("%q is not a size (such as 1048576, 1MiB or 10MB)", text)
	}
	bytes := v * factor
	if whole := math.Round(bytes); math.Abs(bytes-whole) < 1e-9*whole {
		return whole, nil // 1.1kB is 1100, not 1100.0000000000002
	}
	return bytes, nil
}

// splitUnit splits text before its trailing letters.
func splitUnit(text string) (number, unit string) {
	text = strings.TrimSpace(text)
	at := len(text)
	for at > 0 && isLetter(text[at-1]) {
		at--
	}
	return strings.TrimSpace(text[:at]), text[at:]
}

func isLetter(c byte) bool { return 'a' <= c|0x20 && c|0x20 <= 'z' }

func unitBytes(unit string) (float64, bool) {
	if unit == "" || strings.EqualFold(unit, "B") {
		return 1, true
	}
	if strings.HasSuffix(unit, "i") { // Kubernetes writes Ki, Mi and Gi
		unit += "B"
	}
	for _, units := range [][]sizeUnit{binaryUnits, decimalUnits} {
		for _, u := range units {
			if strings.EqualFold(unit, u.name) {
				return u.bytes, true
			}
		}
	}
	return 0, false
}

// Format formats v bytes exactly, in the largest unit that needs at most two
// decimals.
func Format(v float64) string {
	for _, units := range [][]sizeUnit{binaryUnits, decimalUnits} {
		for _, u := range units {
			if n := v / u.bytes; v >= u.bytes && n*100 == math.Trunc(n*100) && n < 1024 {
				return strconv.FormatFloat(n, 'f', -1, 64) + " " + u.name
			}
		}
	}
	return strconv.FormatFloat(v, 'f', -1, 64) + " B"
}

// Approx rounds a measured number of bytes for display: 1.0 MiB, 214 MiB.
func Approx(v float64) string {
	for _, u := range binaryUnits {
		switch n := v / u.bytes; {
		case n >= 100:
			return fmt.Sprintf("%.0f %s", n, u.name)
		case n >= 0.95: // show 1023 KiB as 1.0 MiB
			return fmt.Sprintf("%.1f %s", n, u.name)
		}
	}
	return fmt.Sprintf("%.0f B", v)
}
