package s3

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"hash"
	"hash/crc32"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/storage/object"
)

// algorithm is a way to have the store verify an upload.
type algorithm struct {
	header  string
	newHash func() hash.Hash
}

var (
	crc32cAlgorithm = &algorithm{"X-Amz-Checksum-Crc32c", func() hash.Hash { return crc32.New(crc32.MakeTable(crc32.Castagnoli)) }}
	md5Algorithm    = &algorithm{"Content-Md5", md5.New}
)

// mismatchCodes are the errors for content that fails its checksum.
var mismatchCodes = []string{"BadDigest", "InvalidDigest", "XAmzContentChecksumMismatch"}

// sum returns the value of the header. It fails if content is shorter than size.
func (a *algorithm) sum(content io.ReaderAt, size int64) (string, error) {
	if known, ok := content.(object.Checksummer); ok && a == crc32cAlgorithm {
		return base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, uint32(known.Checksum()))), nil
	}
	buf := writeBuffers.Get()
	defer writeBuffers.Put(buf)
	h := a.newHash()
	n, err := io.CopyBuffer(h, io.NewSectionReader(content, 0, size), buf[:])
	if err == nil && n < size {
		err = io.ErrUnexpectedEOF
	}
	return base64.StdEncoding.EncodeToString(h.Sum(nil)), err
}

const (
	// checksumProbe is in the directory of temporary objects, in case a store accepts it.
	checksumProbe         = "probe/checksum"
	checksumProbeInterval = 10 * time.Second
)

// checksumChoice holds the algorithm of a Bucket.
type checksumChoice struct {
	chosen atomic.Pointer[algorithm] // nil until a probe is conclusive

	mu     sync.Mutex // held during a probe
	probed time.Time
}

// algorithm returns the cheapest algorithm that the store verifies. Stores silently ignore
// headers that they do not know, so only a rejected upload shows that. Until then it is
// Content-MD5, which has always been part of S3.
func (b *Bucket) algorithm(ctx context.Context) *algorithm {
	c := &b.checksum
	if c.chosen.Load() == nil && c.mu.TryLock() {
		defer c.mu.Unlock()
		if c.chosen.Load() == nil && time.Since(c.probed) >= checksumProbeInterval {
			c.chosen.Store(b.chooseAlgorithm(ctx))
			c.probed = time.Now()
		}
	}
	if a := c.chosen.Load(); a != nil {
		return a
	}
	return md5Algorithm
}

// chooseAlgorithm returns nil if the store's responses allow no conclusion.
func (b *Bucket) chooseAlgorithm(ctx context.Context) *algorithm {
	verified, err := b.verifies(ctx, crc32cAlgorithm)
	if verified {
		return crc32cAlgorithm
	}
	if errors.Is(err, object.ErrUnavailable) {
		return nil
	}
	verified, err = b.verifies(ctx, md5Algorithm)
	switch {
	case err != nil:
		return nil
	case verified:
		b.log.Info("the object store does not verify CRC-32C; using Content-MD5, which takes more CPU")
	default:
		b.log.Warn("the object store verifies neither CRC-32C nor Content-MD5; it will store uploads that are damaged in transit")
	}
	return md5Algorithm
}

// verifies uploads an object with the checksum of other content.
func (b *Bucket) verifies(ctx context.Context, a *algorithm) (bool, error) {
	sum, _ := a.sum(strings.NewReader("0"), 1)
	r := b.putRequest(checksumProbe, strings.NewReader("1"), 1, a, sum)
	r.op = "" // the expected error is no failure of the store
	body, err := b.send(ctx, r)
	if e, ok := errors.AsType[*responseError](err); ok && e.isMismatch() {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	body.Close()
	if err := b.Delete(ctx, checksumProbe); err != nil {
		b.log.Debug("cannot delete the checksum probe", zap.Error(err))
	}
	return false, nil
}

func (e *responseError) isMismatch() bool {
	return e.status == http.StatusBadRequest && slices.Contains(mismatchCodes, e.Code)
}
