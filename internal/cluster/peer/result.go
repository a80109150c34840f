package peer

import "kaasd/internal/kafka"

// Result is the outcome of one item of a call, as plain data.
type Result struct {
	Code    kafka.Code
	Message string
}

// ResultOf returns the result that stands for err, which may be nil.
func ResultOf(err error) Result { return Result{kafka.CodeOf(err), kafka.MessageOf(err)} }

// Err is the inverse of ResultOf.
func (r Result) Err() error {
	if r.Code == kafka.NoError {
		return nil
	}
	return &kafka.Error{Code: r.Code, Message: r.Message}
}
