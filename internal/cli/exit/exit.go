// Package exit defines the exit codes of kaasd and the errors that carry them.
package exit

import (
	"errors"
	"fmt"
	"strings"
)

// The exit codes. Scripts depend on their values.
const (
	OK          = 0
	Failed      = 1 // runtime failure, or a failed check such as kaasd health
	Usage       = 2 // invalid flag, argument or environment variable
	Input       = 3 // invalid input file
	Unreachable = 4 // no response from the broker
	Rejected    = 5 // the broker rejected the request
)

// Error is an error with an exit code.
type Error struct {
	Code int
	Err  error // nil if the command has already reported the failure
}

func (e *Error) Error() string {
	if e.Err == nil {
		return ""
	}
	return e.Err.Error()
}

func (e *Error) Unwrap() error { return e.Err }

// Errorf is like fmt.Errorf and attaches an exit code.
func Errorf(code int, format string, args ...any) error {
	return Wrap(code, fmt.Errorf(format, args...))
}

// Usagef returns an error with the code Usage.
func Usagef(format string, args ...any) error { return Errorf(Usage, format, args...) }

// Wrap attaches an exit code to err. It returns nil if err is nil.
func Wrap(code int, err error) error {
	if err == nil {
		return nil
	}
	return &Error{code, err}
}

// Silent returns an error that sets the exit code and prints nothing.
func Silent(code int) error { return &Error{Code: code} }

// Code returns the first exit code in err's tree, or Failed if there is none.
func Code(err error) int {
	if err == nil {
		return OK
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return Failed
}

const maxJoined = 20

// Join combines errs under one exit code. It keeps the first 20 and counts the
// rest. It returns nil if errs is empty.
func Join(code int, errs []error) error {
	if len(errs) > maxJoined {
		errs = append(errs[:maxJoined:maxJoined], fmt.Errorf("and %d more", len(errs)-maxJoined))
	}
	return Wrap(code, errors.Join(errs...))
}

// Split returns the errors that err lists, or nil if it is no list. An error from fmt.Errorf can
// wrap several too, but splitting it would lose the text around them.
func Split(err error) []error {
	joined, ok := err.(interface{ Unwrap() []error })
	if !ok {
		return nil
	}
	var texts []string
	for _, e := range joined.Unwrap() {
		texts = append(texts, e.Error())
	}
	if text := err.Error(); text != strings.Join(texts, "\n") && text != strings.Join(texts, "; ") {
		return nil
	}
	return joined.Unwrap()
}

// Lines returns one line of bounded length for each error joined in err.
func Lines(err error) []string {
	if err == nil {
		return nil
	}
	for cause := err; cause != nil; cause = errors.Unwrap(cause) {
		var lines []string
		for _, e := range Split(cause) {
			lines = append(lines, Lines(e)...)
		}
		if len(lines) > 1 {
			return lines
		}
	}
	if words := strings.Fields(err.Error()); len(words) > 0 {
		return []string{shorten(strings.Join(words, " "))}
	}
	return nil
}

// shorten removes the middle of a message that quotes a very long value. The
// start names the source of the value and the end says what is wrong with it.
func shorten(text string) string {
	const limit, head, tail = 400, 200, 150
	runes := []rune(text)
	if len(runes) <= limit {
		return text
	}
	omitted := len(runes) - head - tail
	return fmt.Sprintf("%s...[%d characters omitted]...%s", string(runes[:head]), omitted, string(runes[head+omitted:]))
}
