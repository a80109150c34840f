package tenantadmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/cli/aclrule"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/clientquota"
	"kaasd/internal/cli/output"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant/stored"
	"kaasd/internal/tenantplan"
)

// Inventory is what the cluster stores for a tenant's users and under its prefix.
type Inventory struct {
	credentials  []credential
	tokens       []client.DelegationToken
	quotas       []clientquota.Quota
	acls         []aclrule.ACL
	groupConfigs []string

	transactionalIDs []client.TransactionalID
	groups           []client.Group
	topics           []client.Topic

	superUsers []string // are no members, even if a pattern matches them
}

type credential struct {
	user      string
	mechanism kafka.ScramMechanism
}

// inventoryOf lists what belongs to t, as far as the caller may describe it.
func inventoryOf(ctx context.Context, c *client.Cluster, t *stored.Tenant) (Inventory, error) {
	all, err := listAll(ctx, c)
	return all.of(t), err
}

func (inv Inventory) of(t *stored.Tenant) Inventory {
	return inv.filter(func(owns ownership) bool { return owns(t) })
}

// listAll lists the state of all tenants, because no API filters by a prefix.
func listAll(ctx context.Context, c *client.Cluster) (all Inventory, err error) {
	var scrams map[string][]kafka.ScramMechanism
	for _, list := range []func(){
		func() { all.superUsers, err = superUsers(ctx, c) },
		func() { scrams, err = c.ScramUsers(ctx) },
		func() { all.tokens, err = c.DelegationTokens(ctx) },
		func() { all.quotas, err = c.DescribeQuotas(ctx, nil) },
		func() { all.acls, err = c.ACLs(ctx) },
		func() { all.groupConfigs, err = c.ConfiguredGroups(ctx) },
		func() { all.transactionalIDs, err = c.TransactionalIDs(ctx) },
		func() { all.groups, err = c.Groups(ctx) },
		func() { all.topics, err = c.Topics(ctx) },
	} {
		list()
		if err != nil && !errors.Is(err, kerr.SecurityDisabled) {
			return Inventory{}, err
		}
	}
	for _, user := range slices.Sorted(maps.Keys(scrams)) {
		for _, mechanism := range scrams[user] {
			all.credentials = append(all.credentials, credential{user, mechanism})
		}
	}
	return all, nil
}

// superUsers returns the names in super.users of the first broker that responds.
func superUsers(ctx context.Context, c *client.Cluster) ([]string, error) {
	brokers, err := c.BrokerIDs(ctx)
	for _, id := range brokers {
		var value *string
		value, err = c.BrokerConfig(ctx, id, stored.SuperUsersConfig)
		if err != nil {
			continue
		}
		if value == nil {
			return nil, errNotKaasd(c)
		}
		return strings.Split(*value, ";"), nil
	}
	return nil, cmp.Or(err, errors.New("the cluster lists no broker"))
}

// VisibleSuperUsers is superUsers for output that a member may ask for. A member gets none, and
// the broker logs no denial.
func VisibleSuperUsers(ctx context.Context, c *client.Cluster) []string {
	value, _ := c.ClusterConfig(ctx, stored.SuperUsersConfig)
	if value == nil {
		return nil
	}
	return strings.Split(*value, ";")
}

// HeldBy summarizes the quotas, ACLs and delegation tokens that name a user, as far as the
// caller may describe them. It returns "" if there are none.
func HeldBy(ctx context.Context, c *client.Cluster, user string) string {
	var held Inventory
	tokens, _ := c.DelegationTokens(ctx)
	held.tokens = slices.DeleteFunc(tokens, func(t client.DelegationToken) bool { return t.Owner != user })
	quotas, _ := c.DescribeQuotas(ctx, nil)
	held.quotas = slices.DeleteFunc(quotas, func(q clientquota.Quota) bool { return !slices.Contains(usersOf(q.Entity), user) })
	acls, _ := c.ACLs(ctx)
	held.acls = slices.DeleteFunc(acls, func(a aclrule.ACL) bool { return a.Principal != kafka.User(user).String() })
	return summarize(held.Items())
}

// ownership reports whether one piece of state belongs to a tenant.
type ownership func(*stored.Tenant) bool

