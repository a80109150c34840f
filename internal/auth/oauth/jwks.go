package oauth

import (
	"context"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"

	"kaasd/internal/textfile"
	"kaasd/internal/watch"
)

const (
	maxFileBytes = 1 << 20
	fetchTimeout = 5 * time.Second
	maxRedirects = 5
	minRSABits   = 2048 // RFC 7518, section 3.3
)

// loadKeys reads the JWKS from its file or endpoint.
func loadKeys(ctx context.Context, o Options) (keys []jose.JSONWebKey, err error) {
	var data []byte
	if path := o.file(); path != "" {
		data, err = readText(path)
	} else {
		data, err = fetch(ctx, o)
	}
	if err != nil {
		return nil, fmt.Errorf("read JWKS: %w", err)
	}
	keys, err = parseKeys(data)
	return keys, textfile.WithPath(o.Endpoint().Redacted(), err)
}

// parseKeys returns the public signing keys of a JWKS. It skips keys that it cannot use
// (RFC 7517, section 5).
func parseKeys(data []byte) ([]jose.JSONWebKey, error) {
	var set struct{ Keys []json.RawMessage }
	if json.Unmarshal(data, &set) != nil || set.Keys == nil {
		return nil, errors.New(`not a JWKS: expected a JSON object with a "keys" array (use the provider's jwks_uri)`)
	}
	var keys []jose.JSONWebKey
	for _, raw := range set.Keys {
		var key jose.JSONWebKey
		if key.UnmarshalJSON(raw) != nil || key.Use != "" && key.Use != "sig" {
			continue
		}
		key = key.Public()
		if k, isRSA := key.Key.(*rsa.PublicKey); key.Valid() && (!isRSA || k.N.BitLen() >= minRSABits) {
			keys = append(keys, key)
		}
	}
	if len(keys) == 0 {
		return nil, fmt.Errorf("the JWKS has no usable signing key (EC, Ed25519, or RSA with at least %d bits)", minRSABits)
	}
	return keys, nil
}

func fetch(ctx context.Context, o Options) ([]byte, error) {
	client, req, err := prepareFetch(ctx, o)
	if err != nil {
		return nil, err
	}
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: HTTP status %d", req.URL.Redacted(), resp.StatusCode)
	}
	return textfile.ReadAll(resp.Body, maxFileBytes)
}

// prepareFetch reads the CA and token files, which Kubernetes rotates.
func prepareFetch(ctx context.Context, o Options) (*http.Client, *http.Request, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, o.JWKSURL, nil)
	if err != nil {
		return nil, nil, err
	}
	if o.TokenFile != "" {
		token, err := readText(o.TokenFile)
		if err != nil {
			return nil, nil, err
		}
		req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	}
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}
	if o.CAFile != "" {
		pem, err := readText(o.CAFile)
		if err != nil {
			return nil, nil, err
		}
		transport.TLSClientConfig = &tls.Config{RootCAs: x509.NewCertPool()}
		if !transport.TLSClientConfig.RootCAs.AppendCertsFromPEM(pem) {
			return nil, nil, fmt.Errorf("%s: no PEM certificate found", o.CAFile)
		}
	}
	return &http.Client{Transport: transport, Timeout: fetchTimeout, CheckRedirect: checkRedirect}, req, nil
}

func checkRedirect(req *http.Request, via []*http.Request) error {
	switch {
	case len(via) > maxRedirects:
		return errors.New("too many redirects")
	case via[0].URL.Scheme == "https" && req.URL.Scheme != "https":
		return errors.New("redirect from https to an unencrypted URL")
	}
	return nil
}

func readText(path string) ([]byte, error) {
	data, err := watch.Read(path, maxFileBytes)
	if err != nil {
		return nil, err
	}
	data, err = textfile.Decode(data)
	return data, textfile.WithPath(path, err)
}
