package certificate

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/auth/certificate/certificatetest"
	"kaasd/internal/input/watch"
)

// hours sets the validity period in hours from now.
func hours(from, until time.Duration) func(*x509.Certificate) {
	return hoursFrom(time.Now().Truncate(time.Second), from, until)
}

func hoursFrom(now time.Time, from, until time.Duration) func(*x509.Certificate) {
	return certificatetest.Valid(now.Add(from*time.Hour), now.Add(until*time.Hour))
}

// noCA makes a certificate unusable as an issuer.
func noCA(c *x509.Certificate) { c.IsCA, c.KeyUsage = false, x509.KeyUsageDigitalSignature }

func bundle(all ...*certificatetest.Authority) []byte {
	var data []byte
	for _, a := range all {
		data = append(data, a.Cert...)
	}
	return data
}

// accepts reports whether a handshake with the client certificate succeeds. The client
// sends it regardless of the CAs that the server advertises.
func accepts(t *testing.T, s *Store, client tls.Certificate) bool {
	t.Helper()
	near, far := net.Pipe()
	defer near.Close()
	defer far.Close()
	done := make(chan bool)
	show := func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &client, nil }
	go func() {
		tls.Client(far, &tls.Config{InsecureSkipVerify: true, GetClientCertificate: show}).Handshake()
		io.Copy(io.Discard, far) // drain alerts and session tickets
		close(done)
	}()
	err := tls.Server(near, s.For(Required).Config()).Handshake()
	near.Close()
	<-done
	return err == nil
}

func clientCert(t *testing.T, a *certificatetest.Authority, changes ...func(*x509.Certificate)) tls.Certificate {
	t.Helper()
	return a.Issue(t, pkix.Name{CommonName: "client"}, nil, changes...).TLS()
}

func TestReloadRejectsBundleWithoutValidCA(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		good, expired := certificatetest.NewAuthority(t, "good"), certificatetest.NewAuthority(t, "expired", hours(-2, -1))
		older, late := certificatetest.NewAuthority(t, "older", hours(-4, -3)), certificatetest.NewAuthority(t, "late", hours(2, 9))
		soon := certificatetest.NewAuthority(t, "soon", hours(1, 9))
		f.trust(bundle(good))
		core, logs := observer.New(zap.WarnLevel)
		s, err := f.openLogged(zap.New(core), nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, step := range []struct {
			name, want string
			trusted    []*certificatetest.Authority
		}{
			{"expired", "all CA certificates have expired, the last at 1999-12-31T23:00:00Z", []*certificatetest.Authority{older, expired}},
			{"not yet valid", "no CA certificate is valid before 2000-01-01T01:00:00Z (check the system clock)", []*certificatetest.Authority{late, soon}},
			{"expired and not yet valid", "no CA certificate is valid before 2000-01-01T02:00:00Z (check the system clock)", []*certificatetest.Authority{expired, late}},
		} {
			f.trust(bundle(step.trusted...))
			r := s.Reload("signal")
			if want := "tls.client.ca.file: " + f.ClientCA + ": " + step.want; r.Outcome != watch.Failed || r.Err.Error() != want || s.Status().Error != want {
				t.Errorf("%s: got %v, status %+v, want %s", step.name, r, s.Status(), want)
			}
			if !accepts(t, s, clientCert(t, good)) || testutil.ToFloat64(s.metrics.reloads.Successful) != 0 {
				t.Errorf("%s: the previous CAs are not active, or the gauge reports success", step.name)
			}
		}
		if got := logs.FilterMessage("certificates not reloaded, the previous version stays active").FilterLevelExact(zap.ErrorLevel).Len(); got != 3 || logs.Len() != 3 {
			t.Errorf("logged %v", logs.All())
		}
	})
}

func TestExpiredCADoesNotBlockRenewal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.trust(certificatetest.NewAuthority(t, "brief", hours(-1, 1)).Cert)
		s := f.mustOpen()
		time.Sleep(2 * time.Hour)
		next := f.issue()
		f.put(next)
		if r := s.Reload("signal"); r.Outcome != watch.Applied || serial(s) != next.Serial().String() {
			t.Errorf("got %v", r)
		}
	})
}

