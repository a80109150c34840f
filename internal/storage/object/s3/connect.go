// Package s3 implements object.Bucket on an S3-compatible object store.
//
// It sends PutObject, GetObject, ListObjectsV2 and DeleteObject over HTTP/1.1, and uses
// minio-go for signatures and role credentials. A call makes one attempt. Payloads are not
// hashed for the signature. Instead, every PUT has a signed CRC-32C, or a Content-MD5 if
// the store does not verify that.
//
// To find out which checksum the store verifies, a broker starts with an upload to probe/checksum that must
// fail. MinIO verifies CRC-32C. SeaweedFS 4.18 verifies only Content-MD5, which costs more CPU.
//
// With cluster.s3.auth=role, credentials come from a web identity token, from the ECS or EKS agent, or else
// from the EC2 metadata service. The broker contacts these services in no other case.
package s3

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/ctxtime"
	"kaasd/internal/storage/object"
	"kaasd/internal/storage/object/s3/region"
)

// Options configures a Bucket. Changes require a restart.
type Options struct {
	Endpoint string      // http or https URL (cluster.s3.endpoint)
	Bucket   string      // cluster.s3.bucket
	Region   string      // cluster.s3.region; empty selects that of an AWS endpoint, or else us-east-1
	Prefix   string      // precedes every name, followed by a slash (cluster.prefix)
	TLS      *tls.Config // for https; nil selects the defaults

	Addressing string // PathStyle or VirtualHost; anything else decides by the endpoint (cluster.s3.addressing)
	Encryption string // value of x-amz-server-side-encryption; empty selects the bucket's default (cluster.s3.encryption)
	KMSKey     string // cluster.s3.kms.key.id

	CredentialsFile string // cluster.s3.credentials.file; its content is reloaded
	Role            bool   // use the platform's identity instead (cluster.s3.auth)

	Wait         time.Duration // how long Connect retries while the store is unavailable
	StallTimeout time.Duration // a request fails after this long without progress; 0 selects 15 s

	roleEndpoint string // replaces the platform's credential service in tests
}

// Values of Options.Addressing.
const (
	PathStyle   = "path"
	VirtualHost = "virtual"
)

// Connect returns a Bucket once it can be listed. It writes nothing.
func Connect(ctx context.Context, o Options, log *zap.Logger, reg prometheus.Registerer) (*Bucket, error) {
	endpoint, err := url.Parse(o.Endpoint)
	if err != nil {
		return nil, err
	}
	o.Region = cmp.Or(o.Region, region.Of(o.Endpoint))
	b := &Bucket{
		base:         bucketURL(*endpoint, o.Bucket, o.Addressing),
		prefix:       o.Prefix + "/",
		region:       o.Region,
		stallTimeout: cmp.Or(o.StallTimeout, 15*time.Second),
		transport:    newTransport(o.TLS),
		encryption:   encryptionHeader(o),
		log:          log,
		metrics:      newMetrics(reg),
	}
	if b.credentials, err = newCredentialCache(o, log, b.metrics.credentialsValid); err != nil {
		return nil, err
	}
	if err := b.waitUntilAvailable(ctx, o.Wait); err != nil {
		b.transport.CloseIdleConnections()
		return nil, fmt.Errorf("bucket %s at %s: %w", o.Bucket, o.Endpoint, err)
	}
	return b, nil
}

func encryptionHeader(o Options) http.Header {
	header := http.Header{}
	if o.Encryption != "" {
		header.Set("X-Amz-Server-Side-Encryption", o.Encryption)
	}
	if o.KMSKey != "" {
		header.Set("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id", o.KMSKey)
	}
	return header
}

// bucketURL by default puts the bucket in the host name for the providers that expect it
// there, and otherwise in the path. The path ends with a slash.
func bucketURL(u url.URL, bucket, addressing string) url.URL {
	// Proxies remove a default port from the Host header, which invalidates the signature.
	if port := u.Port(); u.Scheme == "https" && port == "443" || u.Scheme == "http" && port == "80" {
		u.Host = u.Host[:len(u.Host)-len(":"+port)]
	}
	expected := addressing != PathStyle && s3utils.IsVirtualHostSupported(u, bucket)
	if expected || addressing == VirtualHost {
		return url.URL{Scheme: u.Scheme, Host: bucket + "." + u.Host, Path: "/"}
	}
	return url.URL{Scheme: u.Scheme, Host: u.Host, Path: "/" + bucket + "/"}
}

func newTransport(config *tls.Config) *http.Transport {
	return &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		DialContext:         dial,
		TLSClientConfig:     config,
		TLSHandshakeTimeout: 10 * time.Second,
		MaxIdleConnsPerHost: 256,
		IdleConnTimeout:     15 * time.Second,
		DisableCompression:  true,
	}
}

func (b *Bucket) waitUntilAvailable(ctx context.Context, wait time.Duration) error {
	for deadline := time.Now().Add(wait); ; {
		_, err := b.listPage(ctx, "", "", 1)
		if !errors.Is(err, object.ErrUnavailable) || !time.Now().Before(deadline) {
			return err
		}
		if !ctxtime.Sleep(ctx, 200*time.Millisecond) {
			return errors.Join(ctx.Err(), err)
		}
	}
}
