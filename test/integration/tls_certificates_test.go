package integration

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/auth/certificate"
	"kaasd/internal/auth/certificate/certificatetest"
	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/input/watch"
)

// commonName sets a subject whose CN has the given ASN.1 tag. The value may be invalid
// for that tag.
func commonName(kind int, value string) func(*x509.Certificate) {
	return subject(attribute(3, kind, value))
}

// attribute returns the attribute 2.5.4.id of a name.
func attribute(id, kind int, value string) pkix.AttributeTypeAndValue {
	return pkix.AttributeTypeAndValue{Type: asn1.ObjectIdentifier{2, 5, 4, id}, Value: asn1.RawValue{Tag: kind, Bytes: []byte(value)}}
}

// subject sets a subject with one RDN for each attribute. The last is the most specific.
func subject(attributes ...pkix.AttributeTypeAndValue) func(*x509.Certificate) {
	return func(c *x509.Certificate) {
		var name pkix.RDNSequence
		for _, a := range attributes {
			name = append(name, pkix.RelativeDistinguishedNameSET{a})
		}
		var err error
		if c.RawSubject, err = asn1.Marshal(name); err != nil {
			panic(err)
		}
	}
}

func withDNSNames(n int) func(*x509.Certificate) {
	return func(c *x509.Certificate) {
		for i := range n {
			c.DNSNames = append(c.DNSNames, fmt.Sprintf("name-%06d.example", i))
		}
	}
}

// clientCertCase is a client certificate and the expected result of presenting it.
type clientCertCase struct {
	name           string
	cert           tls.Certificate
	want           string // principal, or "" if rejected
	reason         string // substring of the logged error
	afterHandshake bool   // rejected by principal mapping, not by TLS
}

// run connects with the certificate and checks the principal, log and metrics.
func (s *clientCertCase) run(t *testing.T, n *testPKI) {
	core, lines := observer.New(zapcore.InfoLevel)
	b := brokertest.StartLogged(t, zap.New(core), n.listeners, func(c *broker.Config) { c.TLS.ClientAuth = certificate.Required },
		allowEveryone, withCredentials(t, `{"users":[{"username":"carol","authType":"tls","tlsCN":"alice"}]}`))
	config := n.client()
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &s.cert, nil }
	got := "rejected"
	if p, err := dialTLS(t, b.SSL, config); err == nil {
		got = principal(t, p, lines)
		_ = p.Close() // the broker waits for the client to close
	}
	if s.want != "" {
		if got != s.want {
			t.Errorf("got %q, want %q", got, s.want)
		}
		_, metrics := httpGet(t, b, "/metrics")
		for result, n := range map[string]int{"success": 1, "failure": 0} {
			if want := fmt.Sprintf("kaasd_authentications_total{listener=\"SSL\",mechanism=\"TLS\",result=%q} %d\n", result, n); !strings.Contains(metrics, want) {
				t.Errorf("/metrics does not contain %s", want)
			}
		}
		return
	}
	message, counter := "TLS handshake failed", []string{"kaasd_tls_handshakes_total", "listener", "SSL", "result", "failure"}
	if s.afterHandshake {
		message, counter = "connection rejected", []string{"kaasd_authentications_total", "listener", "SSL", "mechanism", "TLS", "result", "failure"}
	}
	if got != "rejected" {
		t.Errorf("authenticated as %.100q, want a rejection", got)
	}
	eventually(t, "the failure is counted", func() bool { return scrape(t, b).sum(counter[0], counter[1:]...) == 1 })
	eventually(t, "the failure is logged", func() bool { return lines.FilterMessage(message).Len() == 1 })
	line := lines.FilterMessage(message).All()[0].ContextMap()
	if logged := fmt.Sprint(line["error"]); !strings.Contains(logged, s.reason) || len(logged) > 1024 {
		t.Errorf("logged error = %.2000q, want %q", logged, s.reason)
	}
	mustDialTLS(t, b.SSL, n.client(pkix.Name{CommonName: "alice"})).versions() // other clients are unaffected
}

