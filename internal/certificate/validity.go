package certificate

import (
	"errors"
	"time"
)

// notYetValidError reports a certificate whose validity starts in the future.
type notYetValidError struct {
	error
	from time.Time
}

// Begins returns when the certificate that err reports becomes valid, or zero.
func Begins(err error) time.Time {
	if early, ok := errors.AsType[*notYetValidError](err); ok {
		return early.from
	}
	return time.Time{}
}

func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// earlier returns the earlier of two times, ignoring a zero time.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
