// Package oauth validates the signed JWTs of SASL OAUTHBEARER against a cached JSON Web
// Key Set (KIP-768). Its errors never contain any part of a token.
package oauth

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/json" // matches claim names case-sensitively
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/auth"
	"kaasd/internal/kafka"
)

const maxTokenBytes = 64 << 10

// algorithms excludes HMAC, with which anyone who can read the JWKS could sign tokens.
var algorithms = []jose.SignatureAlgorithm{
	jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512, jose.EdDSA,
}

// Validator checks the tokens of one listener. It is safe for concurrent use.
type Validator struct {
	Listener string
	keyCache
}

// Open creates a validator from valid options. It reads files but makes no request.
func Open(listener string, o Options, log *zap.Logger, reg prometheus.Registerer) (*Validator, error) {
	v := &Validator{Listener: listener, options: o, log: log.Named("oauth").With(zap.String("listener", listener))}
	if err := v.open(); err != nil {
		return nil, fmt.Errorf("OAUTHBEARER on listener %s: %w", listener, err)
	}
	v.register(prometheus.WrapRegistererWith(prometheus.Labels{"listener": listener}, reg))
	return v, nil
}

// Validate checks a token's signature and claims. If no cached key verifies the
// signature, it may wait up to 5 s for a refresh.
func (v *Validator) Validate(token string) (auth.Token, error) {
	if len(token) > maxTokenBytes {
		return auth.Token{}, fmt.Errorf("the token exceeds %d bytes", maxTokenBytes)
	}
	signed, err := jose.ParseSignedCompact(token, algorithms)
	if err != nil {
		return auth.Token{}, errors.New("the token is not a JWT with an RSA, ECDSA or EdDSA signature")
	}
	payload, err := v.verify(signed)
	if err != nil {
		v.refreshOnDemand() // the provider may have rotated its keys
		if payload, err = v.verify(signed); err != nil {
			return auth.Token{}, err
		}
	}
	return v.options.checkClaims(payload, time.Now())
}

func (v *Validator) verify(signed *jose.JSONWebSignature) ([]byte, error) {
	keys, header := v.keys.Load().keys, signed.Signatures[0].Header
	if len(keys) == 0 {
		return nil, errors.New("the JWKS has not been loaded")
	}
	for _, key := range keys {
		if header.KeyID != "" && header.KeyID != key.KeyID || key.Algorithm != "" && key.Algorithm != header.Algorithm {
			continue
		}
		if payload, err := signed.Verify(key); err == nil {
			return payload, nil
		}
	}
	return nil, errors.New("no key in the JWKS verifies the token's signature")
}

func (o Options) checkClaims(payload []byte, now time.Time) (auth.Token, error) {
	var claims jwt.Claims
	var all map[string]any
	malformed := errors.Join(json.Unmarshal(payload, &claims), json.Unmarshal(payload, &all))
	subject, _ := all[o.SubjectClaim].(string)
	expires, skew := claims.Expiry.Time(), time.Duration(o.ClockSkewSeconds)*time.Second
	if !expires.After(now) {
		expires = expires.Add(skew)
	}
	var problem string
	switch {
	case malformed != nil:
		problem = "has malformed claims"
	case claims.Expiry == nil:
		problem = "has no exp claim"
	case !expires.After(now):
		problem = "has expired"
	case claims.NotBefore.Time().After(now.Add(skew)):
		problem = "is not valid yet"
	case o.Issuer != "" && claims.Issuer != o.Issuer:
		problem = "does not match sasl.oauthbearer.expected.issuer"
	case len(o.Audiences) > 0 && !slices.ContainsFunc(o.Audiences, claims.Audience.Contains):
		problem = "does not match sasl.oauthbearer.expected.audience"
	case strings.TrimSpace(subject) == "" || len(subject) > kafka.MaxName:
		problem = fmt.Sprintf("has no %s claim with a name of 1 to %d bytes", o.SubjectClaim, kafka.MaxName)
	default:
		return auth.Token{Subject: subject, Expires: expires}, nil
	}
	return auth.Token{}, errors.New("the token " + problem)
}
