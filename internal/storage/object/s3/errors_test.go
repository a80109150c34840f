package s3

import (
	"errors"
	"strings"
	"testing"

	"kaasd/internal/storage/object"
)

func TestThrottlingIsToldFromOtherFailures(t *testing.T) {
	for _, tt := range []struct {
		status int
		code   string
		want   bool
	}{{429, "", true}, {429, "TooManyRequests", true}, {503, "SlowDown", true}, {503, "", false}, {500, "InternalError", false}} {
		err := readError(tt.status, strings.NewReader("<Error><Code>"+tt.code+"</Code></Error>"))
		if got := errors.Is(err, object.ErrThrottled); got != tt.want || !errors.Is(err, object.ErrUnavailable) {
			t.Errorf("%v: got throttled = %v, want %v and a temporary error", err, got, tt.want)
		}
	}
}
