package s3

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"
	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/storage/object"
)

type request struct {
	op      string // metric label; empty if the request is not counted
	method  string
	key     string // empty for the bucket itself
	query   url.Values
	header  http.Header
	content io.ReaderAt
	size    int64
}

// send makes one request. The caller closes the body of a successful response.
func (b *Bucket) send(ctx context.Context, r request) (body *download, err error) {
	req := b.sign(r)
	defer func(start time.Time) { b.metrics.observe(r.op, start, err) }(time.Now())
	ctx, cancel := context.WithCancelCause(ctx)
	stall := &stallTimer{timeout: b.stallTimeout, timer: time.AfterFunc(b.stallTimeout, func() {
		cancel(fmt.Errorf("%w: no progress for %v", object.ErrUnavailable, b.stallTimeout))
	})}
	defer stall.stop()
	if r.size > 0 {
		u := &upload{content: r.content, stall: stall}
		defer u.detach()
		req.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(io.NewSectionReader(u, 0, r.size)), nil }
		req.Body, _ = req.GetBody()
	}
	response, err := b.roundTrip(req.WithContext(ctx))
	if err != nil {
		defer cancel(nil)
		return nil, cmp.Or(context.Cause(ctx), transportError(err))
	}
	body = &download{ctx: ctx, response: response, stall: stall, cancel: cancel}
	if response.StatusCode/100 != 2 {
		defer body.Close()
		return nil, readError(response.StatusCode, body)
	}
	if r.op == opGet {
		body.bytes = b.metrics.bytes.WithLabelValues(opGet)
	}
	return body, nil
}

// sign returns the HTTP request without its body.
func (b *Bucket) sign(r request) *http.Request {
	u := b.base
	u.Path += r.key
	u.RawPath, u.RawQuery = s3utils.EncodePath(u.Path), s3utils.QueryEncode(r.query)
	header := http.Header{"User-Agent": {"kaasd"}, "X-Amz-Content-Sha256": {"UNSIGNED-PAYLOAD"}}
	maps.Copy(header, r.header)
	c := b.credentials.get()
	req := http.Request{Method: r.method, URL: &u, Header: header, ContentLength: r.size}
	return signer.SignV4(req, c.AccessKeyID, c.SecretAccessKey, c.SessionToken, b.region)
}

// stallTimer cancels a request that makes no progress.
type stallTimer struct {
	timer   *time.Timer
	timeout time.Duration
}

func (s *stallTimer) restart() { s.timer.Reset(s.timeout) }
func (s *stallTimer) stop()    { s.timer.Stop() }

// upload guards the content of a PUT. The transport may read a request body after it
// has returned an error, by which time the caller may have reused its buffer.
type upload struct {
	stall *stallTimer

	mu      sync.Mutex
	content io.ReaderAt // nil once detached
}

func (u *upload) ReadAt(p []byte, offset int64) (int, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.content == nil {
		return 0, http.ErrBodyReadAfterClose
	}
	defer u.stall.restart()
	return u.content.ReadAt(p, offset)
}

func (u *upload) detach() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.content = nil
}

// download is a response body. Only time spent in Read counts as a stall.
type download struct {
	ctx      context.Context
	response *http.Response
	stall    *stallTimer
	cancel   context.CancelCauseFunc
	bytes    prometheus.Counter // may be nil
}

func (d *download) Read(p []byte) (int, error) {
	d.stall.restart()
	defer d.stall.stop()
	n, err := d.response.Body.Read(p)
	if d.bytes != nil {
		d.bytes.Add(float64(n))
	}
	if err != nil && err != io.EOF {
		err = cmp.Or(context.Cause(d.ctx), transportError(err))
	}
	return n, err
}

func (d *download) Close() error {
	defer d.cancel(nil)
	return d.response.Body.Close()
}
