package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/cli/exit"
)

// checkError also checks that err does not reveal a password. All passwords in
// these tests contain "secret".
func checkError(t *testing.T, err error, code int, want string) {
	t.Helper()
	if exit.Code(err) != code || !strings.Contains(err.Error(), want) || strings.Contains(strings.ToLower(err.Error()), "secret") {
		t.Errorf("got exit %d, %v; want exit %d, %q", exit.Code(err), err, code, want)
	}
}

func TestHintAddsOnlyWhatTheMessageLacks(t *testing.T) {
	tests := []struct {
		code          *kerr.Error
		message, want string
	}{
		{kerr.SecurityDisabled, "No Authorizer is configured.", ". (set authorizer.class.name on the broker)"},
		{kerr.SecurityDisabled, "set authorizer.class.name to use ACLs", ": set authorizer.class.name to use ACLs"},
		{kerr.ClusterAuthorizationFailed, "Cluster authorization failed.", "Describe and Alter; add an ACL or use a super user)"},
		{kerr.ClusterAuthorizationFailed, "User:tenant has no permission for ALTER on CLUSTER:kafka-cluster", "not its limits)"},
		{kerr.ClusterAuthorizationFailed, "a tenant's admin can change only byte rates", "only byte rates"},
		{kerr.ClusterAuthorizationFailed, "User:a is in a namespace, and so has no permission for ALTER", "for ALTER"},
		{kerr.PolicyViolation, "", "kaasd tenant describe, the broker's log and kaasd quota top name it)"},
		{kerr.PolicyViolation, "too many partitions", ": too many partitions"},
	}
	for _, tt := range tests {
		if got := new(Cluster).rejection("it", tt.code, tt.message).Error(); !strings.HasSuffix(got, tt.want) {
			t.Errorf("got %q, want suffix %q", got, tt.want)
		}
	}
}

var errRefused = &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}

func TestDialStopsAfterRepeatedDisconnects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dials, start := 0, time.Now()
		_, err := Dial(t.Context(), "broker:9092", kgo.Dialer(func(context.Context, string, string) (net.Conn, error) {
			dials++
			client, server := net.Pipe()
			go func() {
				_, _ = server.Read(make([]byte, 1024))
				server.Close()
			}()
			return client, nil
		}))
		checkError(t, err, exit.Unreachable, "broker:9092 closed the connection and probably requires authentication")
		if elapsed := time.Since(start); dials != maxDisconnects || elapsed >= time.Second {
			t.Errorf("got %d connections in %v, want %d within a second", dials, elapsed, maxDisconnects)
		}
	})
}

func TestDialRetriesUntilTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		_, err := Dial(t.Context(), "broker:9092", kgo.Dialer(func(context.Context, string, string) (net.Conn, error) { return nil, errRefused }))
		checkError(t, err, exit.Unreachable, "cannot reach broker:9092 in 5s (check that the broker is running")
		if elapsed := time.Since(start); elapsed < timeout {
			t.Errorf("stopped after %v, want %v", elapsed, timeout)
		}
	})
}

type roundTripFunc func(*http.Request) (*http.Response, error)

func (f roundTripFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func TestHTTPUnreachable(t *testing.T) {
	for want, transport := range map[string]roundTripFunc{
		"cannot reach broker:9404 (check": func(*http.Request) (*http.Response, error) { return nil, errRefused },
		"cannot reach broker:9404 in 5s (check": func(r *http.Request) (*http.Response, error) {
			<-r.Context().Done()
			return nil, r.Context().Err()
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := &HTTP{URL: "http://broker:9404", client: &http.Client{Transport: transport}}
			_, err := h.Get(t.Context(), "/v1/status", timeout)
			checkError(t, err, exit.Unreachable, want)
		})
	}
}

func TestInvalidURL(t *testing.T) {
	for url, want := range map[string]string{
		"localhost:19404":          `"localhost:19404" is not an HTTP URL (such as http://localhost:19404)`,
		"ftp://host":               `"ftp://host" is not an HTTP URL (such as http://localhost:9404)`,
		"http://:secret@":          "is not an HTTP URL",
		"u:secret@localhost":       "is not an HTTP URL",
		"ftp://u:secret@host":      "is not an HTTP URL",
		"http://u:secret%zz@host/": "is not an HTTP URL",
		"http://u:secret@host:1":   "use --http-user",
	} {
		checkError(t, validateURL(url), exit.Usage, want)
	}
}

func TestCertificateWithoutNamesDoesNotBlameCA(t *testing.T) {
	cert := &x509.Certificate{Subject: pkix.Name{CommonName: "localhost"}}
	got := explainTLSError(&tls.CertificateVerificationError{Err: cert.VerifyHostname("localhost")})
	if !strings.Contains(got, "localhost in subjectAltName") || strings.Contains(got, "--tls-ca") {
		t.Errorf("got %q", got)
	}
}

func TestOnlyAFailedDialSuggestsAdvertisedListeners(t *testing.T) {
	for cause, want := range map[error]bool{
		&net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}: true,
		&net.OpError{Op: "dial", Err: &net.DNSError{}}:      true,
		&net.OpError{Op: "dial", Err: context.Canceled}:     false,
		&net.OpError{Op: "read", Err: syscall.ECONNRESET}:   false,
	} {
		err := new(Cluster).RequestError("Metadata", cause)
		checkError(t, err, exit.Unreachable, cause.Error())
		if got := strings.Contains(err.Error(), "advertised.listeners"); got != want {
			t.Errorf("got %q, want the hint: %t", err, want)
		}
	}
}
