package oauth

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"kaasd/internal/input/textfile"
	"kaasd/internal/input/watch"
)

const (
	maxFileBytes = 1 << 20
	fetchTimeout = 5 * time.Second
	maxRedirects = 5
)

// loadKeys reads the JWKS from its file or endpoint.
func loadKeys(ctx context.Context, o Options) (keys keySet, err error) {
	var data []byte
	if path := o.file(); path != "" {
		data, err = readText(path)
	} else {
		data, err = fetch(ctx, o)
	}
	if err != nil {
		return keySet{}, fmt.Errorf("read JWKS: %w", err)
	}
	keys, err = parseKeys(data)
	return keys, textfile.WithPath(o.Endpoint().Redacted(), err)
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
	return textfile.ReadWith(watch.Read, path, maxFileBytes)
}
