//go:build !nocluster

package broker

import (
	"context"
	"errors"
	"io"

	"kaasd/internal/quota"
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
	return io.ReadAll(io.LimitReader(r, maxPeaksSize))
}

func (o peakObject) Save(ctx context.Context, data []byte) error {
	return object.Write(ctx, o.bucket, o.name, data)
}
