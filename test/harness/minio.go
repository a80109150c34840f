package harness

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// S3Servers are the object stores that scripts/install-stores.sh provides.
var S3Servers = []string{"minio", "seaweedfs"}

// MinIO is an object store with one bucket: MinIO, or the one of S3Servers that $TEST_S3
// names. It keeps its address and data across restarts.
type MinIO struct {
	*Process
	Address              string // host:port
	Host                 *Host  // nil unless it is in a Network
	Bucket               string
	AccessKey, SecretKey string
	CredentialsFile      string // holds the keys in AWS format
	Client               *minio.Client
	sockets              []string // that a killed server leaves behind
	command              func() *exec.Cmd
}

// RunMinIO runs MinIO until the test ends.
func RunMinIO(t testing.TB) *MinIO {
	t.Helper()
	return RunS3Server(t, "")
}

// RunS3Server is RunMinIO for one of S3Servers.
func RunS3Server(t testing.TB, server string) *MinIO {
	t.Helper()
	return runS3Server(t, server, nil)
}

func runS3Server(t testing.TB, server string, host *Host) *MinIO {
	t.Helper()
	m, err := startS3Server(t.TempDir(), server, host)
	Must(t, err)
	t.Cleanup(func() {
		m.Kill() // m.Process changes with each restart
		for _, path := range m.sockets {
			os.Remove(path)
		}
	})
	return m
}

// StartMinIO starts MinIO in dir and creates its bucket.
func StartMinIO(dir string) (*MinIO, error) { return startS3Server(dir, "", nil) }

func startS3Server(dir, server string, host *Host) (*MinIO, error) {
	m := &MinIO{
		Address: host.freeAddress(), Host: host, Bucket: "kaasd", AccessKey: "kaasd", SecretKey: rand.Text(),
		CredentialsFile: filepath.Join(dir, "s3-credentials"),
	}
	switch server = cmp.Or(server, os.Getenv("TEST_S3"), "minio"); server {
	case "minio":
		m.command = m.minioCommand(dir)
	case "seaweedfs":
		m.command = m.seaweedCommand(dir)
	default:
		return nil, fmt.Errorf("%q is not one of %v", server, S3Servers)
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

func (m *MinIO) minioCommand(dir string) func() *exec.Cmd {
	return func() *exec.Cmd {
		cmd := serverCommand(m.Host.launcher(), Cache("minio", "bin", "minio"), "server", "--quiet", "--address", m.Address,
			"--certs-dir", filepath.Join(dir, "minio-certs"), filepath.Join(dir, "minio"))
		cmd.Env = append(cmd.Env, "MINIO_ROOT_USER="+m.AccessKey, "MINIO_ROOT_PASSWORD="+m.SecretKey,
			"MINIO_UPDATE=off", "MINIO_BROWSER=off", "MINIO_CALLHOME_ENABLE=off")
		return cmd
	}
}

func (m *MinIO) seaweedCommand(dir string) func() *exec.Cmd {
	port := func(address string) string {
		_, port, _ := net.SplitHostPort(address)
		return port
	}
	args := []string{
		"server", "-dir=" + dir, "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-master.peers=none",
		"-master.volumeSizeLimitMB=1024", "-volume.max=100", "-volume.minFreeSpace=100MiB", "-filer.localSocket=filer.sock",
		"-s3", "-s3.port=" + port(m.Address), "-s3.port.iceberg=0", "-s3.localSocket=s3.sock",
	}
	for _, name := range []string{"master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc", "s3.port.grpc"} {
		number := port(FreeAddress())
		args = append(args, "-"+name+"="+number)
		if server, ok := strings.CutSuffix(name, ".port.grpc"); ok {
			m.sockets = append(m.sockets, "/tmp/seaweedfs-"+server+"-grpc-"+number+".sock")
		}
	}
	return func() *exec.Cmd {
		cmd := serverCommand(nil, Cache("seaweedfs", "bin", "weed"), args...)
		cmd.Dir = dir
		cmd.Env = append(cmd.Env, "AWS_ACCESS_KEY_ID="+m.AccessKey, "AWS_SECRET_ACCESS_KEY="+m.SecretKey, "TMPDIR="+dir,
			"WEED_MASTER_VOLUME_GROWTH_COPY_1=1")
		return cmd
	}
}

// URL returns the endpoint.
func (m *MinIO) URL() string { return "http://" + m.Address }

// Start starts or restarts the server and waits until the bucket is available.
func (m *MinIO) Start() error {
	p, err := Start(m.command())
	if err != nil {
		return fmt.Errorf("%w (run scripts/install-stores.sh)", err)
	}
	if err := p.WaitUntil(func() bool { return IsListening(m.Address) && m.ensureBucket() }); err != nil {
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
