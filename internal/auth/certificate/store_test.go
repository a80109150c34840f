package certificate

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/auth/certificate/certificatetest"
	"kaasd/internal/input/watch"
)

// fixture is a directory of certificate files and the CA that issues them.
type fixture struct {
	t  *testing.T
	ca *certificatetest.Authority
	Files
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	f := &fixture{t: t, ca: certificatetest.NewAuthority(t, "ca")}
	dir := t.TempDir()
	f.Certs, f.Keys = []string{filepath.Join(dir, "tls.crt")}, []string{filepath.Join(dir, "tls.key")}
	f.put(f.issue())
	return f
}

func (f *fixture) issue(changes ...func(*x509.Certificate)) certificatetest.Pair {
	f.t.Helper()
	return f.ca.Issue(f.t, pkix.Name{CommonName: "kafka"}, []string{"kafka.example"}, changes...)
}

func (f *fixture) put(p certificatetest.Pair) {
	f.t.Helper()
	p.Write(f.t, filepath.Dir(f.Certs[0]))
}

// trust writes the client CA file.
func (f *fixture) trust(bundle []byte) {
	f.ClientCA = filepath.Join(filepath.Dir(f.Certs[0]), "ca.crt")
	f.write(f.ClientCA, bundle)
}

func (f *fixture) write(path string, data []byte) {
	f.t.Helper()
	if err := os.WriteFile(path, data, 0o600); err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) read(path string) []byte {
	f.t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		f.t.Fatal(err)
	}
	return data
}

func (f *fixture) addBOM(path string) { f.write(path, append([]byte("\uFEFF"), f.read(path)...)) }

// truncate cuts a file in half.
func (f *fixture) truncate(path string) {
	data := f.read(path)
	f.write(path, data[:len(data)/2])
}

func (f *fixture) open() (*Store, error) { return f.openLogged(zap.NewNop(), nil) }

func (f *fixture) openLogged(log *zap.Logger, reg prometheus.Registerer) (*Store, error) {
	o := DefaultOptions()
	o.Files, o.Watch.PollOnly = f.Files, true
	return Open(o, log, reg)
}

func (f *fixture) mustOpen() *Store {
	f.t.Helper()
	s, err := f.open()
	if err != nil {
		f.t.Fatal(err)
	}
	return s
}

// serial returns the serial number of the active certificate.
func serial(s *Store) string { return s.For(None).Config().Certificates[0].Leaf.SerialNumber.String() }

