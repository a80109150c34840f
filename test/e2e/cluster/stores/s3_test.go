//go:build e2e

package stores

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.uber.org/zap"

	"kaasd/internal/storage/object"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/internal/storage/object/s3"
	"kaasd/test/harness"
)

func s3Options(server *harness.MinIO, prefix string) s3.Options {
	return s3.Options{
		Endpoint: server.URL(), Bucket: server.Bucket, Region: "us-east-1", Prefix: prefix,
		CredentialsFile: server.CredentialsFile, StallTimeout: harness.Timeout,
	}
}

func connectS3(t testing.TB, server *harness.MinIO, prefix string) *s3.Bucket {
	t.Helper()
	b, err := s3.Connect(t.Context(), s3Options(server, prefix), zap.NewNop(), nil)
	harness.Must(t, err)
	return b
}

func tempFile(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	harness.Must(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func TestS3Contract(t *testing.T) { onEach(t, harness.S3Servers, testS3Contract) }

func testS3Contract(t *testing.T, name string) {
	server := harness.RunS3Server(t, name)
	for name, test := range objecttest.Contract {
		harness.Must(t, object.Write(t.Context(), connectS3(t, server, name+"2"), "a", nil)) // a similar prefix stays invisible
		t.Run(name, func(t *testing.T) { test(t, connectS3(t, server, name)) })
	}
	t.Run("FlippedBit", func(t *testing.T) {
		proxy := harness.NewStoreProxy(server.Address)
		defer proxy.Close()
		o := s3Options(server, "flipped")
		o.Endpoint = proxy.URL
		b, err := s3.Connect(t.Context(), o, zap.NewNop(), nil)
		harness.Must(t, err)
		proxy.Intercept(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
			if !strings.HasSuffix(r.URL.Path, "/damaged") {
				store.ServeHTTP(w, r)
				return
			}
			t.Logf("CRC-32C %q, MD5 %q", r.Header.Get("X-Amz-Checksum-Crc32c"), r.Header.Get("Content-Md5"))
			harness.ServeDamaged(w, r, store)
		})
		for _, size := range []int{1, 100 << 10, 20 << 20} {
			if err := object.Write(t.Context(), b, "damaged", make([]byte, size)); !errors.Is(err, object.ErrUnavailable) {
				t.Errorf("%d bytes: got %v, want a temporary error", size, err)
			}
		}
		if got := server.Objects(t, "flipped/"); len(got) > 0 {
			t.Errorf("got the objects %q, want none", got)
		}
	})
	t.Run("StartupErrors", func(t *testing.T) {
		const profile = "[default]\naws_secret_access_key = wrong\naws_access_key_id = "
		for want, change := range map[string]func(*s3.Options){
			"cluster.s3.bucket":     func(o *s3.Options) { o.Bucket = "missing" },
			"cluster.s3.endpoint":   func(o *s3.Options) { o.Endpoint = "https://" + server.Address },
			"aws_access_key_id":     func(o *s3.Options) { o.CredentialsFile = tempFile(t, profile+"unknown") },
			"aws_secret_access_key": func(o *s3.Options) { o.CredentialsFile = tempFile(t, profile+server.AccessKey) },
		} {
			o := s3Options(server, "p")
			change(&o)
			_, err := s3.Connect(t.Context(), o, zap.NewNop(), nil)
			checkError(t, err, want)
		}
	})
}