func TestExpiredKeyPairDoesNotBlockCAChange(t *testing.T) {
	f := newFixture(t)
	f.put(f.issue(hours(-2, -1)))
	f.trust(certificatetest.NewAuthority(t, "first").Cert)
	s := f.mustOpen()
	second := certificatetest.NewAuthority(t, "second")
	f.trust(second.Cert)
	if r := s.Reload("signal"); r.Outcome != watch.Applied || !accepts(t, s, clientCert(t, second)) {
		t.Errorf("got %v", r)
	}
}

func TestFutureCAIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.trust(f.ca.Cert)
		s := f.mustOpen()
		next := certificatetest.NewAuthority(t, "next", hours(1, 24))
		f.trust(next.Cert)
		if r := s.Reload("signal"); r.Outcome != watch.Failed {
			t.Fatalf("got %v", r)
		}
		ctx, stop := context.WithCancel(context.Background())
		done := make(chan struct{})
		go func() { s.Run(ctx); close(done) }()
		client := clientCert(t, next)
		time.Sleep(time.Hour - time.Second)
		if accepts(t, s, client) {
			t.Error("active before it is valid")
		}
		time.Sleep(s.options.Watch.PollInterval + 2*time.Second)
		if !accepts(t, s, client) {
			t.Error("not active although it is valid")
		}
		stop()
		<-done
	})
}

// At startup there are no previous CAs to keep, so problems are only logged.
func TestCAProblemsAtStartup(t *testing.T) {
	now := time.Now().Truncate(time.Second)
	good, expired := certificatetest.NewAuthority(t, "good"), certificatetest.NewAuthority(t, "expired", hoursFrom(now, -2, -1))
	soon, pinned := certificatetest.NewAuthority(t, "soon", hoursFrom(now, 1, 2)), certificatetest.NewAuthority(t, "pinned", noCA)
	bare := certificatetest.NewAuthority(t, "bare", func(c *x509.Certificate) { c.BasicConstraintsValid, c.IsCA = false, false })
	until := now.Add(-time.Hour).UTC().Format(time.RFC3339)
	const noValidCA = "error no valid client CA; all client certificates are rejected "
	const notCA = "warn some trusted certificates are not CAs; each authenticates only the client that presents it "
	for name, test := range map[string]struct {
		trusted []*certificatetest.Authority
		logged  []string
	}{
		"good":                {[]*certificatetest.Authority{good}, nil},
		"one not yet valid":   {[]*certificatetest.Authority{good, soon}, nil},
		"expired":             {[]*certificatetest.Authority{expired}, []string{noValidCA + "all CA certificates have expired, the last at " + until}},
		"not yet valid":       {[]*certificatetest.Authority{soon}, []string{noValidCA + "no CA certificate is valid before "}},
		"one of two expired":  {[]*certificatetest.Authority{expired, good}, []string{"warn some client CAs have expired; certificates they issued are rejected [CN=expired, until " + until + "]"}},
		"not a CA":            {[]*certificatetest.Authority{pinned}, []string{notCA + "[CN=pinned]"}},
		"no basic constraint": {[]*certificatetest.Authority{good, bare}, []string{notCA + "[CN=bare]"}},
		"several problems": {[]*certificatetest.Authority{expired, pinned, good}, []string{
			"warn some client CAs have expired; certificates they issued are rejected [CN=expired, until " + until + "]", notCA + "[CN=pinned]"}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.trust(bundle(test.trusted...))
			core, logs := observer.New(zap.WarnLevel)
			s, err := f.openLogged(zap.New(core), nil)
			if err != nil {
				t.Fatal(err)
			}
			if logged := lines(logs, f.ClientCA); !slices.EqualFunc(logged, test.logged, strings.HasPrefix) {
				t.Errorf("logged %q\nwant %q", logged, test.logged)
			}
			for _, a := range test.trusted {
				if got, want := accepts(t, s, clientCert(t, a)), a == good; got != want {
					t.Errorf("client of %p accepted: %t, want %t", a, got, want)
				}
			}
		})
	}
}

