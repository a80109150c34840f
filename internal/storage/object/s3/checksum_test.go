package s3

import (
	"bytes"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/storage/object"
)

// verifying returns a store that verifies some checksums and ignores the others.
func verifying(algorithms ...*algorithm) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		for _, a := range algorithms {
			want, _ := a.sum(bytes.NewReader(body), int64(len(body)))
			if got := r.Header.Get(a.header); got != "" && got != want {
				respond(400, "<Error><Code>BadDigest</Code></Error>")(w, r)
			}
		}
	}
}

func TestPutUsesAChecksumThatTheStoreVerifies(t *testing.T) {
	for name, tt := range map[string]struct {
		store    http.HandlerFunc
		want     *algorithm
		warnings int
	}{
		"verifies both":   {verifying(crc32cAlgorithm, md5Algorithm), crc32cAlgorithm, 0},
		"ignores CRC-32C": {verifying(md5Algorithm), md5Algorithm, 0},
		"rejects CRC-32C": {inOrder(respond(501, "<Error><Code>NotImplemented</Code></Error>"), verifying(md5Algorithm)), md5Algorithm, 0},
		"ignores both":    {verifying(), md5Algorithm, 1},
	} {
		var probes, checked atomic.Int32
		b := newTestBucket(t, func(w http.ResponseWriter, r *http.Request) {
			if strings.HasSuffix(r.URL.Path, checksumProbe) {
				probes.Add(1)
			} else if r.Header.Get(tt.want.header) != "" {
				checked.Add(1)
			}
			tt.store(w, r)
		})
		core, warnings := observer.New(zap.WarnLevel)
		b.log = zap.New(core)
		for range 5 {
			b.checksum.probed = time.Time{}
			if err := object.Write(t.Context(), b, "a", []byte("data")); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		if checked.Load() != 5 || probes.Load() > 4 || warnings.Len() != tt.warnings {
			t.Errorf("%s: got %d uploads with %s, %d probe requests and %d warnings, want 5, at most 4 and %d",
				name, checked.Load(), tt.want.header, probes.Load(), warnings.Len(), tt.warnings)
		}
	}
}

func TestInconclusiveProbeIsRepeated(t *testing.T) {
	b := newTestBucket(t, inOrder(respond(503, ""), verifying(crc32cAlgorithm, md5Algorithm)))
	for _, want := range []*algorithm{md5Algorithm, crc32cAlgorithm} {
		if got := b.algorithm(t.Context()); got != want {
			t.Errorf("got %s, want %s", got.header, want.header)
		}
		b.checksum.probed = time.Time{}
	}
}
