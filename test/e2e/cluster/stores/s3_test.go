//go:build e2e

package stores

import (
	"os"
	"path/filepath"
	"testing"

	"go.uber.org/zap"

	"kaasd/internal/object"
	"kaasd/internal/object/objecttest"
	"kaasd/internal/object/s3"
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
