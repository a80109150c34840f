package kafka

import "net/netip"

// Network returns the prefix that per-client limits apply to: a /32 for IPv4, including
// IPv4-mapped addresses, and a /64 for IPv6, because one host can use a whole /64. An
// invalid address yields an invalid prefix.
func Network(a netip.Addr) netip.Prefix {
	a = a.Unmap()
	bits := a.BitLen()
	if a.Is6() {
		bits = 64
	}
	network, _ := a.Prefix(bits) // fails only if bits exceeds BitLen
	return network
}
