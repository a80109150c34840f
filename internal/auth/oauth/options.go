package oauth

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"time"
)

// Options configures a Validator. The comments name the settings without their prefix
// "sasl.oauthbearer.". None can be reloaded, but the files are read at every refresh.
type Options struct {
	JWKSURL         string        // jwks.endpoint.url: https, http or file
	CAFile          string        // jwks.ca.file; empty selects the system's CAs
	TokenFile       string        // jwks.token.file: bearer token for the endpoint
	Refresh         time.Duration // jwks.endpoint.refresh.ms
	RetryBackoff    time.Duration // jwks.endpoint.retry.backoff.ms
	MaxRetryBackoff time.Duration // jwks.endpoint.retry.backoff.max.ms

	Issuer                  string   // expected.issuer
	Audiences               []string // expected.audience
	AllowUnverifiedIssuer   bool     // allow.unverified.issuer: Issuer may be empty
	AllowUnverifiedAudience bool     // allow.unverified.audience: Audiences may be empty
	SubjectClaim            string   // sub.claim.name
	ClockSkewSeconds        int      // clock.skew.seconds
}

// DefaultOptions returns Kafka's defaults.
func DefaultOptions() Options {
	return Options{Refresh: time.Hour, RetryBackoff: 100 * time.Millisecond, MaxRetryBackoff: 10 * time.Second, SubjectClaim: "sub", ClockSkewSeconds: 30}
}

// Validate reports every problem in the options of the named listener.
func (o Options) Validate(listener string) error {
	var errs []error
	require := func(ok bool, problem string) {
		if !ok {
			errs = append(errs, fmt.Errorf("listener %s enables OAUTHBEARER: sasl.oauthbearer.%s", listener, problem))
		}
	}
	u := o.Endpoint()
	require(o.file() != "" || u.Host != "" && (u.Scheme == "https" || u.Scheme == "http"),
		"jwks.endpoint.url must be an https://, http:// or file:/// URL (unsigned tokens are not supported)")
	require(o.CAFile == "" || u.Scheme == "https", "jwks.ca.file requires an https:// endpoint")
	require(o.TokenFile == "" || u.Scheme == "https", "jwks.token.file requires an https:// endpoint")
	require(o.Issuer != "" || o.AllowUnverifiedIssuer, "expected.issuer is required (or set sasl.oauthbearer.allow.unverified.issuer=true)")
	require(len(o.Audiences) > 0 || o.AllowUnverifiedAudience, "expected.audience is required (or set sasl.oauthbearer.allow.unverified.audience=true)")
	require(o.SubjectClaim != "", "sub.claim.name must not be empty")
	return errors.Join(errs...)
}

// Endpoint returns JWKSURL parsed, or an empty URL if it is malformed.
func (o Options) Endpoint() *url.URL {
	if u, err := url.Parse(o.JWKSURL); err == nil {
		return u
	}
	return &url.URL{}
}

// file returns the path of a file URL, or "".
func (o Options) file() string {
	if u := o.Endpoint(); u.Scheme == "file" && (u.Host == "" || u.Host == "localhost") {
		return cmp.Or(u.Path, u.Opaque)
	}
	return ""
}
