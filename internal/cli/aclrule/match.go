package aclrule

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/auth"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant/stored"
)

// Applicable returns the ACLs that a broker applies to at least one request of the selection. It
// includes denials, and only those if Deny was set.
func (s Selection) Applicable(acls []ACL) []ACL {
	return filter(acls, func(a ACL) bool {
		if s.permission == kmsg.ACLPermissionTypeDeny && a.Permission != s.permission {
			return false
		}
		rule := a.ForBroker()
		// A rule whose host matches no client is listed too, so that it can be found and removed.
		if selects(s.hosts, a.Host) {
			rule.Host = kafka.Wildcard
		}
		applies := matcher(rule)
		for _, caller := range s.callersFor(rule) {
			for _, r := range s.requestsFor(a) {
				if applies(caller, r.operation, r.resource) {
					return true
				}
			}
		}
		return false
	})
}

// ForBroker returns the rule as the broker stores it.
func (a ACL) ForBroker() kafka.ACL {
	return kafka.ACL{
		Type: kafka.ResourceType(a.Type), Name: a.Name, Pattern: kafka.PatternType(a.Pattern), Principal: a.Principal,
		Host: a.Host, Operation: kafka.Operation(a.Operation), Permission: kafka.Permission(a.Permission),
	}
}

// onlyRule is the metadata of a broker with one ACL and no tenant.
type onlyRule struct{ index *auth.Index }

var _ auth.Metadata = onlyRule{}

func (m onlyRule) ACLIndex() *auth.Index { return m.index }
func (m onlyRule) Tenants() *stored.Set  { return nil }

// matcher returns a function that asks the broker's authorizer whether rule decides a request.
func matcher(rule kafka.ACL) func(auth.Caller, kafka.Operation, kafka.Resource) bool {
	metadata := onlyRule{auth.NewIndex([]kafka.ACL{rule})}
	authorizer, _ := auth.NewStandard("", false, func() auth.Metadata { return metadata }) // fails only for super users
	return func(caller auth.Caller, op kafka.Operation, r kafka.Resource) bool {
		return authorizer.Authorize(caller, op, r) || authorizer.Denies(metadata, caller, op, r)
	}
}

// callersFor returns the selected callers. Where the selection leaves a choice, it takes the
// values of rule.
func (s Selection) callersFor(rule kafka.ACL) (callers []auth.Caller) {
	addrs := []netip.Addr{{}} // only the wildcard matches it
	own := kafka.HostRange(rule.Host).Addr()
	for _, host := range s.hosts {
		// Of two ranges that overlap, one contains the first address of the other.
		selected := kafka.HostRange(host)
		addrs = append(addrs, selected.Addr())
		if selected.Contains(own) {
			addrs = append(addrs, own)
		}
	}
	for _, principal := range orElse(s.principals, rule.Principal) {
		kind, name, _ := strings.Cut(principal, ":")
		for _, addr := range addrs {
			callers = append(callers, auth.Caller{Principal: kafka.Principal{Type: kind, Name: name}, Addr: addr})
		}
	}
	return callers
}

type request struct {
	operation kafka.Operation
	resource  kafka.Resource
}

// requestsFor returns the selected requests. Where the selection leaves a choice, it takes the
// values of a.
func (s Selection) requestsFor(a ACL) (requests []request) {
	for _, r := range orElse(s.resources, a.Resource) {
		if r.Pattern == kmsg.ACLResourcePatternTypePrefixed && strings.HasPrefix(a.Name, r.Name) {
			r.Name = a.Name
		}
		operations := s.operationsOn(r.Type)
		for _, op := range orElse(operations, a.Operation) {
			requests = append(requests, request{kafka.Operation(op), kafka.Resource{Type: kafka.ResourceType(r.Type), Name: r.Name}})
		}
		// Create on the cluster allows every topic, but a denial of it forbids none.
		createsTopic := r.Type == kmsg.ACLResourceTypeTopic && slices.Contains(operations, opCreate)
		if createsTopic && a.Permission == kmsg.ACLPermissionTypeAllow {
			requests = append(requests, request{kafka.OpCreate, kafka.Cluster})
		}
	}
	return requests
}

func orElse[T any](selected []T, fallback T) []T {
	if len(selected) == 0 {
		return []T{fallback}
	}
	return selected
}
