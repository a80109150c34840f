package registry

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"kaasd/internal/storage/object"
)

const probePrefix = "probe/"

var probeContent = encode("probe")

// IsProbe reports whether an object is temporary, so that the bucket still counts as unused.
func IsProbe(name string) bool { return strings.HasPrefix(name, probePrefix) }

// ProbeBucket checks that PUT, ranged GET, LIST and DELETE work.
func ProbeBucket(ctx context.Context, bucket object.Bucket) (err error) {
	name := probePrefix + NewToken()
	if err := object.Write(ctx, bucket, name, probeContent); err != nil {
		return fmt.Errorf("test PUT on the bucket: %w", err)
	}
	defer func() {
		if deleteErr := bucket.Delete(ctx, name); deleteErr != nil && err == nil {
			err = fmt.Errorf("test DELETE on the bucket: %w", deleteErr)
		}
	}()
	if err := probeGet(ctx, bucket, name); err != nil {
		return fmt.Errorf("test GET on the bucket: %w", err)
	}
	if err := probeList(ctx, bucket, name); err != nil {
		return fmt.Errorf("test LIST on the bucket: %w", err)
	}
	return nil
}

func probeGet(ctx context.Context, bucket object.Bucket, name string) error {
	const offset, length = 2, 7
	body, err := bucket.Get(ctx, name, offset, length)
	if err != nil {
		return err
	}
	defer body.Close()
	got, err := io.ReadAll(body)
	if err == nil && !bytes.Equal(got, probeContent[offset:offset+length]) {
		return errors.New("a ranged read returned the wrong bytes")
	}
	return err
}

func probeList(ctx context.Context, bucket object.Bucket, name string) error {
	for info, err := range bucket.List(ctx, name) {
		if err != nil || info.Name == name {
			return err
		}
	}
	return errors.New("a new object is not listed (the store must have read-after-write consistency)")
}

// DeleteStaleProbes removes the objects that interrupted probes have left behind. Call
// it only after Open has succeeded, because they include the marker of a new cluster.
func DeleteStaleProbes(ctx context.Context, bucket object.Bucket) error {
	for info, err := range bucket.List(ctx, probePrefix) {
		if err == nil && time.Since(info.Modified) > time.Hour {
			err = bucket.Delete(ctx, info.Name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
