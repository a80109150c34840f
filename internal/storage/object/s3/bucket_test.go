package s3

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/storage/object"
	"kaasd/internal/storage/object/s3/region"
)

// These tests cover the responses that are hard to get from MinIO. The tests on a real
// server are in test/e2e/cluster/stores.

const emptyListing = "<ListBucketResult/>"

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func serve(t *testing.T, handler http.HandlerFunc) Options {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	o := Options{Endpoint: server.URL, Bucket: "bucket", Region: "r", Prefix: "p", CredentialsFile: filepath.Join(t.TempDir(), "keys")}
	writeFile(t, o.CredentialsFile, validProfile)
	return o
}

func connect(t *testing.T, o Options) *Bucket {
	t.Helper()
	b, err := Connect(t.Context(), o, zap.NewNop(), nil)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// newTestBucket returns a Bucket whose requests after the first go to handler.
func newTestBucket(t *testing.T, handler http.HandlerFunc) *Bucket {
	t.Helper()
	return connect(t, serve(t, inOrder(respond(200, emptyListing), handler)))
}

func inOrder(first, rest http.HandlerFunc) http.HandlerFunc {
	var called atomic.Bool
	return func(w http.ResponseWriter, r *http.Request) {
		if called.Swap(true) {
			rest(w, r)
		} else {
			first(w, r)
		}
	}
}

func respond(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	}
}

// checkError also checks that err has no secret. All secrets in these tests contain "hunter".
func checkError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter") {
		t.Errorf("got %v, want an error with %q and no secret", err, want)
	}
}

func TestEndpoints(t *testing.T) {
	for _, tt := range []struct{ endpoint, bucket, addressing, want, region string }{
		{"http://localhost:9000/", "logs", "", "http://localhost:9000/logs/", "us-east-1"},
		{"http://[::1]:80", "logs", "", "http://[::1]/logs/", "us-east-1"},
		{"https://s3.eu-west-1.amazonaws.com:443", "logs", "", "https://logs.s3.eu-west-1.amazonaws.com/", "eu-west-1"},
		{"https://s3.eu-west-1.amazonaws.com", "my.logs", "", "https://s3.eu-west-1.amazonaws.com/my.logs/", "eu-west-1"},
		{"https://s3.dualstack.ap-south-1.amazonaws.com", "logs", PathStyle, "https://s3.dualstack.ap-south-1.amazonaws.com/logs/", "ap-south-1"},
		{"https://s3.amazonaws.com", "logs", "", "https://logs.s3.amazonaws.com/", "us-east-1"},
		{"https://s3.example:9000", "logs", VirtualHost, "https://logs.s3.example:9000/", "us-east-1"},
	} {
		endpoint, _ := url.Parse(tt.endpoint)
		got, gotRegion := bucketURL(*endpoint, tt.bucket, tt.addressing), region.Of(tt.endpoint)
		if got.String() != tt.want || gotRegion != tt.region {
			t.Errorf("got %s in %s, want %s in %s", &got, gotRegion, tt.want, tt.region)
		}
	}
}