func TestOpenErrors(t *testing.T) {
	encrypted := pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: []byte{1}})
	old := pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Headers: map[string]string{"Proc-Type": "4,ENCRYPTED"}, Bytes: []byte{1}})
	damaged := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: []byte("no certificate")})
	tests := map[string]struct {
		corrupt func(f *fixture)
		want    string
	}{
		"no certificate": {func(f *fixture) { os.Remove(f.Certs[0]) }, "tls.cert.file: CERT: no such file or directory"},
		"no key":         {func(f *fixture) { os.Remove(f.Keys[0]) }, "tls.key.file: KEY: no such file or directory"},
		"all files missing": {func(f *fixture) {
			os.RemoveAll(filepath.Dir(f.Certs[0]))
			f.ClientCA = filepath.Join(filepath.Dir(f.Certs[0]), "ca.crt")
		},
			"tls.cert.file: CERT: no such file or directory; tls.key.file: KEY: no such file or directory; tls.client.ca.file: CA: no such file or directory"},
		"one file for both":    {func(f *fixture) { os.Remove(f.Keys[0]); f.Certs[0] = f.Keys[0] }, "tls.cert.file: KEY: no such file or directory; tls.key.file: KEY: no such file or directory"},
		"key not set":          {func(f *fixture) { f.Keys = nil }, "tls.key.file: required: CERT holds no private key"},
		"directory":            {func(f *fixture) { os.Remove(f.Keys[0]); os.Mkdir(f.Keys[0], 0o700) }, "tls.key.file: KEY: not a regular file"},
		"too large":            {func(f *fixture) { f.write(f.Certs[0], make([]byte, maxSize+1)) }, "tls.cert.file: CERT: more than 1048576 bytes (file too large)"},
		"empty":                {func(f *fixture) { f.write(f.Certs[0], nil) }, "tls.cert.file: CERT: no certificate found (expected PEM, PKCS12 or JKS)"},
		"damaged":              {func(f *fixture) { f.write(f.Certs[0], damaged) }, "tls.cert.file: CERT: line 1: x509: malformed certificate"},
		"mismatched key":       {func(f *fixture) { f.write(f.Keys[0], f.issue().Key) }, "tls.key.file: KEY: the private key does not match the first certificate in CERT"},
		"swapped files":        {func(f *fixture) { f.Certs, f.Keys = f.Keys, f.Certs }, "tls.cert.file: KEY: no certificate found (expected PEM, PKCS12 or JKS)"},
		"no key in it":         {func(f *fixture) { f.write(f.Keys[0], []byte("hush")) }, "tls.key.file: KEY: no private key found (expected PEM with BEGIN PRIVATE KEY)"},
		"encrypted key":        {func(f *fixture) { f.write(f.Keys[0], encrypted) }, "tls.key.file: KEY: encrypted PEM keys are not supported (decrypt with openssl pkey -in FILE -out tls.key, or use a PKCS12 store)"},
		"encrypted, old style": {func(f *fixture) { f.write(f.Keys[0], old) }, "tls.key.file: KEY: encrypted PEM keys are not supported (decrypt with openssl pkey -in FILE -out tls.key, or use a PKCS12 store)"},
		"chain damaged":        {func(f *fixture) { f.write(f.Certs[0], append(f.issue().Cert, damaged...)) }, "tls.cert.file: CERT: line N: x509: malformed certificate"},
		"empty CA file":        {func(f *fixture) { f.trust([]byte("# none\n")) }, "tls.client.ca.file: CA: no certificate found (expected PEM, PKCS12 or JKS)"},
		"corrupt CA":           {func(f *fixture) { f.trust(append(f.ca.Cert, damaged...)) }, "tls.client.ca.file: CA: line N: x509: malformed certificate"},
		"byte order marks":     {func(f *fixture) { f.addBOM(f.Certs[0]); f.addBOM(f.Keys[0]); f.addBOM(f.Certs[0]) }, "<nil>"},
		"cut off":              {func(f *fixture) { f.truncate(f.Certs[0]) }, "tls.cert.file: CERT: line 1: PEM block has no END line (is the file truncated?)"},
		"key cut off":          {func(f *fixture) { f.truncate(f.Keys[0]) }, "tls.key.file: KEY: line 1: PEM block has no END line (is the file truncated?)"},
		"chain cut off":        {func(f *fixture) { f.write(f.Certs[0], append(f.read(f.Certs[0]), f.ca.Cert[:200]...)) }, "tls.cert.file: CERT: line N: PEM block has no END line (is the file truncated?)"},
		"truncated CA file":    {func(f *fixture) { f.trust(append(f.ca.Cert, f.ca.Cert[:200]...)) }, "tls.client.ca.file: CA: line N: PEM block has no END line (is the file truncated?)"},
		"byte order mark between CAs": {func(f *fixture) { f.trust(append(append(f.read(f.Certs[0]), "\uFEFF"...), damaged...)) },
			"tls.client.ca.file: CA: line N: x509: malformed certificate"},
		"no base64": {func(f *fixture) {
			f.write(f.Certs[0], []byte("-----BEGIN CERTIFICATE-----\n(snip)\n-----END CERTIFICATE-----\n"))
		},
			"tls.cert.file: CERT: line 1: PEM block is not valid base64"},
		"joined without a line feed": {func(f *fixture) { f.trust(append(bytes.TrimSpace(f.ca.Cert), f.ca.Cert...)) },
			"<nil>"},
		"a comment in it": {func(f *fixture) {
			f.write(f.Certs[0], append([]byte("# -----BEGIN CERTIFICATE-----\n"), f.read(f.Certs[0])...))
		}, "<nil>"},
		"key in CA file": {func(f *fixture) { f.trust(append(f.ca.Cert, f.issue().Key...)) },
			`tls.client.ca.file: CA: line N: unexpected PEM block "PRIVATE KEY" (a CA bundle holds only certificates)`},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			cert, key := f.Certs[0], f.Keys[0]
			test.corrupt(f)
			_, err := f.open()
			got := strings.NewReplacer(cert, "CERT", key, "KEY", filepath.Join(filepath.Dir(cert), "ca.crt"), "CA").Replace(fmt.Sprint(err))
			// The line of the second block depends on the size of a random signature.
			got = regexp.MustCompile(`line (9|1\d):`).ReplaceAllString(got, "line N:")
			if got != test.want {
				t.Errorf("got  %s\nwant %s", got, test.want)
			}
		})
	}
}

