package model

import (
	"net/netip"
	"strconv"
	"strings"

	"kaasd/internal/kafka"
)

// Canonical maps all forms of an address to one. It drops the IPv6 zone, which is
// meaningful only on one host.
func Canonical(a netip.Addr) netip.Addr { return a.Unmap().WithZone("") }

// ParseAddress parses an address as Java does. IPv6 may be in brackets. IPv4 may have
// fewer than four parts, in which case the last fills the remaining bytes. Leading zeros
// do not mean octal.
func ParseAddress(name string) (netip.Addr, bool) {
	if inner, ok := strings.CutPrefix(name, "["); ok {
		inner, ok = strings.CutSuffix(inner, "]")
		if !ok || !strings.Contains(inner, ":") {
			return netip.Addr{}, false
		}
		name = inner
	}
	if strings.Contains(name, ":") {
		a, err := netip.ParseAddr(name)
		return Canonical(a), err == nil
	}
	return parseIPv4(name)
}

func parseIPv4(name string) (netip.Addr, bool) {
	parts := strings.Split(name, ".")
	if len(parts) > 4 {
		return netip.Addr{}, false
	}
	var bits uint64
	for i, p := range parts {
		width := 8
		if i == len(parts)-1 {
			width = 8 * (5 - len(parts))
		}
		v, err := strconv.ParseUint(p, 10, 32)
		if err != nil || p[0] == '+' || v >= 1<<width {
			return netip.Addr{}, false
		}
		bits = bits<<width | v
	}
	return netip.AddrFrom4([4]byte{byte(bits >> 24), byte(bits >> 16), byte(bits >> 8), byte(bits)}), true
}

// IsHost reports whether name is a valid host name. A name whose last label is numeric
// is a malformed address, even if a resolver would accept it.
func IsHost(name string) bool {
	labels := strings.Split(strings.TrimSuffix(name, "."), ".")
	for _, label := range labels {
		if label == "" || len(label) > 63 || strings.ContainsFunc(label, notInHost) {
			return false
		}
	}
	return len(name) <= 253 && !isNumber(labels[len(labels)-1])
}

// isNumber reports whether label is decimal, or hexadecimal with a 0x prefix.
func isNumber(label string) bool {
	digits, hex := strings.CutPrefix(strings.ToLower(label), "0x")
	if hex {
		return strings.Trim(digits, "0123456789abcdef") == ""
	}
	return strings.Trim(label, "0123456789") == ""
}

func notInHost(r rune) bool {
	return r != '-' && r != '_' && (r < '0' || r > '9') && (r < 'a' || r > 'z') && (r < 'A' || r > 'Z')
}

// AddressEntity returns the owner of the bucket for connections from a.
func AddressEntity(a netip.Addr) kafka.Entity { return kafka.Entity{IP: kafka.Named(a.String())} }

// IPDefault is the entity whose quota applies to every other address.
var IPDefault = kafka.Entity{IP: kafka.EntityName{Present: true, Default: true}}
