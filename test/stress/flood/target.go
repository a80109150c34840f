package main

import (
	"bufio"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"kaasd/test/harness"
)

const user = "alice" // the only user in the credentials file

// target is the process under test: kaasd or the sink.
type target struct {
	plain, sasl, tls string // host:port
	http             string // empty for the sink
	process          *harness.Process
	stdin            io.Closer // the sink exits when this is closed
}

// startSink runs this program as the sink, which prints its three addresses.
func startSink(a attack) (*target, error) {
	t := new(target)
	cmd := exec.Command("/proc/self/exe", "sink", strconv.Itoa(a.maxConns))
	var err error
	if t.stdin, err = cmd.StdinPipe(); err != nil {
		return nil, err
	}
	if t.process, err = harness.Start(cmd); err != nil {
		return nil, err
	}
	if err := t.process.WaitUntil(func() bool { return strings.Count(t.process.Output(), "\n") >= 3 }); err != nil {
		t.process.Kill()
		return nil, fmt.Errorf("start the sink: %w", err)
	}
	_, err = fmt.Sscan(t.process.Output(), &t.plain, &t.sasl, &t.tls)
	return t, err
}

// startBroker starts kaasd with an empty data directory.
func startBroker(o options, dir string, a attack) (*target, error) {
	data, err := os.MkdirTemp(dir, "data")
	if err != nil {
		return nil, err
	}
	t := &target{plain: harness.FreeAddress(), sasl: harness.FreeAddress(), tls: harness.FreeAddress(), http: harness.FreeAddress()}
	file, err := credentials(o.kaasd, data)
	if err != nil {
		return nil, err
	}
	args := []string{"start", "--data-dir", data, "--http-listen", t.http, "--credentials-file", file, "--log-format", "json",
		"--memory-limit", o.limit, "--log-disk-reserve", "0", "--sasl-enabled-mechanisms", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512"}
	listeners := "PLAINTEXT://" + t.plain + ",SASL_PLAINTEXT://" + t.sasl
	if a.tls {
		cert, key, err := certificate(data)
		if err != nil {
			return nil, err
		}
		listeners += ",SSL://" + t.tls
		args = append(args, "--tls-cert-file", cert, "--tls-key-file", key)
	}
	t.process, err = harness.StartBroker(harness.Command(o.kaasd, slices.Concat(args, []string{"--listeners", listeners}, a.settings)...))
	return t, err
}

// stop shuts the process down. It fails if the exit status is not 0 or the log
// contains a panic. It may be called repeatedly.
func (t *target) stop() error {
	if t.stdin != nil {
		t.stdin.Close()
		return t.process.Wait()
	}
	if err := t.process.Stop(); err != nil {
		return err
	}
	if _, trace, found := strings.Cut(t.process.Output(), "panic"); found {
		return fmt.Errorf("the broker logged a panic%.4000s", trace)
	}
	return nil
}

// credentials writes a credentials file with one user and returns its path.
func credentials(binary, dir string) (string, error) {
	path := filepath.Join(dir, "credentials.json")
	add := harness.Command(binary, "user", "add", user, "--file", path, "--password-stdin")
	add.Stdin = strings.NewReader(password + "\n")
	if out, err := add.CombinedOutput(); err != nil {
		return "", fmt.Errorf("add a user: %w: %s", err, out)
	}
	return path, nil
}

// certificate writes a self-signed certificate and its key and returns their paths.
func certificate(dir string) (cert, key string, err error) {
	cert, key = filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	secret, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return "", "", err
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1),
		Subject:      pkix.Name{CommonName: "localhost"},
		DNSNames:     []string{"localhost"},
		IPAddresses:  []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore:    time.Now().Add(-time.Hour),
		NotAfter:     time.Now().Add(24 * time.Hour),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, secret.Public(), secret)
	if err != nil {
		return "", "", err
	}
	pkcs8, err := x509.MarshalPKCS8PrivateKey(secret)
	if err != nil {
		return "", "", err
	}
	return cert, key, errors.Join(
		os.WriteFile(cert, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600),
		os.WriteFile(key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: pkcs8}), 0o600))
}

// resident returns the current and peak RSS in bytes.
func (t *target) resident() (now, peak int64, err error) {
	usage, err := t.process.Usage()
	return usage.Resident, usage.PeakResident, err
}

// rejections scrapes the broker's nonzero rejection counters.
func (t *target) rejections() (map[string]float64, error) {
	if t.http == "" {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), harness.Timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+t.http+"/metrics", nil)
	if err != nil {
		return nil, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	all := map[string]float64{}
	for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
		for _, r := range rejectionMetrics {
			series, value, _ := strings.Cut(lines.Text(), " ")
			if !strings.HasPrefix(series, r.prefix) || !strings.Contains(series, r.label) {
				continue
			}
			if n, err := strconv.ParseFloat(value, 64); err == nil && n > 0 {
				all[r.name] += n
			}
		}
	}
	return all, nil
}

// rejectionMetrics maps metric series to their names in the report.
var rejectionMetrics = []struct{ prefix, label, name string }{
	{"kaasd_connections_rejected_total", `reason="limit"`, "connection limit"},
	{"kaasd_ip_connections_refused_total", "", "ip quota"},
	{"kaasd_bad_frames_total", "", "bad frame"},
	{"kaasd_tls_handshakes_total", `result="failed"`, "TLS handshake"},
	{"kaasd_tls_handshakes_total", `result="failure"`, "TLS handshake"},
	{"kaasd_authentications_total", `result="failure"`, "login"},
	{"kaasd_authentications_total", `result="failed"`, "login"},
	{"kaasd_request_errors_total", `error="INVALID_RECORD"`, "INVALID_RECORD"},
	{"kaasd_request_errors_total", `error="INVALID_TIMESTAMP"`, "INVALID_TIMESTAMP"},
	{"kaasd_request_errors_total", `error="INVALID_TOPIC_EXCEPTION"`, "INVALID_TOPIC_EXCEPTION"},
	{"kaasd_request_errors_total", `error="MESSAGE_TOO_LARGE"`, "MESSAGE_TOO_LARGE"},
}
