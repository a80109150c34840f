package client

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"kaasd/internal/cli/exit"
)

// HTTPOptions configure a client for kaasd's HTTP endpoint. Only URL is required.
type HTTPOptions struct {
	URL          string
	CAFile       string
	Pinned       *x509.Certificate // the only certificate to trust, unless CAFile is set
	User         string
	PasswordFile string

	// Profile supplies the CAs and the login that are not set, if URL is its endpoint.
	Profile *Profile
}

// HTTP is a client for kaasd's HTTP endpoint. It is safe for concurrent use.
type HTTP struct {
	URL string // such as http://localhost:9404

	client         *http.Client
	user, password string
	timeout        time.Duration // of a request for JSON
}

// NewHTTP validates o and reads the files that it names. It does not connect.
func NewHTTP(o HTTPOptions) (*HTTP, error) {
	password, err := passwordFromFlags(Input{"--http-user", o.User}, Input{"--http-password-file", o.PasswordFile})
	if err != nil {
		return nil, err
	}
	if err := validateURL(o.URL); err != nil {
		return nil, err
	}
	ca := property{"--http-ca", o.CAFile}
	if o.Profile.CoversURL(o.URL) {
		saved := o.Profile.props
		if ca.value == "" {
			ca = saved.get(httpCAKey)
		}
		if o.User == "" {
			o.User, password = saved.get(httpUserKey).value, saved.get(httpPasswordKey).value
		}
	}
	cas, err := loadCAs(ca, property{}, "")
	if err != nil {
		return nil, err
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: cas.Pool}
	if ca.value == "" && o.Pinned != nil {
		pinCertificate(config, o.Pinned)
	}
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: config}
	return &HTTP{strings.TrimSuffix(o.URL, "/"), &http.Client{Transport: transport}, o.User, password, timeout}, nil
}

// Patient returns a client for a report on all users, which takes the broker seconds if there are 100,000.
func (h *HTTP) Patient() *HTTP {
	patient := *h
	patient.timeout = time.Minute
	return &patient
}

func validateURL(text string) error {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		text, example := redact(text), "localhost:9404"
		if host, port, err := net.SplitHostPort(text); err == nil && host != "" && !strings.Contains(port, "/") {
			example = text
		}
		return exit.Usagef("--http: %q is not an HTTP URL (such as http://%s)", text, example)
	}
	if u.User != nil {
		return exit.Usagef("--http: credentials in the URL are visible in the process list (use --http-user and --http-password-file)")
	}
	return nil
}

// Response is a complete HTTP response.
type Response struct {
	Status int
	Body   []byte
}

// Summary returns up to 200 characters of the first line of the body.
func (r Response) Summary() string {
	line, _, _ := bytes.Cut(bytes.TrimSpace(r.Body), []byte("\n"))
	return fmt.Sprintf("%.200s", line)
}

// maxResponseSize has room for a report on 100,000 users, which takes 53 MB if their names are short.
const maxResponseSize = 256 << 20

// Get requests path. An error status is not an error.
func (h *HTTP) Get(ctx context.Context, path string, timeout time.Duration) (Response, error) {
	return h.do(ctx, http.MethodGet, path, nil, timeout)
}

func (h *HTTP) do(ctx context.Context, method, path string, content []byte, timeout time.Duration) (Response, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, h.URL+path, bytes.NewReader(content))
	if err != nil {
		return Response{}, exit.Usagef("--http: %w", err)
	}
	if h.user != "" {
		req.SetBasicAuth(h.user, h.password)
	}
	host := req.URL.Host
	resp, err := h.client.Do(req)
	if err != nil {
		return Response{}, exit.Errorf(exit.Unreachable, "cannot reach %s%s", host, explainHTTPError(err, timeout))
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxResponseSize+1))
	switch {
	case err != nil:
		return Response{}, exit.Errorf(exit.Unreachable, "read response from %s: %w", host, err)
	case len(body) > maxResponseSize:
		return Response{}, fmt.Errorf("response from %s exceeds the limit of %d bytes", host, maxResponseSize)
	case resp.StatusCode == http.StatusBadRequest && bytes.HasPrefix(body, []byte("Client sent an HTTP request to an HTTPS server")):
		return Response{}, exit.Errorf(exit.Unreachable, "%s requires TLS (use --http https://%s, and --http-ca for a private CA)", host, host)
	}
	return Response{resp.StatusCode, body}, nil
}

