package registry

import (
	"context"
	"slices"

	"kaasd/internal/kafka"
	"kaasd/internal/storage/kv"
)

// Authorizer says how a broker authorizes requests. A greater value allows less.
type Authorizer int

// The values are stored in registrations.
const (
	NoAuthorizer      Authorizer = iota // the broker has no logins, or its registration does not say
	DefaultAuthorizer                   // it has logins, but no authorizer.class.name
	NamedAuthorizer
)

// CheckAuthorizer returns a *MismatchError if a starting broker would allow what all live brokers deny.
// While one of them is as open as the new one, an authorizer is being turned on or off again.
// A broker that registers again after an outage is not checked, so that an outage stops none.
func CheckAuthorizer(ctx context.Context, store kv.Store, id kafka.BrokerID, own Authorizer) error {
	brokers, err := LiveBrokers(ctx, store)
	if err != nil {
		return err
	}
	others := slices.DeleteFunc(brokers, func(b *Broker) bool { return b.ID == id })
	if len(others) == 0 || slices.ContainsFunc(others, func(b *Broker) bool { return b.Authorizer <= own }) {
		return nil
	}
	if others[0].Authorizer == DefaultAuthorizer {
		return mismatch("the live brokers have logins, but this one has none, so it would enforce no ACLs " +
			"(give it the same listeners; to turn logins off, stop all brokers first)")
	}
	return mismatch("the live brokers have an authorizer, but this one has none, so it would allow what they deny " +
		"(set authorizer.class.name=acl; to turn the authorizer off, stop all brokers first)")
}
