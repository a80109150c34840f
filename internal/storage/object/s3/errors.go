package s3

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"kaasd/internal/storage/object"
)

const endpointHint = "check the scheme, host and port of cluster.s3.endpoint"

// hints holds the fix for S3 error codes.
var hints = map[string]string{
	"NoSuchBucket":          "create the bucket or correct cluster.s3.bucket",
	"InvalidAccessKeyId":    "check aws_access_key_id in the credentials",
	"SignatureDoesNotMatch": "check aws_secret_access_key in the credentials",
	"ExpiredToken":          "renew the credentials",
	"AccessDenied": "the credentials need s3:ListBucket, s3:GetObject, s3:PutObject and s3:DeleteObject, and for SSE-KMS " +
		"kms:GenerateDataKey and kms:Decrypt; if the bucket policy requires x-amz-server-side-encryption, set cluster.s3.encryption",
	"PathStyleDomainForbidden":     "set cluster.s3.addressing=virtual",
	"SecondLevelDomainForbidden":   "set cluster.s3.addressing=virtual",
	"AuthorizationHeaderMalformed": "check cluster.s3.region",
	"PermanentRedirect":            "set cluster.s3.endpoint and cluster.s3.region to the bucket's region",
	"RequestTimeTooSkewed":         "correct this machine's clock",
}

var (
	// temporaryCodes come with a status of 400 to 499, but a repeated request may succeed.
	temporaryCodes = []string{"RequestTimeout", "IncompleteBody", "OperationAborted", "SlowDown", "KMS.ThrottlingException"}
	fullCodes      = []string{"QuotaExceeded", "XMinioAdminBucketQuotaExceeded"}
)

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

// Is classifies the response for errors.Is.
func (e *responseError) Is(target error) bool {
	full := e.status == http.StatusInsufficientStorage || slices.Contains(fullCodes, e.Code)
	switch {
	case full:
		return target == object.ErrFull
	case target == object.ErrThrottled:
		return e.status == http.StatusTooManyRequests || e.Code == "SlowDown"
	case target != object.ErrUnavailable, e.status == http.StatusNotImplemented:
		return false
	case e.status >= http.StatusInternalServerError, e.status == http.StatusTooManyRequests, e.status == http.StatusRequestTimeout:
		return true
	}
	return e.isMismatch() || slices.Contains(temporaryCodes, e.Code)
}

// transportError marks a failure of the connection as temporary, unless a setting causes it.
func transportError(err error) error {
	switch {
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return fmt.Errorf("%w (check cluster.s3.ca.file)", err)
	case errors.As(err, new(tls.RecordHeaderError)):
		return fmt.Errorf("%w (%s)", err, endpointHint)
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return err
	}
	// Only the text is kept, so that a broken connection is not taken for the end of an object.
	return fmt.Errorf("%w: %v", object.ErrUnavailable, err)
}
