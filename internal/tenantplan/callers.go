package tenantplan

import (
	"net/netip"
	"slices"

	"kaasd/internal/auth"
	"kaasd/internal/kafka"
)

// This file tries a user from each host and with each kind of login that can make a difference.

// hosts are the ranges in the ACLs that apply to a user, after the zero Prefix for all other addresses.
type hosts []netip.Prefix

func (p *planner) hostsOf(user string, common hosts) hosts {
	if p.before.authorizer == nil {
		return common
	}
	all := append(p.before.authorizer.Hosts(kafka.User(user)), common...)
	slices.SortFunc(all, netip.Prefix.Compare)
	return slices.Compact(all)
}

// narrowest returns the smallest range with an address. The same ACLs apply to all such addresses.
func (h hosts) narrowest(addr netip.Addr) (found netip.Prefix) {
	for _, host := range h {
		if host.Contains(addr) && host.Bits() > found.Bits() {
			found = host
		}
	}
	return found
}

// sample returns an address whose narrowest range is host, unless smaller ranges fill that.
func (h hosts) sample(host netip.Prefix) (netip.Addr, bool) {
	addr := host.Addr()
	for _, inner := range h { // in ascending order
		if inner.Bits() > host.Bits() && inner.Contains(addr) {
			addr = lastOf(inner).Next()
		}
	}
	return addr, !host.IsValid() || host.Contains(addr)
}

func lastOf(host netip.Prefix) netip.Addr {
	bytes := host.Addr().AsSlice()
	for bit := host.Bits(); bit < 8*len(bytes); bit++ {
		bytes[bit/8] |= 0x80 >> (bit % 8)
	}
	last, _ := netip.AddrFromSlice(bytes)
	return last
}

// describe returns the value of Effect.Hosts for a part of h.
func (h hosts) describe(part hosts) string {
	if len(part) == len(h) {
		return ""
	}
	words := "from"
	if !part[0].IsValid() {
		words = "except from"
		part = slices.DeleteFunc(slices.Clone(h), func(host netip.Prefix) bool {
			_, found := slices.BinarySearchFunc(part, host, netip.Prefix.Compare)
			return found
		})
	}
	var list List
	for _, host := range part {
		if host.IsSingleIP() {
			list.add(host.Addr().String())
		} else {
			list.add(host.String())
		}
	}
	return list.describe(words)
}

// finding is an effect that holds for one kind of a user's logins.
type finding struct {
	effect    *Effect
	hosts     string
	connected bool
}

// tryLogin tries a user from each host. Once the budget is spent, it tries only those with a connection.
func (c *comparison) tryLogin(u *user, delegated bool) (found []finding) {
	all := c.hostsOf(u.name, c.commonHosts)
	isConnected := map[netip.Prefix]bool{}
	for _, caller := range u.connections {
		if caller.Delegated == delegated {
			isConnected[all.narrowest(caller.Addr)] = true
		}
	}
	var tried hosts
	holdsFrom := map[*Effect]hosts{}
	for _, host := range all {
		if c.budget < 0 && !isConnected[host] {
			continue
		}
		c.budget -= 1 + len(all)/lookupsPerStep
		addr, exists := all.sample(host)
		if !exists {
			continue
		}
		tried = append(tried, host)
		for _, e := range c.differences(auth.Caller{Principal: kafka.User(u.name), Addr: addr, Delegated: delegated}) {
			if holdsFrom[e] == nil {
				found = append(found, finding{effect: e})
			}
			holdsFrom[e] = append(holdsFrom[e], host)
		}
	}
	for i, f := range found {
		found[i].hosts = tried.describe(holdsFrom[f.effect])
		found[i].connected = slices.ContainsFunc(holdsFrom[f.effect], func(host netip.Prefix) bool { return isConnected[host] })
	}
	return found
}

// compareUser adds a user to the effects on its rights.
func (c *comparison) compareUser(u *user) {
	own := c.tryLogin(u, false)
	if !u.hasToken {
		c.record(u, own, own, "")
		return
	}
	delegated := c.tryLogin(u, true)
	c.record(u, own, delegated, WithoutToken)
	c.record(u, delegated, own, WithToken)
}

// record adds a user to the effects that were found for a login. others are those of its other login.
func (p *planner) record(u *user, found, others []finding, login string) {
	for _, f := range found {
		e := f.effect
		isCommon := slices.ContainsFunc(others, func(other finding) bool { return other.effect == e && other.hosts == f.hosts })
		if !isCommon {
			e = p.limited(*e, f.hosts, login)
		} else if f.hosts != "" {
			e = p.limited(*e, f.hosts, "")
		}
		e.Users.add(u.name)
		if e.DivertsRecords() && f.connected {
			e.Flag = FlagRedirect
			e.Connected.add(u.name)
		}
	}
}

// limited returns the plan's effect that is like e, but holds only for some hosts or logins.
func (p *planner) limited(e Effect, hosts, login string) *Effect {
	p.budget -= len(e.Names.Names) / lookupsPerStep
	e.Users, e.Connected = List{}, List{}
	e.Flag = ""
	e.Hosts = hosts
	e.Login = login
	return p.effect(e)
}
