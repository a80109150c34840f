package credstore

import (
	"strconv"
	"strings"
)

// fit describes whether a JSON number is representable as an int64.
type fit uint8

const (
	fits fit = iota
	notInteger
	tooSmall
	tooLarge
)

// parseInteger parses an integer in any JSON notation. It works on the digits, so
// 1e999999999 is cheap.
func parseInteger(s string) (int64, fit) {
	if n, err := strconv.ParseInt(s, 10, 64); err == nil {
		return n, fits
	}
	s, negative := strings.CutPrefix(s, "-")
	outside := tooLarge
	if negative {
		outside = tooSmall
	}
	mantissa, exponent, _ := strings.Cut(strings.ReplaceAll(s, "E", "e"), "e")
	integer, fraction, _ := strings.Cut(mantissa, ".")
	digits := strings.TrimLeft(integer+fraction, "0")
	if digits == "" {
		return 0, fits
	}
	shift := 0
	if exponent != "" {
		var err error
		if shift, err = strconv.Atoi(exponent); err != nil && strings.HasPrefix(exponent, "-") {
			return 0, notInteger
		} else if err != nil {
			return 0, outside
		}
	}
	trimmed := strings.TrimRight(digits, "0")
	shift += len(digits) - len(trimmed) - len(fraction)
	switch {
	case shift < 0:
		return 0, notInteger
	case shift > 19 || len(trimmed)+shift > 19:
		return 0, outside
	}
	n, err := strconv.ParseInt(trimmed+strings.Repeat("0", shift), 10, 64)
	if err != nil {
		return 0, outside
	}
	if negative {
		n = -n
	}
	return n, fits
}