// GetJSON requests path, decodes the response into v and also returns its body.
func (h *HTTP) GetJSON(ctx context.Context, path string, v any) ([]byte, error) {
	return h.requestJSON(ctx, http.MethodGet, path, nil, v)
}

// PostJSON sends content to path, and decodes the response into v.
func (h *HTTP) PostJSON(ctx context.Context, path string, content, v any) error {
	body, err := json.Marshal(content)
	if err == nil {
		_, err = h.requestJSON(ctx, http.MethodPost, path, body, v)
	}
	return err
}

func (h *HTTP) requestJSON(ctx context.Context, method, path string, content []byte, v any) ([]byte, error) {
	resp, err := h.do(ctx, method, path, content, h.timeout)
	if err != nil {
		return nil, err
	}
	if err := h.statusError(path, resp); err != nil {
		return nil, err
	}
	if err := json.Unmarshal(resp.Body, v); err != nil {
		return nil, fmt.Errorf("%s%s is not a kaasd endpoint: %w", h.URL, path, err)
	}
	return resp.Body, nil
}

// Reload makes the broker reload its files, and returns one line for each.
func (h *HTTP) Reload(ctx context.Context) ([]string, error) {
	const path = "/-/reload"
	resp, err := h.do(ctx, http.MethodPost, path, nil, time.Minute) // large files take seconds
	if err != nil {
		return nil, err
	}
	lines := strings.Split(strings.TrimSpace(string(resp.Body)), "\n")
	if resp.Status != http.StatusUnprocessableEntity {
		return lines, h.statusError(path, resp)
	}
	var errs []error
	for _, line := range lines {
		errs = append(errs, errors.New(line))
	}
	return nil, exit.Join(exit.Input, errs)
}

// ErrNotFound is wrapped by the error for a path that the broker does not serve.
var ErrNotFound = errors.New("404 not found")

func (h *HTTP) statusError(path string, resp Response) error {
	switch resp.Status {
	case http.StatusOK:
		return nil
	case http.StatusBadRequest:
		return exit.Usagef("%s", resp.Summary())
	case http.StatusUnauthorized, http.StatusTooManyRequests:
		return exit.Errorf(exit.Rejected, "%s rejected the request: %s (check --http-user and --http-password-file; "+
			"kaasd init generates the user kaasd and the file http-password)", h.URL, resp.Summary())
	case http.StatusForbidden:
		return exit.Errorf(exit.Rejected, "%s rejected the request: %s", h.URL, resp.Summary())
	case http.StatusNotFound:
		return fmt.Errorf("%s%s: %w", h.URL, path, ErrNotFound)
	}
	return fmt.Errorf("%s%s: %d %s", h.URL, path, resp.Status, resp.Summary())
}

// explainHTTPError returns the suffix of a "cannot reach" message.
func explainHTTPError(err error, timeout time.Duration) string {
	const hint = " (check that kaasd is running, or set --http)"
	if e, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return ": " + explainCertificateError(e, "--http-ca")
	}
	if e, ok := errors.AsType[*url.Error](err); ok {
		err = e.Err
	}
	switch {
	case isTimeout(err):
		return " in " + timeout.String() + hint
	case isDown(err):
		return hint
	case errors.Is(err, http.ErrSchemeMismatch):
		return ": the endpoint does not use TLS (use an http:// URL)"
	}
	return ": " + err.Error() + hint
}
