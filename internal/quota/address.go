package quota

import (
	"context"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"kaasd/internal/kafka"
)

// dnsTimeout limits the total time to resolve the host names of one request.
const dnsTimeout = 5 * time.Second

// resolveHosts sets the address of each named ip entity. A stored name that no longer
// resolves keeps its old address, so that its quota can be removed. No lock is held
// during DNS lookups.
func (e *Enforcer) resolveHosts(ctx context.Context, changes []change) {
	ctx, cancel := context.WithTimeout(ctx, dnsTimeout)
	defer cancel()
	for i := range changes {
		c := &changes[i]
		if c.result.Err != nil || !isNamed(c.entity.IP) {
			continue
		}
		var found bool
		if c.address, found = e.resolveName(ctx, c.entity.IP.Name); found {
			continue
		}
		e.mu.RLock()
		c.address, found = e.addresses[c.entity]
		e.mu.RUnlock()
		if !found {
			c.result.Err = kafka.Errorf(kafka.InvalidRequest, "%q is not a valid IP or resolvable host", c.entity.IP.Name)
		}
	}
}

func (e *Enforcer) resolveName(ctx context.Context, name string) (netip.Addr, bool) {
	if a, ok := parseAddress(name); ok {
		return a, true
	}
	if !isHost(name) {
		return netip.Addr{}, false
	}
	waited := beginWait(ctx)
	all, err := e.lookup(ctx, "ip", name)
	waited()
	if err != nil || len(all) == 0 {
		return netip.Addr{}, false
	}
	// Like Java, use the first address and prefer IPv4.
	if i := slices.IndexFunc(all, func(a netip.Addr) bool { return a.Unmap().Is4() }); i >= 0 {
		return canonical(all[i]), true
	}
	return canonical(all[0]), true
}

// canonical maps all forms of an address to one. It drops the IPv6 zone, which is
// meaningful only on one host.
func canonical(a netip.Addr) netip.Addr { return a.Unmap().WithZone("") }

// parseAddress parses an address as Java does. IPv6 may be in brackets. IPv4 may have
// fewer than four parts, in which case the last fills the remaining bytes. Leading zeros
// do not mean octal.
func parseAddress(name string) (netip.Addr, bool) {
	if inner, ok := strings.CutPrefix(name, "["); ok {
		inner, ok = strings.CutSuffix(inner, "]")
		if !ok || !strings.Contains(inner, ":") {
			return netip.Addr{}, false
		}
		name = inner
	}
	if strings.Contains(name, ":") {
		a, err := netip.ParseAddr(name)
		return canonical(a), err == nil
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

// isHost reports whether name is a valid host name. A name whose last label is numeric
// is a malformed address, even if a resolver would accept it.
func isHost(name string) bool {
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

// addressEntity returns the owner of the bucket for connections from a.
func addressEntity(a netip.Addr) kafka.Entity { return kafka.Entity{IP: kafka.Named(a.String())} }

// setAddress records what an ip entity resolves to. The zero address removes the record.
// The caller holds mu.
func (e *Enforcer) setAddress(entity kafka.Entity, address netip.Addr) {
	if old, exists := e.addresses[entity]; exists {
		delete(e.addresses, entity)
		rest := slices.DeleteFunc(e.aliases[old], func(o kafka.Entity) bool { return o == entity })
		if e.aliases[old] = rest; len(rest) == 0 {
			delete(e.aliases, old)
		}
	}
	if address.IsValid() {
		e.addresses[entity] = address
		e.aliases[address] = append(e.aliases[address], entity)
	}
}

// matchAddressOwner is matchAddress for an entity. It returns nil for a host name,
// because the bucket belongs to the resolved address.
func (e *Enforcer) matchAddressOwner(owner kafka.Entity) (by *account) {
	address, err := netip.ParseAddr(owner.IP.Name)
	if err != nil {
		return nil
	}
	return e.matchAddress(address)
}

// matchAddress returns the account whose quota applies to an address: the lowest among
// the entities that resolve to it, else the ip default, else nil. The caller holds mu.
func (e *Enforcer) matchAddress(address netip.Addr) *account {
	var by *account
	for _, entity := range e.aliases[address] {
		a := e.accounts.get(entity)
		if a != nil && a.limits[Connection] > 0 && (by == nil || a.limits[Connection] < by.limits[Connection]) {
			by = a
		}
	}
	if by != nil {
		return by
	}
	if a := e.accounts.get(ipDefault); a != nil && a.limits[Connection] > 0 {
		return a
	}
	return nil
}

var ipDefault = kafka.Entity{IP: kafka.EntityName{Present: true, Default: true}}
