package metadata

import (
	"cmp"
	"iter"
	"slices"

	"kaasd/internal/kafka"
	"kaasd/internal/limit"
)

// DelegationToken is the stored part of a delegation token (KIP-48). It holds no secret.
// The principals are user names, and the times are Unix milliseconds.
type DelegationToken struct {
	Digest     string `json:"digest"` // hash of the HMAC; identifies the token
	ID         string `json:"id"`
	Owner      Name   `json:"owner"`
	Requester  Name   `json:"requester"`
	Renewers   []Name `json:"renewers,omitempty"`
	IssueTime  int64  `json:"issueTime"`
	ExpiryTime int64  `json:"expiryTime"`
	MaxTime    int64  `json:"maxTime"`
}

// IsManagedBy reports whether p is the token's owner, its requester or a renewer.
func (t DelegationToken) IsManagedBy(p kafka.Principal) bool {
	name := Name(p.Name)
	return p.Type == kafka.PrincipalUser && (name == t.Owner || name == t.Requester || slices.Contains(t.Renewers, name))
}

// tokenKey is an item of Image.tokensByOwner.
type tokenKey struct {
	owner  Name
	digest string
}

// position locates t in Image.tokensByOwner.
func (t DelegationToken) position(k tokenKey) int {
	return cmp.Or(cmp.Compare(k.owner, t.Owner), cmp.Compare(k.digest, t.Digest))
}

// size returns the bytes charged to the SCRAM budget, or 0 for the zero value.
func (t DelegationToken) size() int {
	if t.Digest == "" {
		return 0
	}
	const renewerOverhead = 32
	size := entryOverhead[scramEntries] + len(t.Owner) + len(t.Requester)
	for _, name := range t.Renewers {
		size += renewerOverhead + len(name)
	}
	return size
}

// DelegationTokenSet adds or replaces a token.
type DelegationTokenSet struct{ DelegationToken }

// DelegationTokenRemoved deletes a token.
type DelegationTokenRemoved struct {
	Digest string `json:"digest"`
}

func (DelegationTokenSet) kind() string     { return "DelegationTokenSet" }
func (DelegationTokenRemoved) kind() string { return "DelegationTokenRemoved" }

func (c DelegationTokenSet) apply(d *Draft) error {
	d.charge(c)
	old, _ := d.tokens.get(c.Digest)
	d.tokenBytes += c.size() - old.size()
	d.tokens.put(c.Digest, c.DelegationToken)
	d.tokensByOwner = d.tokensByOwner.Without(old.position).With(c.position, tokenKey{c.Owner, c.Digest})
	return nil
}

func (c DelegationTokenRemoved) apply(d *Draft) error {
	d.charge(c)
	old, _ := d.tokens.get(c.Digest)
	d.tokenBytes -= old.size()
	d.tokens.remove(c.Digest)
	d.tokensByOwner = d.tokensByOwner.Without(old.position)
	return nil
}

func (c DelegationTokenSet) growth(m *Image) (kind entryKind, bytes int) {
	old, _ := m.tokens.get(c.Digest)
	return scramEntries, c.size() - old.size()
}

func (c DelegationTokenRemoved) growth(m *Image) (kind entryKind, bytes int) {
	old, _ := m.tokens.get(c.Digest)
	return scramEntries, -old.size()
}

// checkNew limits tokens to half of the SCRAM budget. Any user can create them, and
// must not be able to keep the operator from adding credentials. A stored tenant's tokens
// have their own bound, so that its members cannot keep its admin from adding credentials either.
func (c DelegationTokenSet) checkNew(m *Image) error {
	for _, name := range append([]Name{c.Owner}, c.Renewers...) {
		if len(name) > kafka.MaxName {
			return kafka.Errorf(kafka.InvalidRequest, "a principal name has %d bytes; the maximum is %d", len(name), kafka.MaxName)
		}
	}
	if _, exists := m.tokens.get(c.Digest); exists {
		return nil
	}
	used := m.tokenBytes + c.size()
	if budget := m.opts.budget(scramEntries) / 2; used > budget {
		return kafka.Errorf(kafka.PolicyViolation, "delegation tokens would exceed their memory budget of %d bytes (expire some, or raise memory.limit)", budget)
	}
	tenant := m.tenants.OfUser(string(c.Owner))
	allWouldFit := int64(used) <= limit.TenantPart(int64(m.opts.budget(scramEntries)), int64(m.usage[scramEntries]))
	if tenant == nil || allWouldFit {
		return nil
	}
	byTenant := 0
	for _, t := range m.tokens.all() {
		if m.tenants.OfUser(string(t.Owner)) == tenant {
			byTenant += t.size()
		}
	}
	return m.checkTenantPart(tenant, "delegation tokens", scramEntries, byTenant, c.size())
}

func (DelegationTokenRemoved) checkNew(*Image) error { return nil }

// DelegationToken finds a token, which may have expired, by its digest.
func (m *Image) DelegationToken(digest string) (DelegationToken, bool) { return m.tokens.get(digest) }

// DelegationTokens yields each digest and token, in no particular order.
func (m *Image) DelegationTokens() iter.Seq2[string, DelegationToken] { return m.tokens.all() }

// DelegationTokensOf yields the tokens whose owners match a pattern; see sorted.List.Matching.
func (m *Image) DelegationTokensOf(owners ...string) iter.Seq[DelegationToken] {
	return func(yield func(DelegationToken) bool) {
		for k := range m.tokensByOwner.Matching(func(k tokenKey) string { return string(k.owner) }, owners...) {
			if t, _ := m.tokens.get(k.digest); !yield(t) {
				return
			}
		}
	}
}

// DelegationTokenCount returns the number of stored tokens.
func (m *Image) DelegationTokenCount() int { return m.tokens.size() }

// ShortenedTokens maps the IDs of the tokens that expire earlier in next than in m to
// their new expiry times. A removed token expires at now.
func (m *Image) ShortenedTokens(next *Image, now int64) map[string]int64 {
	expiries := map[string]int64{}
	for digest, before := range m.tokens.unshared(&next.tokens) {
		if after, kept := next.tokens.get(digest); !kept {
			expiries[before.ID] = now
		} else if after.ExpiryTime < before.ExpiryTime {
			expiries[before.ID] = after.ExpiryTime
		}
	}
	return expiries
}
