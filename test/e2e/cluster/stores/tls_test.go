//go:build e2e

package stores

import (
	"crypto/tls"
	"crypto/x509/pkix"
	"errors"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"kaasd/internal/auth/certificate"
	"kaasd/internal/auth/certificate/certificatetest"
	"kaasd/internal/broker"
	"kaasd/internal/config"
	"kaasd/internal/storage/object"
	"kaasd/test/harness"
)

// runTLSStores runs an etcd that requires client certificates, and MinIO behind TLS.
func runTLSStores(t *testing.T) config.Cluster {
	t.Helper()
	ca := certificatetest.NewAuthority(t, "stores")
	pair := ca.Issue(t, pkix.Name{CommonName: "kaasd"}, nil)
	cert, key := pair.Write(t, t.TempDir())
	caFile := tempFile(t, string(ca.Cert))

	clients, peers := "https://"+harness.FreeAddress(), "http://"+harness.FreeAddress()
	etcd, err := harness.Start(harness.Command(harness.EtcdProgram("", "etcd"), noSync, "--data-dir", t.TempDir(),
		"--listen-client-urls", clients, "--advertise-client-urls", clients,
		"--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers, "--initial-cluster", "default="+peers,
		"--cert-file", cert, "--key-file", key, "--trusted-ca-file", caFile, "--client-cert-auth"))
	harness.Must(t, err)
	t.Cleanup(etcd.Kill)
	harness.Must(t, etcd.WaitForOutput("serving client traffic securely"))
	restrictToPrefix(t, clients, &tls.Config{RootCAs: certificatetest.Pool(ca), Certificates: []tls.Certificate{pair.TLS()}})

	minio := harness.RunMinIO(t)
	proxy := httptest.NewUnstartedServer(httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: minio.Address}))
	proxy.TLS = &tls.Config{Certificates: []tls.Certificate{pair.TLS()}}
	proxy.Config.ErrorLog = zap.NewStdLog(zap.NewNop())
	proxy.StartTLS()
	t.Cleanup(proxy.Close)

	c := config.Default().Cluster
	c.Etcd = config.Etcd{Endpoints: []string{clients}, CAFile: caFile, CertFile: cert, KeyFile: key}
	c.S3.Endpoint, c.S3.Bucket, c.S3.CAFile, c.S3.CredentialsFile = proxy.URL, minio.Bucket, tempFile(t, string(ca.Cert)), minio.CredentialsFile
	return c
}

// restrictToPrefix enables etcd's authorization, with access to kaasd/ for the user kaasd.
func restrictToPrefix(t *testing.T, endpoint string, config *tls.Config) {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, TLS: config, Logger: zap.NewNop()})
	harness.Must(t, err)
	defer client.Close()
	must := func(_ any, err error) { harness.Must(t, err) }
	for _, name := range []string{"root", "kaasd"} {
		must(client.UserAddWithOptions(t.Context(), name, "", &clientv3.UserAddOptions{NoPassword: true}))
		must(client.RoleAdd(t.Context(), name))
		must(client.UserGrantRole(t.Context(), name, name))
	}
	must(client.RoleGrantPermission(t.Context(), "kaasd", "kaasd/", clientv3.GetPrefixRangeEnd("kaasd/"), clientv3.PermissionType(clientv3.PermReadWrite)))
	must(client.AuthEnable(t.Context()))
}

func TestStoresOverTLS(t *testing.T) {
	t.Parallel()
	valid := runTLSStores(t)
	use := func(c config.Cluster) error {
		store, bucket, err := broker.Connect(t.Context(), c, zap.NewNop(), nil)
		if err != nil {
			return err
		}
		_, err = store.Txn(t.Context(), write)
		return errors.Join(err, store.Close(), object.Write(t.Context(), bucket, "a", make([]byte, 1<<20)))
	}
	harness.Eventually(t, func() error { return use(valid) })
	checkExpiryMetrics(t, valid)

	var wg sync.WaitGroup
	defer wg.Wait()
	for want, change := range map[string]func(*config.Cluster){
		"cluster.etcd.ca.file":     func(c *config.Cluster) { c.Etcd.CAFile = "" },
		"cluster.etcd.cert.file":   func(c *config.Cluster) { c.Etcd.CertFile = "" },
		"cluster.etcd.key.file":    func(c *config.Cluster) { c.Etcd.KeyFile = c.Etcd.CAFile },
		"cluster.s3.ca.file":       func(c *config.Cluster) { c.S3.CAFile = "" },
		"access to cluster.prefix": func(c *config.Cluster) { c.Prefix = "other" },
		"http or https": func(c *config.Cluster) {
			c.Etcd = config.Etcd{Endpoints: []string{strings.Replace(c.Etcd.Endpoints[0], "https", "http", 1)}}
		},
	} {
		c := valid
		change(&c)
		wg.Go(func() {
			var err error
			for range 10 { // on a busy machine, a timeout can hide the cause
				if err = use(c); err == nil || strings.Contains(err.Error(), want) {
					break
				}
			}
			checkError(t, err, want)
		})
	}
}

func checkExpiryMetrics(t *testing.T, c config.Cluster) {
	reg := prometheus.NewRegistry()
	store, _, err := broker.Connect(t.Context(), c, zap.NewNop(), reg)
	harness.Must(t, err)
	defer store.Close()
	for _, file := range []string{c.Etcd.CertFile, c.Etcd.CAFile, c.S3.CAFile} {
		if got := testutil.ToFloat64(certificate.NotAfter(reg).WithLabelValues(file)); got < float64(time.Now().Unix()) {
			t.Errorf("%s: got the expiry %v, want one in the future", file, got)
		}
	}
}
