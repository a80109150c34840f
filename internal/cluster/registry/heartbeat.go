package registry

import (
	"context"
	"errors"
	"fmt"
	"time"

	"kaasd/internal/object"
)

// HeartbeatInterval is how often the controller calls WriteHeartbeat.
const HeartbeatInterval = 5 * time.Second

const heartbeatName = "heartbeat"

// WriteHeartbeat shows that the cluster is running to a reader that has only the bucket.
func WriteHeartbeat(ctx context.Context, bucket object.Bucket) error {
	return object.Write(ctx, bucket, heartbeatName, encode(NewToken()))
}

// ReadHeartbeat returns an opaque value that changes with each WriteHeartbeat. It is
// empty before the first.
func ReadHeartbeat(ctx context.Context, bucket object.Bucket) (string, error) {
	data, err := object.Read(ctx, bucket, heartbeatName)
	if err != nil && !errors.Is(err, object.ErrNotFound) {
		return "", fmt.Errorf("read the heartbeat from the bucket: %w", err)
	}
	return string(data), nil
}