func TestErrorsAreClassified(t *testing.T) {
	code := func(c string) string { return "<Error><Code>" + c + "</Code></Error>" }
	for name, tt := range map[string]struct {
		handler http.HandlerFunc
		want    error
	}{
		"throttled":       {respond(503, code("SlowDown")), object.ErrUnavailable},
		"rate limited":    {respond(429, ""), object.ErrUnavailable},
		"internal":        {respond(500, ""), object.ErrUnavailable},
		"idle upload":     {respond(400, code("RequestTimeout")), object.ErrUnavailable},
		"damaged upload":  {respond(400, code("BadDigest")), object.ErrUnavailable},
		"reset":           {func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, object.ErrUnavailable},
		"truncated":       {func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Content-Length", "9") }, object.ErrUnavailable},
		"quota":           {respond(400, code("XMinioAdminBucketQuotaExceeded")), object.ErrFull},
		"disk":            {respond(507, code("XMinioStorageFull")), object.ErrFull},
		"denied":          {respond(403, code("AccessDenied")), nil},
		"not implemented": {respond(501, ""), nil},
	} {
		_, err := object.Read(t.Context(), newTestBucket(t, tt.handler), "a")
		for _, class := range []error{object.ErrUnavailable, object.ErrFull} {
			if err == nil || errors.Is(err, class) != (class == tt.want) {
				t.Errorf("%s: got %v, want an error of the class %v", name, err, tt.want)
			}
		}
	}
}

func TestEncryptionHeadersAreSignedOnPutOnly(t *testing.T) {
	const header = "X-Amz-Server-Side-Encryption"
	o := serve(t, func(w http.ResponseWriter, r *http.Request) {
		signed := strings.Contains(r.Header.Get("Authorization"), "x-amz-server-side-encryption-aws-kms-key-id")
		encrypted := signed && r.Header.Get(header) == "aws:kms" && r.Header.Get(header+"-Aws-Kms-Key-Id") == "alias/k"
		if encrypted != (r.Method == http.MethodPut) {
			respond(403, "<Error><Code>AccessDenied</Code></Error>")(w, r)
			return
		}
		fmt.Fprint(w, emptyListing)
	})
	checkError(t, object.Write(t.Context(), connect(t, o), "a", nil), "cluster.s3.encryption")
	o.Encryption, o.KMSKey = "aws:kms", "alias/k"
	if err := object.Write(t.Context(), connect(t, o), "a", nil); err != nil {
		t.Error(err)
	}
}

func TestConnectNamesTheCause(t *testing.T) {
	for want, handler := range map[string]http.HandlerFunc{
		"not a bucket listing":     respond(200, "<html>console</html>"),
		"without an S3 error code": respond(404, "not found"),
		"the bucket's region":      respond(301, "<Error><Code>PermanentRedirect</Code></Error>"),
		"renew the credentials":    respond(400, "<Error><Code>ExpiredToken</Code><Token-0>hunter2</Token-0></Error>"),
		"ListObjectsV2":            respond(200, "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>"),
	} {
		o := serve(t, inOrder(respond(429, "slow down"), handler))
		o.Wait = time.Hour
		_, err := Connect(t.Context(), o, zap.NewNop(), nil)
		checkError(t, err, want)
	}
}

func TestOnlyNoSuchKeyMeansMissing(t *testing.T) {
	for body, want := range map[string]bool{"<Error><Code>NoSuchKey</Code></Error>": true, "<Error><Code>NoSuchBucket</Code></Error>": false, "no route": false} {
		b := newTestBucket(t, respond(404, body))
		_, getErr := object.Read(t.Context(), b, "a")
		if deleteErr := b.Delete(t.Context(), "a"); errors.Is(getErr, object.ErrNotFound) != want || (deleteErr == nil) != want {
			t.Errorf("%s: Get returned %v and Delete %v, want missing: %t", body, getErr, deleteErr, want)
		}
	}
}

func TestGetRejectsAnIgnoredRange(t *testing.T) {
	b := newTestBucket(t, respond(200, "01234"))
	for offset := range int64(2) {
		_, err := b.Get(t.Context(), "a", offset, 2)
		checkError(t, err, "ignored the Range header")
	}
}

func TestListFollowsPagesUntilAnError(t *testing.T) {
	b := newTestBucket(t, func(w http.ResponseWriter, r *http.Request) {
		token := r.FormValue("continuation-token") + "+"
		if len(token) > 2 {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		fmt.Fprintf(w, `<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>%s</NextContinuationToken>
			<Contents><Key>p/</Key></Contents><Contents><Key>p/%[1]s</Key></Contents></ListBucketResult>`, token)
	})
	var got []string
	for info, err := range b.List(t.Context(), "") {
		got = append(got, fmt.Sprint(info.Name, " ", err != nil))
	}
	if want := []string{"+ false", "++ false", " true"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestStalledRequestsFail(t *testing.T) {
	b := newTestBucket(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			fmt.Fprint(w, "the start of the object")
			_ = http.NewResponseController(w).Flush()
		}
		<-t.Context().Done()
	})
	b.stallTimeout = 50 * time.Millisecond
	checkError(t, object.Write(t.Context(), b, "a", []byte("x")), "no progress")
	_, err := object.Read(t.Context(), b, "a")
	checkError(t, err, "no progress")
}

type readerFunc func(p []byte) int

func (readerFunc) Checksum() object.Checksum { return 0 }

func (f readerFunc) ReadAt(p []byte, _ int64) (int, error) { return f(p), nil }

func TestPutDoesNotReadAfterItReturns(t *testing.T) {
	drained := make(chan struct{})
	b := newTestBucket(t, func(w http.ResponseWriter, _ *http.Request) {
		defer close(drained)
		if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
			defer conn.Close()
			fmt.Fprint(conn, "HTTP/1.1 503 Slow Down\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
			_, _ = io.Copy(io.Discard, conn)
		}
	})
	b.checksum.chosen.Store(crc32cAlgorithm)
	var reading atomic.Bool
	content := readerFunc(func(p []byte) int {
		reading.Store(true)
		defer reading.Store(false)
		time.Sleep(20 * time.Millisecond)
		return len(p)
	})
	checkError(t, b.Put(t.Context(), "a", content, 1<<40), "503")
	if reading.Load() {
		t.Error("Put returned while its content was being read")
	}
	<-drained
}

func FuzzResponses(f *testing.F) {
	f.Add("<ListBucketResult><Contents><Key>p/a</Key><Size>1</Size><LastModified>2026-01-01T00:00:00.000Z</LastModified></Contents></ListBucketResult>")
	f.Add("<Error><Code>AccessDenied</Code><Message>no</Message></Error>")
	f.Fuzz(func(t *testing.T, body string) {
		if text := readError(403, strings.NewReader(body)).Error(); len(text) > 2000 {
			t.Errorf("got an error of %d bytes", len(text))
		}
		if p, _ := parsePage([]byte(body), "p/"); slices.ContainsFunc(p.Objects, func(i object.Info) bool { return i.Name == "" }) {
			t.Error("got an object without a name")
		}
	})
}
