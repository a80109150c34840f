package kafka

import (
	"errors"
	"fmt"
	"unicode/utf8"
)

// Error is an error that can be returned to a client.
type Error struct {
	Code    Code
	Message string // sent to the client; must not contain file paths or secrets
	cause   error  // only logged
}

// maxMessage is the maximum message length in bytes. A quoted client-supplied name can
// reach 128 KiB, but a response field holds only 32767 bytes.
const maxMessage = 4096

// Errorf returns an Error with a formatted message. The operand of %w becomes its cause.
// A long message is truncated and ends in "~".
func Errorf(code Code, format string, args ...any) *Error {
	err := fmt.Errorf(format, args...)
	return &Error{Code: code, Message: truncateMessage(err.Error()), cause: errors.Unwrap(err)}
}

func truncateMessage(message string) string {
	if len(message) <= maxMessage {
		return message
	}
	cut := maxMessage - 1
	for cut > maxMessage-utf8.UTFMax && !utf8.RuneStart(message[cut]) {
		cut--
	}
	return message[:cut] + "~"
}

// Hide returns an Error that shows the client only the code's generic text. The cause is
// kept for logging.
func Hide(code Code, cause error) *Error {
	return &Error{Code: code, Message: code.Text(), cause: cause}
}

// Error returns the code's name, the message and any hidden cause.
func (e *Error) Error() string {
	text := e.Code.String()
	if e.Message != "" {
		text += ": " + e.Message
	}
	if e.cause != nil && e.Message == e.Code.Text() {
		text += " (" + e.cause.Error() + ")"
	}
	return text
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.cause }

// CodeOf returns the code to send for err: NoError for nil, and UnknownServerError if
// err has no code.
func CodeOf(err error) Code {
	if err == nil {
		return NoError
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return UnknownServerError
}

// MessageOf returns the message to send for err. An error without a code gets a generic
// message, so that internal details do not leak.
func MessageOf(err error) string {
	if err == nil {
		return ""
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Message
	}
	return UnknownServerError.Text()
}