func TestReloadSequence(t *testing.T) {
	f := newFixture(t)
	core, logs := observer.New(zap.InfoLevel)
	s, err := f.openLogged(zap.New(core), nil)
	if err != nil {
		t.Fatal(err)
	}
	first, second := f.issue(), f.issue()
	past := f.issue(certificatetest.Valid(time.Now().Add(-2*time.Hour), time.Now().Add(-time.Hour)))
	future := f.issue(certificatetest.Valid(time.Now().Add(time.Hour), time.Now().Add(2*time.Hour)))
	steps := []struct {
		name    string
		change  func()
		outcome watch.Outcome
		served  certificatetest.Pair
		gauge   float64
	}{
		{"another pair", func() { f.put(first) }, watch.Applied, first, 1},
		{"the same", func() {}, watch.Unchanged, first, 1},
		{"half of the next", func() { f.write(f.Certs[0], second.Cert) }, watch.Failed, first, 0},
		{"the other half", func() { f.write(f.Keys[0], second.Key) }, watch.Applied, second, 1},
		{"gone", func() { os.Remove(f.Keys[0]) }, watch.Failed, second, 0},
		{"back", func() { f.put(second) }, watch.Unchanged, second, 1},
		{"expired", func() { f.put(past) }, watch.Failed, second, 0},
		{"not yet valid", func() { f.put(future) }, watch.Failed, second, 0},
		{"damaged", func() { f.write(f.Certs[0], []byte("x")) }, watch.Failed, second, 0},
		{"good again", func() { f.put(first) }, watch.Applied, first, 1},
	}
	for _, step := range steps {
		step.change()
		r := s.Reload("signal")
		if r.Outcome != step.outcome || (r.Err != nil) != (r.Outcome == watch.Failed) || serial(s) != step.served.Serial().String() {
			t.Errorf("%s: got %v and certificate %s, want %s", step.name, r, serial(s), step.outcome)
		}
		if got := testutil.ToFloat64(s.metrics.reloads.Successful); got != step.gauge {
			t.Errorf("%s: gauge %v, want %v", step.name, got, step.gauge)
		}
		if status := s.Status(); (status.Error != "") != (r.Outcome == watch.Failed) || r.Err == nil && !strings.HasSuffix(r.Summary, formatTime(status.NotAfter)) {
			t.Errorf("%s: status %+v after %v", step.name, status, r)
		}
	}
	if got, want := logs.FilterMessage("certificates not reloaded, the previous version stays active").Len(), 5; got != want {
		t.Errorf("got %d error lines, want %d", got, want)
	}
	for _, e := range logs.All() {
		for _, secret := range []string{string(first.Key), string(second.Key)} {
			if strings.Contains(fmt.Sprint(e.Message, e.ContextMap()), secret[30:60]) {
				t.Errorf("a key in the log: %v", e)
			}
		}
	}
}

