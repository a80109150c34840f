package auth

import "time"

// Token describes a valid bearer token or delegation token.
type Token struct {
	Subject string // the user that the token stands for
	Expires time.Time
	ID      string // set only for a delegation token
}

// DelegationTokens looks up delegation tokens (KIP-48). Implementations must be safe for
// concurrent use.
type DelegationTokens interface {
	// Password returns the SCRAM password for an ID, whether or not the token exists.
	Password(id string) string
	// Lookup finds a token that has not expired.
	Lookup(id string) (Token, bool)
}
