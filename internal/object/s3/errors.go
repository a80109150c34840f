package s3

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"

	"kaasd/internal/object"
)

const endpointHint = "check the scheme, host and port of cluster.s3.endpoint"

// hints holds the fix for S3 error codes.
var hints = map[string]string{
	"NoSuchBucket":                 "create the bucket or correct cluster.s3.bucket",
	"InvalidAccessKeyId":           "check aws_access_key_id in the credentials",
	"SignatureDoesNotMatch":        "check aws_secret_access_key in the credentials",
	"ExpiredToken":                 "renew the credentials",
	"AccessDenied":                 "the credentials need s3:ListBucket, s3:GetObject, s3:PutObject and s3:DeleteObject",
	"AuthorizationHeaderMalformed": "check cluster.s3.region",
	"PermanentRedirect":            "set cluster.s3.endpoint and cluster.s3.region to the bucket's region",
	"RequestTimeTooSkewed":         "correct this machine's clock",
}

var errBeyondEnd = errors.New("range starts beyond the end of the object")

// responseError is an error response. It omits the other fields of the XML document,
// which can repeat the request's credentials.
type responseError struct {
	status  int
	Code    string
	Message string
}

func (e *responseError) Error() string {
	text := fmt.Sprintf("HTTP %d %s", e.status, http.StatusText(e.status))
	switch {
	case hints[e.Code] != "":
		return fmt.Sprintf("%s: %.300s (%s)", e.Code, e.Message, hints[e.Code])
	case e.Code != "":
		return fmt.Sprintf("%s: %.100s: %.300s", text, e.Code, e.Message)
	case e.status < http.StatusInternalServerError:
		return text + " without an S3 error code (" + endpointHint + ")"
	}
	return text
}

// readError converts an error response. Status 404 alone does not show that an object
// is missing: a deleted bucket or a misconfigured proxy returns it too.
func readError(status int, body io.Reader) error {
	e := &responseError{status: status}
	data, _ := io.ReadAll(io.LimitReader(body, 64<<10))
	_ = xml.Unmarshal(data, e) // without a document, the status is the cause
	switch {
	case status == http.StatusNotFound && e.Code == "NoSuchKey":
		return object.ErrNotFound
	case status == http.StatusRequestedRangeNotSatisfiable:
		return errBeyondEnd
	}
	return e
}

func explainTransportError(err error) error {
	switch {
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return fmt.Errorf("%w (check cluster.s3.ca.file)", err)
	case errors.As(err, new(tls.RecordHeaderError)):
		return fmt.Errorf("%w (%s)", err, endpointHint)
	}
	return err
}

// isTemporary reports whether err may come from a store that is still starting.
func isTemporary(err error) bool {
	if e, ok := errors.AsType[*responseError](err); ok {
		return e.status >= http.StatusInternalServerError
	}
	return errors.As(err, new(*net.OpError)) || errors.Is(err, io.EOF)
}