// Each changed file triggers its own reload.
func TestRepeatedErrorIsLoggedOnce(t *testing.T) {
	f := newFixture(t)
	core, logs := observer.New(zap.ErrorLevel)
	s, err := f.openLogged(zap.New(core), nil)
	if err != nil {
		t.Fatal(err)
	}
	f.write(f.Keys[0], nil)
	for _, c := range []struct {
		trigger watch.Trigger
		lines   int
	}{{"watch", 1}, {"watch", 1}, {"poll", 1}, {"signal", 2}, {"http", 3}, {"watch", 3}} {
		if s.Reload(c.trigger); logs.Len() != c.lines {
			t.Errorf("%s: %d lines, want %d", c.trigger, logs.Len(), c.lines)
		}
	}
	f.write(f.Certs[0], nil)
	if s.Reload("watch"); logs.Len() != 4 {
		t.Errorf("different error: %d lines, want 4", logs.Len())
	}
}

// Failing to start would also take down the listeners without TLS.
func TestOpenServesExpiredCertificate(t *testing.T) {
	f := newFixture(t)
	past := f.issue(certificatetest.Valid(time.Now().Add(-2*time.Hour), time.Now().Add(-time.Hour)))
	f.put(past)
	core, logs := observer.New(zap.ErrorLevel)
	s, err := f.openLogged(zap.New(core), nil)
	if err != nil {
		t.Fatal(err)
	}
	if serial(s) != past.Serial().String() || logs.Len() != 1 {
		t.Errorf("got certificate %s and %d error lines, want the expired one and 1", serial(s), logs.Len())
	}
}

func TestExpiryIncludesIntermediates(t *testing.T) {
	f := newFixture(t)
	soon := time.Now().Add(time.Hour).Truncate(time.Second)
	f.write(f.Certs[0], append(append([]byte(nil), f.chain(soon)...), f.ca.Cert...))
	reg := prometheus.NewRegistry()
	s, err := f.openLogged(zap.NewNop(), reg)
	if err != nil {
		t.Fatal(err)
	}
	if got := s.Status().NotAfter; !got.Equal(soon) {
		t.Errorf("got expiry %v, want %v", got, soon)
	}
	if got := testutil.ToFloat64(s.metrics.notAfter.WithLabelValues(f.Certs[0])); got != float64(soon.Unix()) {
		t.Errorf("got gauge %v, want %d", got, soon.Unix())
	}
}

// chain returns the current certificate followed by one that expires at soon.
func (f *fixture) chain(soon time.Time) []byte {
	cert, err := os.ReadFile(f.Certs[0])
	if err != nil {
		f.t.Fatal(err)
	}
	return append(cert, f.issue(certificatetest.Valid(time.Now().Add(-time.Hour), soon)).Cert...)
}

func TestFutureCertificateIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		s := f.mustOpen()
		validFrom := time.Now().Add(time.Hour).Truncate(time.Second)
		next := f.issue(certificatetest.Valid(validFrom, validFrom.Add(24*time.Hour)))
		f.put(next)
		if r := s.Reload("signal"); r.Outcome != watch.Failed {
			t.Fatalf("got %v", r)
		}
		ctx, stop := context.WithCancel(context.Background())
		done := make(chan struct{})
		go func() { s.Run(ctx); close(done) }()
		time.Sleep(time.Until(validFrom) - time.Second)
		if serial(s) == next.Serial().String() {
			t.Error("active before it is valid")
		}
		time.Sleep(s.options.Watch.PollInterval + 2*time.Second)
		if serial(s) != next.Serial().String() {
			t.Error("not active although it is valid")
		}
		stop()
		<-done
	})
}

func TestClientAuthRequiresCAs(t *testing.T) {
	f := newFixture(t)
	if got := f.mustOpen().For(Required).Config(); got != nil {
		t.Error("got a client auth configuration without CAs")
	}
	f.trust(f.ca.Cert)
	s := f.mustOpen()
	for auth, want := range map[ClientAuth]tls.ClientAuthType{None: tls.NoClientCert, Requested: tls.VerifyClientCertIfGiven, Required: tls.RequireAndVerifyClientCert} {
		if got := s.For(auth).Config(); got.ClientAuth != want || got.MinVersion != tls.VersionTLS12 {
			t.Errorf("%s: %v from version %x", auth, got.ClientAuth, got.MinVersion)
		}
	}
}

