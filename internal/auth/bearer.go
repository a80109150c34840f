package auth

import (
	"strings"

	"kaasd/internal/kafka"
)

// invalidToken is Kafka's response to every invalid token (RFC 7628, section 3.2.2).
const invalidToken = `{"status":"invalid_token"}`

// bearerLogin is the server side of OAUTHBEARER (RFC 7628). It does not call Admit: a
// signature cannot be guessed, and one client with a stale token must not lock out the
// others at its address.
type bearerLogin struct {
	validate  func(string) (Token, error)
	verified  *Token
	rejection error
}

func (b *bearerLogin) user() string   { return "" }
func (b *bearerLogin) isStatic() bool { return false }
func (b *bearerLogin) token() *Token  { return b.verified }

func (b *bearerLogin) step(message []byte) ([]byte, bool, *kafka.Error) {
	if b.rejection != nil {
		return nil, false, kafka.Errorf(kafka.SASLAuthenticationFailed, invalidToken)
	}
	authzid, bearer, reason := parseBearerMessage(string(message))
	if reason != "" {
		return nil, false, malformed(OAuthBearer, reason)
	}
	t, err := b.validate(bearer)
	if err != nil {
		b.rejection = err
		return []byte(invalidToken), false, nil
	}
	if authzid != "" && authzid != t.Subject {
		return nil, false, authzidMismatch()
	}
	b.verified = &t
	return []byte{}, true, nil
}

// parseBearerMessage parses the client's first message and ignores its extensions
// (KIP-342). On failure it returns a reason that is safe to send to the client.
func parseBearerMessage(message string) (authzid, token, reason string) {
	header, pairs, _ := strings.Cut(message, ",\x01")
	id, ok := strings.CutPrefix(header, "n,")
	if !ok || !strings.HasSuffix(pairs, "\x01\x01") {
		return "", "", "expected a GS2 header and key=value pairs"
	}
	if id != "" {
		name, hasPrefix := strings.CutPrefix(id, "a=")
		if authzid, ok = unescape(name); !hasPrefix || !ok {
			return "", "", "the authorization id is malformed"
		}
	}
	for pair := range strings.SplitSeq(pairs, "\x01") {
		value, isAuth := strings.CutPrefix(pair, "auth=")
		if scheme, token, _ := strings.Cut(value, " "); isAuth && strings.EqualFold(scheme, "Bearer") {
			return authzid, strings.TrimSpace(token), ""
		}
	}
	return "", "", "auth=Bearer is missing"
}
