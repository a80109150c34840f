package s3

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/storage/object"
)

// Bucket is an object.Bucket in an S3-compatible store.
type Bucket struct {
	base         url.URL
	prefix       string // ends with a slash
	region       string
	stallTimeout time.Duration
	transport    *http.Transport
	lastResponse atomic.Pointer[time.Time] // to any request
	usualWait    atomic.Int64              // nanoseconds until a response
	credentials  *credentialCache
	encryption   http.Header // of every PUT
	checksum     checksumChoice
	log          *zap.Logger
	metrics      *metrics
}

var (
	_ object.Bucket = (*Bucket)(nil)
	_ object.Pager  = (*Bucket)(nil)
)

// Put implements object.Bucket.
func (b *Bucket) Put(ctx context.Context, name string, content io.ReaderAt, size int64) error {
	algorithm := b.algorithm(ctx)
	sum, err := algorithm.sum(content, size)
	if err != nil {
		return fmt.Errorf("put %s: %w", name, err)
	}
	body, err := b.send(ctx, b.putRequest(name, content, size, algorithm, sum))
	if err != nil {
		return fmt.Errorf("put %s: %w", name, err)
	}
	b.metrics.bytes.WithLabelValues(opPut).Add(float64(size))
	return body.Close()
}

func (b *Bucket) putRequest(name string, content io.ReaderAt, size int64, a *algorithm, sum string) request {
	header := http.Header{a.header: {sum}}
	maps.Copy(header, b.encryption)
	return request{op: opPut, method: http.MethodPut, key: b.prefix + name, header: header, content: content, size: size}
}

// Get implements object.Bucket.
func (b *Bucket) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	r := request{op: opGet, method: http.MethodGet, key: b.prefix + name}
	switch {
	case offset < 0, length <= 0 && length != object.ToEnd:
		return nil, fmt.Errorf("get %s: invalid range of %d bytes at %d", name, length, offset)
	case length != object.ToEnd:
		r.header = http.Header{"Range": {fmt.Sprintf("bytes=%d-%d", offset, offset+length-1)}}
	case offset > 0:
		r.header = http.Header{"Range": {fmt.Sprintf("bytes=%d-", offset)}}
	}
	body, err := b.send(ctx, r)
	switch {
	case errors.Is(err, errBeyondEnd):
		return http.NoBody, nil
	case err != nil:
		return nil, fmt.Errorf("get %s: %w", name, err)
	}
	// A store may send status 200 for a range that covers the whole object.
	if whole := body.response; whole.StatusCode != http.StatusPartialContent && (offset > 0 || length > 0 && whole.ContentLength > length) {
		return nil, errors.Join(fmt.Errorf("get %s: the object store ignored the Range header", name), body.Close())
	}
	return body, nil
}

// Delete implements object.Bucket.
func (b *Bucket) Delete(ctx context.Context, name string) error {
	body, err := b.send(ctx, request{op: opDelete, method: http.MethodDelete, key: b.prefix + name})
	switch {
	case errors.Is(err, object.ErrNotFound):
		return nil
	case err != nil:
		return fmt.Errorf("delete %s: %w", name, err)
	}
	return body.Close()
}