// lines formats the log entries without the file name.
func lines(logs *observer.ObservedLogs, file string) []string {
	var all []string
	for _, e := range logs.All() {
		fields := e.ContextMap()
		what := fields["certificates"]
		if text, ok := fields["error"].(string); ok {
			what = strings.TrimPrefix(text, "tls.client.ca.file: "+file+": ")
		}
		all = append(all, fmt.Sprint(e.Level, " ", e.Message, " ", what))
	}
	return all
}

// Java behaves the same way.
func TestTrustedLeafAuthenticatesOnlyItself(t *testing.T) {
	f := newFixture(t)
	pinned := certificatetest.NewAuthority(t, "pinned", noCA)
	leaf := f.issue() // from an untrusted CA
	f.trust(append(bundle(pinned), leaf.Cert...))
	s := f.mustOpen()
	for name, test := range map[string]struct {
		client tls.Certificate
		want   bool
	}{
		"pinned":                         {pinned.TLS(), true},
		"issued by it":                   {clientCert(t, pinned), false},
		"pinned leaf":                    {leaf.TLS(), true},
		"same issuer as the pinned leaf": {clientCert(t, f.ca), false},
		"unrelated":                      {clientCert(t, certificatetest.NewAuthority(t, "else")), false},
	} {
		if got := accepts(t, s, test.client); got != test.want {
			t.Errorf("%s: accepted %t, want %t", name, got, test.want)
		}
	}
}

func TestCAExpiry(t *testing.T) {
	now := time.Now().Truncate(time.Second)
	newCA := func(until time.Duration) *certificatetest.Authority {
		return certificatetest.NewAuthority(t, "ca", hoursFrom(now, -9, until))
	}
	for name, test := range map[string]struct {
		trusted []*certificatetest.Authority
		expires time.Duration // hours from now
		first   time.Duration // including the key pair, which expires in 100 hours
	}{
		"one":            {[]*certificatetest.Authority{newCA(5)}, 5, 5},
		"the first":      {[]*certificatetest.Authority{newCA(7), newCA(5)}, 5, 5},
		"an old one":     {[]*certificatetest.Authority{newCA(-1), newCA(7)}, 7, 7},
		"all old":        {[]*certificatetest.Authority{newCA(-1), newCA(-3)}, -1, -1},
		"after the pair": {[]*certificatetest.Authority{newCA(500)}, 500, 100},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.put(f.issue(hoursFrom(now, -1, 100)))
			f.trust(bundle(test.trusted...))
			s := f.mustOpen()
			for file, want := range map[string]time.Duration{f.ClientCA: test.expires, f.Certs[0]: 100} {
				if got := testutil.ToFloat64(s.metrics.notAfter.WithLabelValues(file)); got != float64(now.Add(want*time.Hour).Unix()) {
					t.Errorf("%s: got gauge %v, want %v", file, got, now.Add(want*time.Hour).Unix())
				}
			}
			want := now.Add(test.first * time.Hour)
			if got, r := s.Status().NotAfter, s.Reload("signal"); !got.Equal(want) || !strings.HasSuffix(r.Summary, formatTime(want)) {
				t.Errorf("got status %v and result %v, want %v", got, r, want)
			}
		})
	}
}

func TestExpiryOfFileUsedAsChainAndCA(t *testing.T) {
	for _, test := range []struct{ served, trusted, want time.Duration }{{5, 7, 5}, {7, 5, 5}} {
		f := newFixture(t)
		now := time.Now().Truncate(time.Second)
		f.put(f.issue(certificatetest.Valid(now.Add(-time.Hour), now.Add(test.served*time.Hour))))
		f.write(f.Certs[0], append(f.read(f.Certs[0]), certificatetest.NewAuthority(t, "ca", hoursFrom(now, -1, test.trusted)).Cert...))
		f.ClientCA = f.Certs[0]
		s := f.mustOpen()
		if got, want := testutil.ToFloat64(s.metrics.notAfter.WithLabelValues(f.ClientCA)), float64(now.Add(test.want*time.Hour).Unix()); got != want || testutil.CollectAndCount(s.metrics.notAfter) != 1 {
			t.Errorf("%+v: got gauge %v, want %v", test, got, want)
		}
	}
}
