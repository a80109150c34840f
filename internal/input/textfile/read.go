// Package textfile reads the files that operators edit: configuration, client
// properties, passwords and PEM. It hides differences in encoding and line
// endings, parses Java properties and JAAS, and recognizes well-known kinds of
// file so that callers can explain a mix-up.
//
// These files often contain secrets, so errors never quote their content.
package textfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"unicode/utf16"
	"unicode/utf8"
)

// Read reads and decodes a file of at most limit bytes. The file may be a
// pipe, in which case Read blocks. Errors start with the path.
func Read(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, WithPath(path, err)
	}
	defer f.Close()
	data, err := ReadAll(f, limit)
	return data, WithPath(path, err)
}

// ReadWith is Read for a file that another function reads, such as watch.Read, which
// rejects pipes. The errors of read are returned unchanged.
func ReadWith(read func(path string, limit int64) ([]byte, error), path string, limit int64) ([]byte, error) {
	data, err := read(path, limit)
	if err != nil {
		return nil, err
	}
	text, err := Decode(data)
	return text, WithPath(path, err)
}

// ReadAll reads and decodes a stream of at most limit bytes.
func ReadAll(r io.Reader, limit int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, limit+1))
	if err != nil {
		return nil, err
	}
	if int64(len(data)) > limit {
		return nil, fmt.Errorf("input exceeds the limit of %d bytes", limit)
	}
	return Decode(data)
}

// Decode converts UTF-16 to UTF-8, drops a leading byte order mark and replaces
// CRLF and CR with LF. It keeps bytes that are not valid UTF-8, and returns
// binary key stores and DER unchanged. The result may alias data, which is not
// modified.
func Decode(data []byte) ([]byte, error) {
	if detectBinary(data) != Unknown {
		return data, nil
	}
	if hasPrefix(data, "\xff\xfe\x00\x00") || hasPrefix(data, "\x00\x00\xfe\xff") {
		return nil, errors.New("UTF-32 is not supported (save the file as UTF-8)")
	}
	if order := utf16Order(data); order != nil {
		var ok bool
		if data, ok = decodeUTF16(data, order); !ok {
			return nil, errors.New("invalid UTF-16 (save the file as UTF-8)")
		}
	}
	data = bytes.TrimLeft(data, "\ufeff")
	if bytes.IndexByte(data, '\r') >= 0 {
		data = bytes.ReplaceAll(data, []byte("\r\n"), []byte("\n"))
	}
	if bytes.IndexByte(data, '\r') >= 0 {
		data = bytes.ReplaceAll(data, []byte("\r"), []byte("\n"))
	}
	return data, nil
}

// utf16Order returns the byte order of UTF-16 text, or nil for other data. Text
// without a byte order mark must start with two characters below U+0100.
func utf16Order(b []byte) binary.ByteOrder {
	switch {
	case hasPrefix(b, "\xff\xfe"), len(b) >= 4 && b[0] != 0 && b[1] == 0 && b[2] != 0 && b[3] == 0:
		return binary.LittleEndian
	case hasPrefix(b, "\xfe\xff"), len(b) >= 4 && b[0] == 0 && b[1] != 0 && b[2] == 0 && b[3] != 0:
		return binary.BigEndian
	}
	return nil
}

// decodeUTF16 rejects malformed input instead of substituting U+FFFD, which
// would silently change a password.
func decodeUTF16(data []byte, order binary.ByteOrder) (text []byte, ok bool) {
	text = make([]byte, 0, len(data)/2)
	for ; len(data) >= 2; data = data[2:] {
		r := rune(order.Uint16(data))
		if utf16.IsSurrogate(r) {
			if data = data[2:]; len(data) < 2 {
				return nil, false
			}
			if r = utf16.DecodeRune(r, rune(order.Uint16(data))); r == utf8.RuneError {
				return nil, false
			}
		}
		text = utf8.AppendRune(text, r)
	}
	return text, len(data) == 0
}

func hasPrefix(data []byte, prefix string) bool { return bytes.HasPrefix(data, []byte(prefix)) }

// SyntaxError describes malformed input.
type SyntaxError struct {
	Line   int // starts at 1
	Reason string
}

func (e *SyntaxError) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Reason) }

// WithPath formats a SyntaxError as "path:line: reason" and any other error as
// "path: cause". It returns nil if err is nil.
func WithPath(path string, err error) error {
	var syntax *SyntaxError
	var pathErr *fs.PathError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &syntax):
		return fmt.Errorf("%s:%d: %s", path, syntax.Line, syntax.Reason)
	case errors.As(err, &pathErr):
		err = pathErr.Err
	}
	return fmt.Errorf("%s: %w", path, err)
}
