// Package delegation issues, renews and expires delegation tokens (KIP-48).
//
// A token's secret is the HMAC-SHA-512 of its ID under the broker's secret key. The
// metadata log stores each token under a hash of that HMAC, so one index serves lookups
// by ID and by HMAC. The log holds no secret, and a new key invalidates all tokens.
package delegation

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/auth"
	"kaasd/internal/ctxtime"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/metric"
)

// Options configures delegation tokens. None of the options can be reloaded.
type Options struct {
	SecretKey     string        // delegation.token.secret.key; empty disables tokens
	MaxLifetime   time.Duration // delegation.token.max.lifetime.ms
	RenewPeriod   time.Duration // delegation.token.expiry.time.ms
	CheckInterval time.Duration // delegation.token.expiry.check.interval.ms
}

// DefaultOptions returns Kafka's defaults.
func DefaultOptions() Options {
	return Options{MaxLifetime: 7 * 24 * time.Hour, RenewPeriod: 24 * time.Hour, CheckInterval: time.Hour}
}

// Tokens manages the tokens in a metadata store. It is safe for concurrent use.
type Tokens struct {
	options Options
	store   *metadata.Store
	log     *zap.Logger
}

var _ auth.DelegationTokens = (*Tokens)(nil)

// New creates the manager and registers its gauge.
func New(o Options, store *metadata.Store, log *zap.Logger, reg prometheus.Registerer) *Tokens {
	metric.With(reg).GaugeFunc("kaasd_delegation_tokens", "Number of stored delegation tokens.",
		func() float64 { return float64(store.Image().DelegationTokenCount()) })
	return &Tokens{options: o, store: store, log: log.Named("delegation")}
}

// HMAC returns the secret that belongs to a token ID.
func (m *Tokens) HMAC(id string) []byte {
	return kafka.ScramSHA512.HMAC([]byte(m.options.SecretKey), id)
}

func (m *Tokens) digestOf(id string) string { return digest(m.HMAC(id)) }

func digest(hmac []byte) string {
	sum := sha256.Sum256(hmac)
	return hex.EncodeToString(sum[:])
}

// Password implements auth.DelegationTokens.
func (m *Tokens) Password(id string) string { return base64.StdEncoding.EncodeToString(m.HMAC(id)) }

// Lookup implements auth.DelegationTokens.
func (m *Tokens) Lookup(id string) (auth.Token, bool) {
	t, ok := m.store.Image().DelegationToken(m.digestOf(id))
	expires := time.UnixMilli(t.ExpiryTime)
	return auth.Token{ID: t.ID, Subject: string(t.Owner), Expires: expires}, ok && time.Now().Before(expires)
}

// List returns the tokens issued under the current key that match, oldest first.
// It looks only at the tokens of owners, which are names or prefixes followed by "*".
func (m *Tokens) List(owners []string, match func(metadata.DelegationToken) bool) []metadata.DelegationToken {
	var all []metadata.DelegationToken
	for t := range m.store.Image().DelegationTokensOf(owners...) {
		if match(t) && t.Digest == m.digestOf(t.ID) {
			all = append(all, t)
		}
	}
	slices.SortFunc(all, func(a, b metadata.DelegationToken) int {
		return cmp.Or(cmp.Compare(a.IssueTime, b.IssueTime), cmp.Compare(a.ID, b.ID))
	})
	return all
}

// Issue sets the ID and the times of a new token. The caller commits it.
func (m *Tokens) Issue(t *metadata.DelegationToken, maxLifetimeMs int64, now time.Time) {
	t.ID = rand.Text()
	t.Digest = m.digestOf(t.ID)
	t.IssueTime = now.UnixMilli()
	t.MaxTime = t.IssueTime + limitPeriod(maxLifetimeMs, m.options.MaxLifetime)
	t.ExpiryTime = min(t.MaxTime, t.IssueTime+m.options.RenewPeriod.Milliseconds())
}

// RenewPeriod returns the period, in ms, that is granted for a requested renewal.
func (m *Tokens) RenewPeriod(requestedMs int64) int64 {
	return limitPeriod(requestedMs, m.options.RenewPeriod)
}

// limitPeriod caps a period. One that is not positive selects the limit.
func limitPeriod(ms int64, limit time.Duration) int64 {
	if ms <= 0 {
		return limit.Milliseconds()
	}
	return min(ms, limit.Milliseconds())
}

// SetExpiry makes a token expire periodMs from now, within its maximum lifetime, and
// returns it. A negative period deletes the token. A caller with isOperator may also delete the
// tokens of stored tenants, which keep their users from being removed.
func (m *Tokens) SetExpiry(
	d *metadata.Draft, caller kafka.Principal, isOperator bool, hmac []byte, periodMs int64, now time.Time,
) (metadata.DelegationToken, error) {
	t, ok := d.DelegationToken(digest(hmac))
	nowMs := now.UnixMilli()
	isOfTenant := d.Tenants().OfUser(string(t.Owner)) != nil || d.Tenants().OfUser(string(t.Requester)) != nil
	operatorDeletes := isOperator && isOfTenant && periodMs < 0
	switch {
	case !ok || t.Digest != m.digestOf(t.ID):
		return t, kafka.Errorf(kafka.DelegationTokenNotFound, "no delegation token has this HMAC")
	case !t.IsManagedBy(caller) && !operatorDeletes:
		return t, kafka.Errorf(kafka.DelegationTokenOwnerMismatch, "%s is not the owner, requester or a renewer of the token", caller)
	case periodMs < 0:
		t.ExpiryTime = nowMs
		return t, d.Add(metadata.DelegationTokenRemoved{Digest: t.Digest})
	case t.ExpiryTime <= nowMs:
		return t, kafka.Errorf(kafka.DelegationTokenExpired, "the token has expired")
	}
	t.ExpiryTime = nowMs + min(periodMs, t.MaxTime-nowMs)
	return t, d.Add(metadata.DelegationTokenSet{DelegationToken: t})
}

// Run deletes expired tokens periodically until ctx is canceled.
func (m *Tokens) Run(ctx context.Context) {
	for {
		if _, err := m.store.Update(ctx, removeExpired); err != nil && ctx.Err() == nil {
			m.log.Error("cannot delete expired delegation tokens", zap.Error(err))
		}
		if !ctxtime.Sleep(ctx, m.options.CheckInterval) {
			return
		}
	}
}

func removeExpired(d *metadata.Draft) error {
	var changes []metadata.Change
	now := time.Now().UnixMilli()
	for _, t := range d.DelegationTokens() {
		if t.ExpiryTime <= now {
			changes = append(changes, metadata.DelegationTokenRemoved{Digest: t.Digest})
		}
	}
	return d.Add(changes...)
}
