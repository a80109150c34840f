//go:build !nocluster

package broker

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/certificate"
	"kaasd/internal/kv"
	"kaasd/internal/kv/etcd"
	"kaasd/internal/object"
	"kaasd/internal/object/retry"
	"kaasd/internal/object/s3"
	"kaasd/internal/watch"
)

// storeWait is how long startup waits for a store that is starting or electing a leader.
const storeWait = 5 * time.Second

// Connect connects to etcd and the bucket and checks that both can be read. It writes
// nothing. The bucket retries failed requests. The caller closes the kv.Store.
func (c Cluster) Connect(ctx context.Context, log *zap.Logger, reg prometheus.Registerer) (kv.Store, object.Bucket, error) {
	if c.KV != nil {
		return c.KV, retry.Wrap(c.Bucket, reg), nil
	}
	etcdOptions, s3Options, err := c.storeOptions()
	if err != nil {
		return nil, nil, err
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

// checkFiles loads the files that Connect needs.
func (c Cluster) checkFiles() error {
	_, _, err := c.storeOptions()
	return err
}

func (c Cluster) storeOptions() (etcd.Options, s3.Options, error) {
	etcdOptions, etcdErr := c.Etcd.options(c.Prefix)
	s3Options, s3Err := c.S3.options(c.Prefix)
	if err := errors.Join(etcdErr, s3Err); err != nil {
		return etcd.Options{}, s3.Options{}, &BadFile{err}
	}
	return etcdOptions, s3Options, nil
}

func (e Etcd) options(prefix string) (etcd.Options, error) {
	config, err := clientTLS("cluster.etcd.ca.file", e.CAFile)
	if err == nil && e.CertFile != "" {
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return e.readKeyPair() }
		_, err = e.readKeyPair()
	}
	return etcd.Options{Endpoints: e.Endpoints, Prefix: prefix, TLS: config, Wait: storeWait}, err
}

func (e Etcd) readKeyPair() (*tls.Certificate, error) {
	cert, certErr := readTLSFile("cluster.etcd.cert.file", e.CertFile)
	key, keyErr := readTLSFile("cluster.etcd.key.file", e.KeyFile)
	if err := errors.Join(certErr, keyErr); err != nil {
		return nil, err
	}
	pair, err := certificate.NewKeyPair(cert, key)
	if err != nil {
		return nil, err
	}
	return &pair.TLS, pair.CheckValidity(time.Now())
}

func (s S3) options(prefix string) (s3.Options, error) {
	config, err := clientTLS("cluster.s3.ca.file", s.CAFile)
	if s.CredentialsFile != "" {
		if fileErr := s3.CheckCredentialsFile(s.CredentialsFile); fileErr != nil {
			err = errors.Join(err, fmt.Errorf("cluster.s3.credentials.file: %w", fileErr))
		}
	}
	return s3.Options{
		Endpoint: s.Endpoint, Bucket: s.Bucket, Region: s.Region, Prefix: prefix, TLS: config,
		CredentialsFile: s.CredentialsFile, Role: s.Auth == roleAuth, Wait: storeWait,
	}, err
}

// clientTLS trusts the CAs in caFile, or the system's if it is empty.
func clientTLS(setting, caFile string) (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if caFile == "" {
		return config, nil
	}
	in, err := readTLSFile(setting, caFile)
	if err != nil {
		return nil, err
	}
	bundle, err := certificate.NewCABundle(in)
	config.RootCAs = bundle.Pool
	return config, err
}

func readTLSFile(setting, path string) (certificate.Input, error) {
	data, err := watch.Read(path, 4<<20)
	if err != nil {
		return certificate.Input{}, fmt.Errorf("%s: %w", setting, err)
	}
	return certificate.Input{Setting: setting, File: path, Data: data}, nil
}
