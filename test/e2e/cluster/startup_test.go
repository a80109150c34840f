//go:build e2e

package cluster

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/minio/minio-go/v7"
	clientv3 "go.etcd.io/etcd/client/v3"

	"kaasd/test/harness"
)

// badStart is a set of flags that must stop a broker's startup.
type badStart struct {
	name  string
	flags string
	want  string // a pattern for the output
}

// wantRejected starts the brokers concurrently, because some retry before they fail.
func (s *scenario) wantRejected(starts []badStart) {
	var attempts sync.WaitGroup
	for _, start := range starts {
		n := s.AddNode(strings.Fields(start.flags)...)
		attempts.Go(func() {
			got := fmt.Sprint(n.Start())
			if !regexp.MustCompile(`(?s)exit status [123].*`+start.want).MatchString(got) || strings.Contains(got, s.MinIO.SecretKey) {
				s.t.Errorf("%s: got %s\nwant an exit with %q and without the secret key", start.name, got, start.want)
			}
		})
	}
	attempts.Wait()
}

// storeContents describes everything in the buckets and the etcd clusters.
func (s *scenario) storeContents(etcds ...*harness.Etcd) (contents []string) {
	ctx, cancel := context.WithTimeout(s.t.Context(), harness.Timeout)
	defer cancel()
	buckets, err := s.MinIO.Client.ListBuckets(ctx)
	s.must(err)
	for _, bucket := range buckets {
		contents = append(contents, bucket.Name)
		for o := range s.MinIO.Client.ListObjects(ctx, bucket.Name, minio.ListObjectsOptions{Recursive: true}) {
			s.must(o.Err)
			if !isChecksumProbe(o.Key) {
				contents = append(contents, fmt.Sprintln(o.Key, o.LastModified))
			}
		}
	}
	for _, etcd := range etcds {
		resp, err := etcd.Members[0].Client.Get(ctx, "", clientv3.WithPrefix(), clientv3.WithCountOnly())
		s.must(err)
		contents = append(contents, fmt.Sprintf("%d keys at revision %d", resp.Count, resp.Header.Revision))
	}
	return contents
}

func (s *scenario) credentialsFlag(accessKey, secretKey string) string {
	path := filepath.Join(s.t.TempDir(), "credentials")
	s.must(os.WriteFile(path, fmt.Appendf(nil, "[default]\naws_access_key_id=%s\naws_secret_access_key=%s\n", accessKey, secretKey), 0o600))
	return "--cluster-s3-credentials-file=" + path
}

func TestWrongSettingsStopStartupAndWriteNothing(t *testing.T) {
	t.Parallel()
	s := &scenario{t: t, Cluster: harness.RunCluster(t, 1)}
	s.must(s.Nodes[0].Stop())
	emptyEtcd, unused := harness.RunEtcd(t, 1), harness.FreeAddress()
	s.must(s.MinIO.Client.MakeBucket(t.Context(), "empty", minio.MakeBucketOptions{}))
	single := harness.RunSingleNode(t)
	s.must(single.Stop())
	singleCopy := filepath.Join(t.TempDir(), "copy")
	harness.Run(t, exec.Command("cp", "-R", single.DataDir, singleCopy))
	before := s.storeContents(s.Etcd, emptyEtcd)

	const fresh = " --cluster-prefix=fresh" // a broker that got further would create this cluster
	s.wantRejected([]badStart{
		{"etcd unreachable", "--cluster-etcd-endpoints=http://" + unused + fresh, "etcd.*connection refused"},
		{"etcd is another service", "--cluster-etcd-endpoints=" + s.MinIO.URL() + fresh, "etcd.*check the port"},
		{"store unreachable", "--cluster-s3-endpoint=http://" + unused + fresh, "bucket.*connection refused"},
		{"store is another service", "--cluster-s3-endpoint=" + emptyEtcd.Endpoints()[0] + fresh, "cluster.s3.endpoint"},
		{"wrong access key", s.credentialsFlag("unknown", s.MinIO.SecretKey) + fresh, "aws_access_key_id"},
		{"wrong secret key", s.credentialsFlag(s.MinIO.AccessKey, s.MinIO.SecretKey+"x") + fresh, "aws_secret_access_key"},
		{"no such bucket", "--cluster-s3-bucket=missing" + fresh, "NoSuchBucket"},
		{"a single node's directory", "--data-dir=" + single.DataDir + fresh, "cluster import"},
		{"wrong bucket", "--cluster-s3-bucket=empty", "the bucket holds none"},
		{"wrong etcd", "--cluster-etcd-endpoints=" + emptyEtcd.Endpoints()[0], "etcd holds none"},
		{"wrong cluster ID", "--cluster-id=a2Fhc2QtdGVzdC1rYWZrYQ", "cluster.id is a2Fhc2QtdGVzdC1rYWZrYQ"},
	})
	if diff := cmp.Diff(before, s.storeContents(s.Etcd, emptyEtcd)); diff != "" {
		t.Errorf("stores (-before +after):\n%s", diff)
	}
	harness.Run(t, exec.Command("diff", "-r", singleCopy, single.DataDir))
}

func TestConflictWithLiveBrokerStopsStartup(t *testing.T) {
	t.Parallel()
	s := &scenario{t: t, Cluster: harness.RunCluster(t, 1, "--quota-model=kafka", "--cluster-lease=5m")}
	s.Flags = append(s.Flags, "--cluster-lease="+shortLease.String()) // the others wait for three of their own leases
	s.wantRejected([]badStart{
		{"same node ID", "--node-id=1", "node.id 1 is in use"},
	})
}
