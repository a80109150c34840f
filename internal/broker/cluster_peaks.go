//go:build !nocluster

package broker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"kaasd/internal/ctxtime"
	"kaasd/internal/kafka"
	"kaasd/internal/quota"
	"kaasd/internal/quota/peaks"
	"kaasd/internal/storage/object"
)

// peaksPrefix is followed by a broker's ID. The peaks are in the bucket, because a new pod has a new data directory.
const peaksPrefix = "peaks/"

// peakObject is the quota.PeakStore of a broker in a cluster.
type peakObject struct {
	bucket object.Bucket
	name   string
}

var _ quota.PeakStore = peakObject{}

func (o peakObject) Load(ctx context.Context) ([]byte, error) {
	r, err := o.bucket.Get(ctx, o.name, 0, object.ToEnd)
	if errors.Is(err, object.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(io.LimitReader(r, peaks.MaxSize))
}

func (o peakObject) Save(ctx context.Context, data []byte) error {
	return object.Write(ctx, o.bucket, o.name, data)
}

// openPeaks restores this broker's peaks, and returns the service that deletes those of brokers that left long ago.
func (c *clusterBackend) openPeaks(ctx context.Context, clusterID string) service {
	b := c.b
	b.peakKeeper = b.quotas.RestorePeaks(ctx, peakObject{c.bucket, peaksName(b.cfg.NodeID)}, clusterID)
	stored := &storedPeaks{bucket: c.bucket, clusterID: clusterID, maxBytes: 2 * b.cfg.Budgets().Peaks}
	b.storedPeaks = stored.load
	return service{"stored peaks", stored.run}
}

func peaksName(id kafka.BrokerID) string { return fmt.Sprint(peaksPrefix, id) }

// storedPeaks reads the peaks of the brokers that cannot be asked. Their clients may come to this one.
type storedPeaks struct {
	bucket    object.Bucket
	clusterID string
	maxBytes  int64 // of the objects that one call reads

	mu     sync.Mutex
	cached map[object.Info]*peaks.Snapshot // of the last call
	usedAt time.Time
}

// load implements admin.PeakSource.Stored.
func (s *storedPeaks) load(ctx context.Context, except []kafka.BrokerID) (all []*peaks.Snapshot, err error) {
	s.mu.Lock()
	cached := s.cached
	s.mu.Unlock()
	loaded, left := map[object.Info]*peaks.Snapshot{}, s.maxBytes
	for info, listErr := range s.bucket.List(ctx, peaksPrefix) {
		if listErr != nil {
			return all, listErr
		}
		isExcepted := slices.ContainsFunc(except, func(id kafka.BrokerID) bool { return info.Name == peaksName(id) })
		if isExcepted || peaks.HasExpired(info.Modified, time.Now()) {
			continue
		}
		if left -= info.Size; left < 0 {
			err = errors.Join(err, fmt.Errorf("%s does not fit into memory", info.Name))
			continue
		}
		snapshot := cached[info]
		if snapshot == nil {
			data, readErr := peakObject{s.bucket, info.Name}.Load(ctx)
			if readErr == nil {
				snapshot, readErr = peaks.Decode(data, s.clusterID)
			}
			err = errors.Join(err, readErr)
		}
		if snapshot != nil {
			loaded[info] = snapshot
			all = append(all, snapshot)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cached, s.usedAt = loaded, time.Now()
	return all, err
}

// run frees the cache when nobody asks, and deletes the expired objects about once a day. A failure waits for the next day.
func (s *storedPeaks) run(ctx context.Context) error {
	for minute := 0; ctxtime.Sleep(ctx, time.Minute); minute++ {
		s.mu.Lock()
		if time.Since(s.usedAt) > time.Minute {
			s.cached = nil
		}
		s.mu.Unlock()
		if minute%(24*60) != 0 {
			continue
		}
		for info, err := range s.bucket.List(ctx, peaksPrefix) {
			if err == nil && peaks.HasExpired(info.Modified, time.Now()) {
				_ = s.bucket.Delete(ctx, info.Name)
			}
		}
	}
	return nil
}
