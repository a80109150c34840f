package handlers

import (
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/kafka"
	"kaasd/internal/quota"
	"kaasd/internal/quota/model"
)

// admission records the quotas that a connection has been admitted to. A change of
// client ID resets it, because other token buckets may apply.
type admission struct {
	clientID                   string // only a prefix if the ID is long
	request, produce, mutation bool
}

// once sets a flag and reports whether it was unset.
func once(mark *bool) bool {
	first := !*mark
	*mark = true
	return first
}

// admitToQuotas keeps clients from evading a throttle by reconnecting. The first time a
// connection uses a quota, it may be muted before its request is read. The result is the
// longest such mute, or nil. Fetches and strict mutations need no check, because a
// client in debt gains nothing from them.
func (s *session) admitToQuotas(key kafka.APIKey, version int16, size int, head []byte) *quota.Mute {
	if clientID, _ := codec.PeekClientID(head); string(clientID) != s.admission.clientID {
		s.admission = admission{clientID: string(clientID)}
	}
	var longest *quota.Mute
	admit := func(k model.Kind, size int) {
		now := time.Now()
		longest = longerMute(longest, s.quotaClient(s.admission.clientID).Join(k, size, now), now)
	}
	if s.h.Quotas.HasRequestQuotas() && once(&s.admission.request) {
		admit(model.Request, 0)
	}
	if key == kafka.KeyProduce && once(&s.admission.produce) {
		admit(model.Produce, size)
	}
	if strict, ok := strictMutation[key]; ok && version < strict && once(&s.admission.mutation) {
		admit(model.Mutation, 0)
	}
	return longest
}

// longerMute returns the longer of two mutes and ends the other.
func longerMute(a, b *quota.Mute, now time.Time) *quota.Mute {
	switch {
	case a == nil:
		return b
	case b == nil:
		return a
	case a.Remaining(now) < b.Remaining(now):
		a, b = b, a
	}
	b.Done()
	return a
}