func TestFilesValidate(t *testing.T) {
	for want, f := range map[string]Files{
		"tls.cert.file: a TLS listener requires a certificate (PEM with tls.key.file, or a PKCS12 or JKS store)": {},
		"tls.cert.file: required when a private key is set":                                                      {Keys: []string{"k"}},
		"tls.cert.file: cannot be combined with ssl.keystore.certificate.chain":                                  {Certs: []string{"c"}, CertPEM: "c"},
		"tls.key.file: 1 keys for 2 certificates (list one key per certificate, in the same order)":              {Certs: []string{"c", "d"}, Keys: []string{"k"}},
		"<nil>": {Certs: []string{"c"}, Keys: []string{"c"}},
	} {
		if got := fmt.Sprint(f.Validate()); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// run starts a store that relies on file events, not polling.
func (f *fixture) run() *Store {
	f.t.Helper()
	o := DefaultOptions()
	o.Files, o.Watch.Debounce, o.Watch.PollInterval = f.Files, 20*time.Millisecond, time.Hour
	s, err := Open(o, zap.NewNop(), nil)
	if err != nil {
		f.t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	f.t.Cleanup(func() {
		stop()
		if err := <-done; err != nil {
			f.t.Error(err)
		}
	})
	return s
}

func eventually(t *testing.T, what string, is func() bool) {
	t.Helper()
	deadline := time.After(20 * time.Second)
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for !is() {
		select {
		case <-tick.C:
		case <-deadline:
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}

func TestRunReloadsChangedFiles(t *testing.T) {
	dir := t.TempDir()
	f := &fixture{t: t, ca: certificatetest.NewAuthority(t, "ca")}
	f.Certs, f.Keys = []string{filepath.Join(dir, "tls.crt")}, []string{filepath.Join(dir, "tls.key")}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	f.put(f.issue())
	s := f.run()
	ways := []struct {
		name string
		put  func(p certificatetest.Pair)
	}{
		{"in place", f.put},
		{"by rename", func(p certificatetest.Pair) {
			cert, key := p.Write(t, t.TempDir())
			must(os.Rename(cert, f.Certs[0]))
			must(os.Rename(key, f.Keys[0]))
		}},
		{"in place after the rename", f.put},
		{"links to a volume", func(p certificatetest.Pair) {
			must(os.Mkdir(filepath.Join(dir, "..one"), 0o700))
			p.Write(t, filepath.Join(dir, "..one"))
			must(os.Symlink("..one", filepath.Join(dir, "..data")))
			for _, path := range []string{f.Certs[0], f.Keys[0]} {
				must(os.Remove(path))
				must(os.Symlink(filepath.Join("..data", filepath.Base(path)), path))
			}
		}},
		{"a swap of the volume", func(p certificatetest.Pair) {
			must(os.Mkdir(filepath.Join(dir, "..two"), 0o700))
			p.Write(t, filepath.Join(dir, "..two"))
			must(os.Symlink("..two", filepath.Join(dir, "..tmp")))
			must(os.Rename(filepath.Join(dir, "..tmp"), filepath.Join(dir, "..data")))
			must(os.RemoveAll(filepath.Join(dir, "..one")))
		}},
	}
	for _, way := range ways {
		next := f.issue()
		way.put(next)
		eventually(t, way.name, func() bool { return serial(s) == next.Serial().String() })
	}
}

func TestResponsesBeginWithFullRecords(t *testing.T) {
	if !newFixture(t).mustOpen().For(None).Config().DynamicRecordSizingDisabled {
		t.Error("a connection begins with small records, which cost a system call for each kilobyte")
	}
}
