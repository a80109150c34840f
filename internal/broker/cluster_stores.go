//go:build !nocluster

package broker

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/auth/certificate"
	"kaasd/internal/config"
	"kaasd/internal/input/watch"
	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/kv/etcd"
	"kaasd/internal/storage/object/retry"
	"kaasd/internal/storage/object/s3"
)

const (
	// storeWait is how long startup waits for a store that is starting or electing a leader.
	storeWait = 5 * time.Second
	// certificateInterval is the time between two reads of the client certificate for etcd.
	certificateInterval = 10 * time.Second
)

// Connect connects to etcd and the bucket and checks that both can be read. It writes
// nothing. The bucket retries failed requests. The caller closes the kv.Store.
func Connect(ctx context.Context, c config.Cluster, log *zap.Logger, reg prometheus.Registerer) (kv.Store, *retry.Bucket, error) {
	if c.KV != nil {
		return c.KV, retry.Wrap(c.Bucket, reg), nil
	}
	etcdOptions, s3Options, err := connectionOptions(c, certificate.NotAfter(cmp.Or[prometheus.Registerer](reg, prometheus.NewRegistry())))
	if err != nil {
		return nil, nil, err
	}
	for _, path := range []string{c.Etcd.CertFile, c.Etcd.KeyFile, c.Etcd.PasswordFile} {
		watch.CheckMount(path, log)
	}
	store, err := etcd.Connect(ctx, etcdOptions, log.Named("etcd"), reg)
	if err != nil {
		return nil, nil, fmt.Errorf("cluster.etcd.endpoints: %w", err)
	}
	bucket, err := s3.Connect(ctx, s3Options, log.Named("s3"), reg)
	if err != nil {
		return nil, nil, errors.Join(err, store.Close())
	}
	return store, retry.Wrap(bucket, reg), nil
}

// etcdServices returns what keeps a real etcd usable. store is the result of Connect.
func (c *clusterBackend) etcdServices(store kv.Store) []service {
	server, ok := store.(*etcd.Store)
	if !ok {
		return nil
	}
	maintain := func(ctx context.Context) error {
		server.Maintain(ctx, etcd.Maintenance{
			Retention:    c.b.cfg.Cluster.Etcd.HistoryRetention,
			WatchSpace:   c.b.cfg.Cluster.Fast.Rate > 0,
			IsController: func() bool { return c.member.Serving() && c.member.Controller().Leader == c.member.Self() },
		})
		return nil
	}
	return []service{{"etcd maintenance", maintain}, {"etcd certificate", c.checkEtcdCertificate}}
}

// checkEtcdCertificate follows the client certificate, which open connections outlive.
func (c *clusterBackend) checkEtcdCertificate(ctx context.Context) error {
	cfg, failing := c.b.cfg.Cluster.Etcd, false
	for tick := time.Tick(certificateInterval); ; {
		select {
		case <-tick:
		case <-ctx.Done():
			return nil
		}
		if cfg.CertFile == "" {
			continue
		}
		_, err := readKeyPair(cfg, certificate.NotAfter(c.b.reg))
		if err != nil && !failing {
			c.b.log.Warn("the client certificate for etcd is unusable; new connections will fail", zap.Error(err))
		}
		failing = err != nil
	}
}

// checkClusterFiles loads the files that Connect needs.
func checkClusterFiles(c config.Cluster) error {
	_, _, err := connectionOptions(c, certificate.NotAfter(prometheus.NewRegistry()))
	return err
}

// connectionOptions also records when the certificates that it loads expire.
func connectionOptions(c config.Cluster, expiry *prometheus.GaugeVec) (etcd.Options, s3.Options, error) {
	etcdOptions, etcdErr := newEtcdOptions(c.Etcd, c.Prefix, expiry)
	s3Options, s3Err := newS3Options(c.S3, c.Prefix, expiry)
	if err := errors.Join(etcdErr, s3Err); err != nil {
		return etcd.Options{}, s3.Options{}, &BadFile{err}
	}
	// A later response to a renewal could not keep the broker serving.
	etcdOptions.Timeout = c.Lease * 2 / 3
	return etcdOptions, s3Options, nil
}

func newEtcdOptions(e config.Etcd, prefix string, expiry *prometheus.GaugeVec) (etcd.Options, error) {
	tlsConfig, err := clientTLS("cluster.etcd.ca.file", e.CAFile, expiry)
	if err == nil && e.CertFile != "" {
		tlsConfig.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return readKeyPair(e, expiry) }
		_, err = readKeyPair(e, expiry)
	}
	if e.PasswordFile != "" {
		_, passwordErr := etcd.ReadPassword(e.PasswordFile)
		err = errors.Join(err, passwordErr)
	}
	return etcd.Options{
		Endpoints: e.Endpoints, Prefix: prefix, TLS: tlsConfig, User: e.User, PasswordFile: e.PasswordFile, Wait: storeWait,
	}, err
}

func readKeyPair(e config.Etcd, expiry *prometheus.GaugeVec) (*tls.Certificate, error) {
	cert, certErr := readTLSFile("cluster.etcd.cert.file", e.CertFile)
	key, keyErr := readTLSFile("cluster.etcd.key.file", e.KeyFile)
	if err := errors.Join(certErr, keyErr); err != nil {
		return nil, err
	}
	pair, err := certificate.NewKeyPair(cert, key)
	if err != nil {
		return nil, err
	}
	expiry.WithLabelValues(e.CertFile).Set(float64(pair.NotAfter.Unix()))
	return &pair.TLS, pair.CheckValidity(time.Now())
}

func newS3Options(s config.S3, prefix string, expiry *prometheus.GaugeVec) (s3.Options, error) {
	tlsConfig, err := clientTLS("cluster.s3.ca.file", s.CAFile, expiry)
	if s.CredentialsFile != "" {
		if fileErr := s3.CheckCredentialsFile(s.CredentialsFile); fileErr != nil {
			err = errors.Join(err, fmt.Errorf("cluster.s3.credentials.file: %w", fileErr))
		}
	}
	return s3.Options{
		Endpoint: s.Endpoint, Bucket: s.Bucket, Region: s.Region, Prefix: prefix, TLS: tlsConfig,
		Addressing: s.Addressing, Encryption: s.Encryption, KMSKey: s.KMSKey,
		CredentialsFile: s.CredentialsFile, Role: s.Auth == config.RoleAuth, Wait: storeWait,
	}, err
}

// clientTLS trusts the CAs in caFile, or the system's if it is empty.
func clientTLS(setting, caFile string, expiry *prometheus.GaugeVec) (*tls.Config, error) {
	tlsConfig := &tls.Config{MinVersion: tls.VersionTLS12}
	if caFile == "" {
		return tlsConfig, nil
	}
	in, err := readTLSFile(setting, caFile)
	if err != nil {
		return nil, err
	}
	bundle, err := certificate.NewCABundle(in)
	if err != nil {
		return nil, err
	}
	expiry.WithLabelValues(caFile).Set(float64(bundle.NotAfter(time.Now()).Unix()))
	tlsConfig.RootCAs = bundle.Pool
	return tlsConfig, nil
}

func readTLSFile(setting, path string) (certificate.Input, error) {
	data, err := watch.Read(path, 4<<20)
	if err != nil {
		return certificate.Input{}, fmt.Errorf("%s: %w", setting, err)
	}
	return certificate.Input{Setting: setting, File: path, Data: data}, nil
}
