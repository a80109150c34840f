//go:build e2e && linux

package drills

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.etcd.io/etcd/api/v3/etcdserverpb"

	"kaasd/test/harness"
)

func withWriter(d *drill) { d.keepWriting("checkout", 100) }

var clusterIncidents = []incident{
	{
		name: "etcd is down", place: cluster, prepare: withWriter,
		cause: func(d *drill) func() {
			member := d.cluster.Etcd.Members[0]
			member.Kill()
			return func() { harness.Must(d.t, member.Start()) }
		},
		symptoms: isZero("kaasd_cluster_serving").and(isZero("kaasd_cluster_etcd_member_up")),
		fires:    []string{"KaasdClusterNoLease"},
		later:    []string{"KaasdClusterEtcdMemberDown"},
		may:      storeAlerts,
	},
	{
		name: "a broker starts without etcd", place: cluster,
		cause: func(d *drill) func() {
			link := d.cluster.Node(1).EtcdLink
			harness.Must(d.t, d.Stop())
			link.Cut()
			return d.startSlowly(link.Restore)
		},
		symptoms: isZero("kaasd_ready"),
		fires:    []string{"KaasdNotReady"},
		may:      storeAlerts,
	},
	{
		name: "etcd is full", place: cluster, prepare: withWriter,
		cause: func(d *drill) func() {
			d.setSpaceAlarm(etcdserverpb.AlarmRequest_ACTIVATE)
			return func() { d.setSpaceAlarm(etcdserverpb.AlarmRequest_DEACTIVATE) }
		},
		symptoms: above(0, "kaasd_cluster_commits_stalled").and(
			rises(0, `kaasd_cluster_etcd_requests_total operation="write" result="error"`)),
		fires: []string{"KaasdClusterCommitsStalled"},
		later: []string{"KaasdClusterEtcdWritesFailing"},
		may:   storeAlerts,
	},
	{
		name: "the bucket takes no records", place: cluster, prepare: withWriter,
		cause: func(d *drill) func() {
			d.refuse(func(r *http.Request) bool { return r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/wal/") })
			return func() { d.refuse(func(*http.Request) bool { return false }) }
		},
		symptoms: above(10, "kaasd_cluster_wal_upload_stalled_seconds").and(
			above(0, "kaasd_cluster_commits_stalled"), rises(0, `kaasd_request_errors_total error="NOT_ENOUGH_REPLICAS"`)),
		fires:  []string{"KaasdClusterUploadsStalled", "KaasdClusterCommitsStalled"},
		may:    storeAlerts,
		panels: map[string]string{"Rejected writes": "> 0"},
	},
	{
		name: "the bucket is down", place: cluster, prepare: withWriter,
		cause: func(d *drill) func() {
			d.cluster.MinIO.Kill()
			return func() { harness.Must(d.t, d.cluster.MinIO.Start()) }
		},
		symptoms: above(0, "kaasd_cluster_commits_stalled").and(rises(0, `kaasd_cluster_store_requests_total result="error"`)),
		fires:    []string{"KaasdClusterCommitsStalled"},
		later:    []string{"KaasdClusterStoreErrors"},
		may:      storeAlerts,
	},
	{
		name: "a WAL object is missing", place: cluster,
		configure: func(d *drill) { d.addFlags("--cluster-checkpoint-interval=1h") },
		cause: func(d *drill) func() {
			d.writeText("the last record")
			d.kill()
			restore := d.removeObject("wal/", "the last record")
			d.start()
			return restore
		},
		symptoms: above(0, "kaasd_cluster_damaged_logs").and(above(0, "kaasd_cluster_leaderless_logs")),
		fires:    []string{"KaasdClusterObjectDamaged", "KaasdClusterLeaderlessLogs"},
		panels:   map[string]string{"Offline partitions": "> 0"},
	},
	{
		name: "a segment is missing at the first read after a start", place: cluster,
		cause: func(d *drill) func() {
			d.writeText("an old record")
			for _, b := range d.brokers {
				harness.Must(d.t, b.Stop()) // writes the segments, and empties the caches
			}
			restore := d.removeObject("log/", "an old record")
			d.start()
			reader := d.connect("reader", kgo.ConsumeTopics("orders"))
			stop := d.repeat(func(ctx context.Context) { reader.PollFetches(ctx) })
			d.await(1, "kaasd_cluster_damaged_objects_total")
			stop()
			reader.Close()
			restore()
			return nil
		},
		symptoms: reaches(1, "kaasd_cluster_damaged_objects_total"),
		fires:    []string{"KaasdClusterObjectDamaged"},
	},
}

// storeAlerts can follow from any outage of etcd or the bucket.
var storeAlerts = []string{
	"KaasdClusterNoLease", "KaasdClusterLeaderlessLogs", "KaasdClusterCommitsStalled", "KaasdClusterUploadsStalled",
	"KaasdClusterStoreErrors", "KaasdClusterEtcdWritesFailing", "KaasdClusterEtcdMemberDown", "KaasdClusterSlowCommits",
	"KaasdClusterMetadataErrors", "KaasdClusterCleanupFailing", "KaasdClusterPeersUnreachable",
}

func (d *drill) setSpaceAlarm(action etcdserverpb.AlarmRequest_AlarmAction) {
	client := d.cluster.Etcd.Members[0].Client
	status, err := client.Status(d.t.Context(), client.Endpoints()[0])
	harness.Must(d.t, err)
	alarm := &etcdserverpb.AlarmRequest{Action: action, MemberID: status.Header.MemberId, Alarm: etcdserverpb.AlarmType_NOSPACE}
	_, err = etcdserverpb.NewMaintenanceClient(client.ActiveConnection()).Alarm(d.t.Context(), alarm)
	harness.Must(d.t, err)
}

// refuse makes the bucket fail the requests that match.
func (d *drill) refuse(match func(*http.Request) bool) {
	for _, n := range d.cluster.Nodes {
		n.Store.Intercept(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
			if match(r) {
				w.WriteHeader(http.StatusServiceUnavailable)
				return
			}
			store.ServeHTTP(w, r)
		})
	}
}

func (d *drill) writeText(text string) {
	client := d.connect("writer")
	defer client.Close()
	harness.Must(d.t, client.ProduceSync(d.t.Context(), kgo.StringRecord(text)).FirstErr())
}

// removeObject removes the object under a prefix that contains text.
func (d *drill) removeObject(prefix, text string) (restore func()) {
	ctx, store := d.t.Context(), d.cluster.MinIO
	for _, name := range store.Objects(d.t, d.cluster.Prefix+"/"+prefix) {
		object, err := store.Client.GetObject(ctx, store.Bucket, name, minio.GetObjectOptions{})
		harness.Must(d.t, err)
		data, err := io.ReadAll(object)
		harness.Must(d.t, errors.Join(err, object.Close()))
		if !bytes.Contains(data, []byte(text)) {
			continue
		}
		harness.Must(d.t, store.Client.RemoveObject(ctx, store.Bucket, name, minio.RemoveObjectOptions{}))
		return func() {
			_, err := store.Client.PutObject(ctx, store.Bucket, name, bytes.NewReader(data), int64(len(data)), minio.PutObjectOptions{})
			harness.Must(d.t, err)
		}
	}
	d.t.Fatalf("no object under %s contains %q", prefix, text)
	return nil
}