// filter returns the pieces of state whose ownership keep accepts.
func (inv Inventory) filter(keep func(ownership) bool) Inventory {
	ofUser := func(users ...string) ownership {
		return func(t *stored.Tenant) bool {
			return slices.ContainsFunc(users, func(user string) bool { return inv.isMember(t, user) })
		}
	}
	ofName := func(name string) ownership {
		return func(t *stored.Tenant) bool { return t.Owns(name) }
	}
	return Inventory{
		credentials:      where(inv.credentials, keep, func(c credential) ownership { return ofUser(c.user) }),
		tokens:           where(inv.tokens, keep, func(t client.DelegationToken) ownership { return ofUser(t.Owner, t.Requester) }),
		quotas:           where(inv.quotas, keep, func(q clientquota.Quota) ownership { return ofUser(usersOf(q.Entity)...) }),
		acls:             where(inv.acls, keep, inv.ofACL),
		groupConfigs:     where(inv.groupConfigs, keep, ofName),
		transactionalIDs: where(inv.transactionalIDs, keep, func(t client.TransactionalID) ownership { return ofName(t.ID) }),
		groups:           where(inv.groups, keep, func(g client.Group) ownership { return ofName(g.Name) }),
		topics:           where(inv.topics, keep, func(t client.Topic) ownership { return ofName(t.Name) }),
		superUsers:       inv.superUsers,
	}
}

func where[T any](all []T, keep func(ownership) bool, of func(T) ownership) (kept []T) {
	for _, each := range all {
		if keep(of(each)) {
			kept = append(kept, each)
		}
	}
	return kept
}

func (inv Inventory) isMember(t *stored.Tenant, user string) bool {
	return t.HasUser(user) && !slices.Contains(inv.superUsers, user)
}

func usersOf(e clientquota.Entity) (users []string) {
	for _, component := range e {
		if component.Type == kafka.EntityUser && component.Name != nil {
			users = append(users, *component.Name)
		}
	}
	return users
}

func (inv Inventory) ofACL(a aclrule.ACL) ownership {
	claim := tenantplan.ClaimOfACL(a.ForBroker())
	return func(t *stored.Tenant) bool {
		return t.Owns(claim.Name) || slices.ContainsFunc(claim.Users, func(user string) bool { return inv.isMember(t, user) })
	}
}

func isDenial(a aclrule.ACL) bool { return a.Permission == kmsg.ACLPermissionTypeDeny }

// Item is one entry of an Inventory.
type Item struct {
	Kind   string `json:"kind"`
	Name   string `json:"name"`
	Detail string `json:"detail,omitempty"`
	IsData bool   `json:"-"` // it is deleted only on request

	isDenial bool // it stays for as long as the data does
}

func (i Item) String() string { return i.Kind + " " + i.Name }

// Items returns the entries in the order in which Delete removes them.
func (inv Inventory) Items() []Item {
	items := []Item{}
	for _, c := range inv.credentials {
		items = append(items, Item{Kind: "credential", Name: c.user, Detail: c.mechanism.String()})
	}
	for _, t := range inv.tokens {
		items = append(items, Item{Kind: "delegation-token", Name: t.ID, Detail: "owner " + t.Owner})
	}
	for _, t := range inv.transactionalIDs {
		items = append(items, Item{Kind: "transactional-id", Name: t.ID, Detail: t.State, IsData: true})
	}
	for _, g := range inv.groups {
		items = append(items, Item{Kind: "group", Name: g.Name, Detail: g.Type + ", " + g.State, IsData: true})
	}
	for _, t := range inv.topics {
		items = append(items, Item{Kind: "topic", Name: t.Name, Detail: output.Count(int(t.Partitions), "partition", "partitions"), IsData: true})
	}
	for _, group := range inv.groupConfigs {
		items = append(items, Item{Kind: "group-config", Name: group})
	}
	for _, q := range inv.quotas {
		items = append(items, Item{Kind: "quota", Name: q.Entity.String(), Detail: strings.Join(slices.Sorted(maps.Keys(q.Values)), ", ")})
	}
	for _, a := range inv.acls {
		items = append(items, Item{Kind: "acl", Name: a.String(), isDenial: isDenial(a)})
	}
	return items
}

// summarize names the first item of each kind, and counts the others.
func summarize(items []Item) string {
	var parts []string
	for len(items) > 0 {
		n := slices.IndexFunc(items, func(i Item) bool { return i.Kind != items[0].Kind })
		if n < 0 {
			n = len(items)
		}
		part := items[0].String()
		if n > 1 {
			part += fmt.Sprintf(" and %d more", n-1)
		}
		parts = append(parts, part)
		items = items[n:]
	}
	return strings.Join(parts, "; ")
}
