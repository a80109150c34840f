package harness

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// MinIO is an object store with one bucket. It keeps its address and data across
// restarts.
type MinIO struct {
	*Process
	Address              string // host:port
	Bucket               string
	AccessKey, SecretKey string
	CredentialsFile      string // holds the keys in AWS format
	Client               *minio.Client
	dir                  string
}

// RunMinIO runs MinIO until the test ends.
func RunMinIO(t testing.TB) *MinIO {
	t.Helper()
	m, err := StartMinIO(t.TempDir())
	Must(t, err)
	t.Cleanup(func() { m.Kill() }) // m.Process changes with each restart
	return m
}

// StartMinIO starts MinIO in dir and creates its bucket.
func StartMinIO(dir string) (*MinIO, error) {
	m := &MinIO{
		Address: FreeAddress(), Bucket: "kaasd", AccessKey: "kaasd", SecretKey: rand.Text(),
		CredentialsFile: filepath.Join(dir, "s3-credentials"), dir: dir,
	}
	profile := fmt.Sprintf("[default]\naws_access_key_id = %s\naws_secret_access_key = %s\n", m.AccessKey, m.SecretKey)
	err := os.WriteFile(m.CredentialsFile, []byte(profile), 0o600)
	if err != nil {
		return nil, err
	}
	m.Client, err = minio.New(m.Address, &minio.Options{Creds: credentials.NewStaticV4(m.AccessKey, m.SecretKey, ""), Region: "us-east-1"})
	if err != nil {
		return nil, err
	}
	return m, m.Start()
}

// URL returns the endpoint.
func (m *MinIO) URL() string { return "http://" + m.Address }

// Start starts or restarts the server and waits until the bucket is available.
func (m *MinIO) Start() error {
	cmd := serverCommand(Cache("minio", "bin", "minio"), "server", "--quiet", "--address", m.Address,
		"--certs-dir", filepath.Join(m.dir, "minio-certs"), filepath.Join(m.dir, "minio"))
	cmd.Env = append(cmd.Env, "MINIO_ROOT_USER="+m.AccessKey, "MINIO_ROOT_PASSWORD="+m.SecretKey,
		"MINIO_UPDATE=off", "MINIO_BROWSER=off", "MINIO_CALLHOME_ENABLE=off")
	p, err := Start(cmd)
	if err != nil {
		return fmt.Errorf("%w (run scripts/install-stores.sh)", err)
	}
	if err := p.WaitUntil(func() bool { return isListening(m.Address) && m.ensureBucket() }); err != nil {
		p.Kill()
		return err
	}
	m.Process = p
	return nil
}

func (m *MinIO) ensureBucket() bool {
	ctx, cancel := context.WithTimeout(context.Background(), Timeout)
	defer cancel()
	exists, err := m.Client.BucketExists(ctx, m.Bucket)
	return err == nil && (exists || m.Client.MakeBucket(ctx, m.Bucket, minio.MakeBucketOptions{}) == nil)
}

// Objects returns the sorted names that start with prefix.
func (m *MinIO) Objects(t testing.TB, prefix string) (names []string) {
	t.Helper()
	for info := range m.Client.ListObjects(t.Context(), m.Bucket, minio.ListObjectsOptions{Prefix: prefix, Recursive: true}) {
		Must(t, info.Err)
		names = append(names, info.Key)
	}
	return names
}