// No certificate from a trusted CA can impersonate another principal. Rejections are
// logged and counted.
func TestUnusualClientCertificates(t *testing.T) {
	t.Parallel()
	n := newTestPKI(t)
	alice := pkix.Name{CommonName: "alice"}
	signed := func(options ...func(*x509.Certificate)) tls.Certificate {
		return n.Issue(t, alice, nil, options...).TLS()
	}
	named := func(name string) tls.Certificate { return n.Issue(t, pkix.Name{CommonName: name}, nil).TLS() }
	chain := func(length int) tls.Certificate {
		leaf, link := signed(), named("link").Certificate[0]
		for range length {
			leaf.Certificate = append(leaf.Certificate, link)
		}
		return leaf
	}
	hour := func(from, until time.Duration) tls.Certificate {
		return signed(certificatetest.Valid(time.Now().Add(from*time.Hour), time.Now().Add(until*time.Hour)))
	}
	afterAlice := func(a pkix.AttributeTypeAndValue) tls.Certificate {
		return signed(subject(attribute(3, asn1.TagUTF8String, "alice"), a))
	}
	oddLink := signed()
	oddLink.Certificate = append(oddLink.Certificate, signed(commonName(asn1.TagOctetString, "link")).Certificate[0])
	const tooLarge, unparsable = "too much TLS data", "failed to parse client certificate"
	for _, s := range []clientCertCase{
		{name: "known CN", cert: signed(), want: "User:carol"},
		{name: "known CN as BMPString", cert: signed(commonName(asn1.TagBMPString, "\x00a\x00l\x00i\x00c\x00e")), want: "User:carol"},
		{name: "NUL in the middle", cert: named("alice\x00.evil"), want: `User:CN=alice\00.evil`},
		{name: "NUL at the end", cert: named("alice\x00"), want: `User:CN=alice\00`},
		{name: "NUL in front", cert: named("\x00alice"), want: `User:CN=\00alice`},
		{name: "NUL in IA5", cert: signed(commonName(asn1.TagIA5String, "alice\x00.evil")), want: `User:CN=alice\00.evil`},
		{name: "NUL in T61", cert: signed(commonName(asn1.TagT61String, "alice\x00.evil")), want: `User:CN=alice\00.evil`},
		{name: "NUL in PrintableString", cert: signed(commonName(asn1.TagPrintableString, "alice\x00.evil")), reason: unparsable},
		{name: "truncated BMPString", cert: signed(commonName(asn1.TagBMPString, "\x00a\x00")), reason: unparsable},
		{name: "not UTF-8", cert: signed(commonName(asn1.TagUTF8String, "al\xffice")), reason: unparsable},
		{name: "OctetString", cert: signed(commonName(asn1.TagOctetString, "alice")), reason: unparsable},
		{name: "GeneralString", cert: signed(commonName(asn1.TagGeneralString, "alice")), reason: unparsable},
		{name: "a second CN as OctetString", cert: afterAlice(attribute(3, asn1.TagOctetString, "evil")), reason: unparsable},
		{name: "a second CN as Null", cert: afterAlice(attribute(3, asn1.TagNull, "")), reason: unparsable},
		{name: "x500UniqueIdentifier", cert: afterAlice(attribute(45, asn1.TagBitString, "\x00id")), reason: unparsable},
		{name: "OctetString in the chain", cert: oddLink, reason: unparsable},
		{name: "NumericString", cert: signed(commonName(asn1.TagNumericString, "42")), want: "User:CN=#12023432"},
		{name: "controls", cert: named("alice\n\r\x1b[2J\u202e"), want: "User:CN=alice\n\r\x1b[2J\u202e"},
		{name: "trailing newline", cert: named("alice\n"), want: "User:CN=alice\n"},
		{name: "trailing space", cert: named("alice "), want: `User:CN=alice\ `},
		{name: "attribute syntax in the CN", cert: named("alice,OU=admins"), want: `User:CN=alice\,OU\=admins`},
		{name: "two common names", cert: afterAlice(attribute(3, asn1.TagUTF8String, "evil")), want: "User:CN=evil,CN=alice"},
		{name: "4 KB of name", cert: named(strings.Repeat("x", 4093)), want: "User:CN=" + strings.Repeat("x", 4093)},
		{name: "one byte above the limit", cert: named(strings.Repeat("x", 4094)), afterHandshake: true, reason: "has 4097 bytes (at most 4096"},
		{name: "32 KB of name", cert: named(strings.Repeat("\x00", 32<<10)), afterHandshake: true, reason: "has 98307 bytes (at most 4096"},
		{name: "no name", cert: n.Issue(t, pkix.Name{}, nil).TLS(), afterHandshake: true, reason: "is empty"},
		{name: "1000 DNS names", cert: signed(withDNSNames(1000)), want: "User:carol"},
		{name: "128 KB of name", cert: named(strings.Repeat("x", 128<<10)), reason: tooLarge},
		{name: "8000 DNS names", cert: signed(withDNSNames(8000)), reason: tooLarge},
		{name: "a chain of 100", cert: chain(100), want: "User:carol"},
		{name: "a chain of 400", cert: chain(400), reason: tooLarge},
		{name: "expired", cert: hour(-2, -1), reason: "certificate has expired or is not yet valid: current time"},
		{name: "not yet valid", cert: hour(1, 2), reason: "certificate has expired or is not yet valid: current time"},
		{name: "untrusted CA", cert: certificatetest.NewAuthority(t, "ca").Issue(t, alice, nil).TLS(), reason: "certificate signed by unknown authority"},
	} {
		t.Run(s.name, func(t *testing.T) { s.run(t, n) })
	}
}

