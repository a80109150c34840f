//go:build e2e

package cluster

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"kaasd/test/bench/cluster/model"
	"kaasd/test/harness"
)

// modeledStores is three real members of etcd, and MinIO with the delays of package model.
type modeledStores struct {
	etcd     *harness.Etcd
	minio    *harness.MinIO
	clusters uint64
}

func runModeledStores(b *testing.B) *modeledStores {
	return &modeledStores{etcd: harness.RunEtcd(b, 3), minio: harness.RunMinIO(b)}
}

// newCluster returns a cluster without brokers under a new prefix. Closing it after each
// measurement keeps its checkpoints out of the next one.
func (s *modeledStores) newCluster(b *testing.B, flags ...string) *harness.Cluster {
	s.clusters++
	// Cluster.Proxied would also put a proxy before etcd, whose latency is being measured.
	proxy := harness.NewStoreProxy(s.minio.Address)
	b.Cleanup(proxy.Close)
	proxy.Intercept(withDelays(model.NewDelays(1, s.clusters)))
	c := harness.NewCluster(b, s.etcd, s.minio, append(flags, "--cluster-s3-endpoint="+proxy.URL)...)
	c.Prefix = fmt.Sprint("cluster-", s.clusters)
	return c
}

// withDelays holds each response back until the modeled time has passed. MinIO's own time
// counts toward it.
func withDelays(delays *model.Delays) harness.Interceptor {
	return func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		start := time.Now()
		response := httptest.NewRecorder()
		store.ServeHTTP(response, r)
		var delay time.Duration
		if r.Method == http.MethodPut {
			delay = delays.Put(r.ContentLength)
		} else {
			delay = delays.Get(int64(response.Body.Len()))
		}
		time.Sleep(delay - time.Since(start))
		for name, values := range response.Header() {
			w.Header()[name] = values
		}
		w.WriteHeader(response.Code)
		_, _ = response.Body.WriteTo(w) // the broker cancels the loser of two racing uploads
	}
}
