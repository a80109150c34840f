//go:build !linux

package server

import "errors"

// SendFile is only supported on Linux. The caller falls back to Write.
func (w *responseWriter) SendFile(uintptr, int64, int64) (int64, error) {
	return 0, errors.ErrUnsupported
}
