package wal

import (
	"errors"
	"testing"
)

// Heads are compared as strings, and a log must have exactly one key.
func TestOnlyCanonicalKeysAndNumbersAreAccepted(t *testing.T) {
	for _, value := range []string{"1:42", "x:00000000000000000042"} {
		if n, err := DecodeNumber([]byte(value)); !errors.Is(err, ErrCorrupt) {
			t.Errorf("DecodeNumber(%q) = %d, %v, want ErrCorrupt", value, n, err)
		}
	}
	for _, key := range []string{"log/AQAAAAAAAAAAAAAAAAAAAA/03", "AQAAAAAAAAAAAAAAAAAAAA/3"} {
		if id, err := ParseLogKey(key); err == nil {
			t.Errorf("ParseLogKey(%q) = %v, want an error", key, id)
		}
	}
}
