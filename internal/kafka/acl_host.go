package kafka

import (
	"net/netip"
	"strconv"
	"strings"
)

// HostRange parses an ACL host that is an IP address or a CIDR range. Equivalent
// spellings give equal results: host bits, zones and brackets are dropped, and
// IPv4-mapped IPv6 becomes IPv4. Other text gives the zero Prefix, which contains
// no address.
func HostRange(host string) netip.Prefix {
	if host == Wildcard {
		return netip.Prefix{} // the common case, without allocating an error
	}
	text, length, isRange := strings.Cut(host, "/")
	addr, err := parseHostAddr(text)
	if err != nil {
		return netip.Prefix{}
	}
	bits := addr.BitLen()
	if isRange {
		if bits, err = strconv.Atoi(length); err != nil {
			return netip.Prefix{}
		}
	}
	if addr.Is4In6() {
		addr, bits = addr.Unmap(), bits-96
	}
	return netip.PrefixFrom(addr, bits).Masked()
}

// parseHostAddr also accepts two forms that Kafka allows in ranges: IPv6 in
// brackets, and decimal IPv4 octets with leading zeros.
func parseHostAddr(text string) (netip.Addr, error) {
	if strings.Contains(text, ":") {
		if strings.HasPrefix(text, "[") && strings.HasSuffix(text, "]") {
			text = text[1 : len(text)-1]
		}
		return netip.ParseAddr(text)
	}
	octets := strings.SplitN(text, ".", 4)
	for i, octet := range octets {
		n, err := strconv.ParseUint(octet, 10, 8)
		if err != nil {
			return netip.Addr{}, err
		}
		octets[i] = strconv.FormatUint(n, 10)
	}
	return netip.ParseAddr(strings.Join(octets, "."))
}