// A reload rejects a certificate that is expired or not yet valid. At startup the broker
// serves it and logs an error.
func TestCertificateValidityPeriod(t *testing.T) {
	t.Parallel()
	n := newTestPKI(t)
	core, lines := observer.New(zapcore.InfoLevel)
	b := brokertest.StartLogged(t, zap.New(core), n.listeners)
	before := serverCertSerial(t, b, n.client())
	hour := func(from, until time.Duration) {
		n.renew(certificatetest.Valid(time.Now().Add(from*time.Hour), time.Now().Add(until*time.Hour)))
	}
	for want, renew := range map[string]func(){
		"a certificate in the chain expired at": func() { hour(-2, -1) },
		"the certificate is not valid before":   func() { hour(1, 2) },
	} {
		renew()
		if text, err := b.ReloadFiles(watch.TriggerSignal); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %s, %v, want %q", text, err, want)
		}
		if got := serverCertSerial(t, b, n.client()); got != before {
			t.Errorf("%s: serial = %s, want %s", want, got, before)
		}
		if got := scrape(t, b).sum("kaasd_tls_last_reload_successful"); got != 0 {
			t.Errorf("%s: reload gauge = %v, want 0", want, got)
		}
		logged := lines.FilterMessage("certificates not reloaded, the previous version stays active").Filter(func(e observer.LoggedEntry) bool {
			return strings.Contains(fmt.Sprint(e.ContextMap()["error"]), want)
		})
		if logged.Len() == 0 {
			t.Errorf("the log does not contain %q", want)
		}
	}
	core, lines = observer.New(zapcore.InfoLevel)
	hour(-2, -1)
	b = brokertest.StartLogged(t, zap.New(core), n.listeners)
	if _, err := dialTLS(t, b.SSL, n.client()); err == nil || !strings.Contains(err.Error(), "expired") {
		t.Errorf("handshake: got %v, want an expiry error", err)
	}
	if logged := lines.FilterMessage("serving a certificate that clients will reject").FilterLevelExact(zapcore.ErrorLevel).Len(); logged != 1 {
		t.Errorf("got %d error log lines, want 1", logged)
	}
	if expiry := scrape(t, b).sum("kaasd_tls_certificate_not_after_timestamp_seconds", "file", n.path("tls.crt")); expiry >= float64(time.Now().Unix()) || expiry == 0 {
		t.Errorf("expiry metric = %v, want a time in the past", expiry)
	}
	n.renew()
	eventually(t, "the valid certificate is served", func() bool {
		_, err := dialTLS(t, b.SSL, n.client())
		return err == nil
	})
}
