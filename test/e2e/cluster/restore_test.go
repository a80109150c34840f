//go:build e2e

package cluster

import (
	"crypto/rand"
	"errors"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"kaasd/test/harness"
)

const (
	etcdBehind   = "etcd is older than the bucket"
	bucketBehind = "the bucket is older than etcd"
)

// bumpRevision are the flags that etcd's guide recommends for a restore.
var bumpRevision = []string{"--bump-revision", "1000000000", "--mark-compacted"}

// wantStartError starts an additional broker, which must fail with the cause.
func (s *scenario) wantStartError(cause string, flags ...string) {
	s.t.Helper()
	defer s.RemoveLast()
	if err := s.AddNode(flags...).Start(); err == nil || !strings.Contains(err.Error(), cause) {
		s.t.Fatalf("start with %q: got %v, want %q", flags, err, cause)
	}
}

// awaitExit waits until all brokers have failed with the cause.
func (s *scenario) awaitExit(cause string) {
	s.t.Helper()
	for _, n := range s.Nodes {
		if err := n.Wait(); err == nil || !strings.Contains(n.Output(), cause) {
			s.t.Fatalf("broker %d: got %v, want an exit with %q", n.ID, err, cause)
		}
	}
}

// awaitHeartbeats waits until no broker can have missed a beat from after the call.
func (s *scenario) awaitHeartbeats() {
	s.t.Helper()
	for range 3 {
		before := s.objects("beat/")
		s.eventually(func() error {
			now := s.objects("beat/")
			if len(now) == 0 || slices.ContainsFunc(now, func(name string) bool { return slices.Contains(before, name) }) {
				return errors.New("the heartbeat has not advanced")
			}
			return nil
		})
	}
}

// isChecksumProbe reports whether name is the temporary object that every start uploads and deletes.
// A store that ignores a checksum accepts it, so an earlier broker can have left it behind.
func isChecksumProbe(name string) bool { return strings.HasSuffix(name, "/probe/checksum") }

// recoverFromOldSnapshot restores etcd under the running brokers, and follows their advice.
func recoverFromOldSnapshot(s *scenario) {
	before := s.awaitLeaders(s.Nodes)
	snapshot := s.Etcd.Snapshot(s.t)
	s.awaitHeartbeats()
	s.Etcd.Restore(s.t, snapshot, bumpRevision...)
	s.awaitExit(etcdBehind)
	objects := slices.DeleteFunc(s.objects(""), isChecksumProbe)
	s.wantStartError(etcdBehind)
	if got := slices.DeleteFunc(s.objects(""), isChecksumProbe); !slices.Equal(got, objects) {
		s.t.Errorf("got the objects %q, want %q", got, objects)
	}
	s.wipeEtcd()
	s.recoverUnderLoad(before)
}

// restoreOldSnapshot restores etcd under the running brokers, and then returns to its
// original data. The load's history shows any record that they accept or delete meanwhile.
func restoreOldSnapshot(s *scenario) {
	snapshot := s.Etcd.Snapshot(s.t)
	s.awaitHeartbeats()
	var flags []string
	if s.rand.IntN(2) == 0 {
		flags = bumpRevision
	}
	for _, m := range s.Etcd.Members {
		m.Kill()
		s.must(os.Rename(m.DataDir, m.DataDir+".original"))
	}
	s.Etcd.Restore(s.t, snapshot, flags...)
	s.awaitExit(etcdBehind)
	s.wantStartError(etcdBehind)

	for _, m := range s.Etcd.Members {
		m.Kill()
		s.must(os.RemoveAll(m.DataDir))
		s.must(os.Rename(m.DataDir+".original", m.DataDir))
	}
	for _, m := range s.Etcd.Members {
		s.must(m.Start())
	}
	s.must(s.Start())
}

func startOnCopyOfEtcd(s *scenario) {
	restored := harness.RunEtcd(s.t, 1)
	restored.Restore(s.t, s.Etcd.Snapshot(s.t), bumpRevision...)
	s.wantStartError(etcdBehind, "--cluster-etcd-endpoints="+restored.Endpoints()[0])
}

// startOnCopyOfBucket copies only what a starting broker reads, so that the copy is recent.
func startOnCopyOfBucket(s *scenario) {
	bucket := s.makeBucket()
	for _, name := range slices.Concat(s.objects("cluster"), s.objects("beat/")) {
		s.copyIfPresent(name, bucket)
	}
	s.wantStartError(bucketBehind, "--cluster-s3-bucket="+bucket)
}

// copyIfPresent copies an object unless a broker has just deleted it. It does not use
// CopyObject, for which SeaweedFS reports a missing source as an invalid argument.
func (s *scenario) copyIfPresent(name, toBucket string) {
	ctx, client := s.t.Context(), s.MinIO.Client
	body, info, _, err := minio.Core{Client: client}.GetObject(ctx, s.MinIO.Bucket, name, minio.GetObjectOptions{})
	if minio.ToErrorResponse(err).Code == minio.NoSuchKey {
		return
	}
	s.must(err)
	defer body.Close()
	_, err = client.PutObject(ctx, toBucket, name, body, info.Size, minio.PutObjectOptions{})
	s.must(err)
}

func (s *scenario) makeBucket() string {
	name := strings.ToLower(rand.Text())
	s.must(s.MinIO.Client.MakeBucket(s.t.Context(), name, minio.MakeBucketOptions{}))
	return name
}

func joinWithShortRetention(s *scenario) {
	added := s.AddNode("--log-retention-ms=1", "--producer-id-expiration-ms=1", "--transactional-id-expiration-ms=1",
		"--transaction-remove-expired-transaction-cleanup-interval-ms=100")
	s.must(added.Start())
	s.awaitHealthy()
	s.must(added.WaitForOutput("other brokers delete less"))
	time.Sleep(2 * time.Second) // a retention check after a checkpoint
	s.must(added.Stop())
	s.RemoveLast()
}
