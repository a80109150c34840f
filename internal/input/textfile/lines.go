package textfile

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// LineReader reads a stream of any length line by line. It accepts the encodings and
// line endings that Decode does.
type LineReader struct {
	// OnChange, if set, learns of what the reader does to a line besides removing LF or CRLF and
	// the stream's byte order mark. The change continues a sentence that begins with "line 3".
	OnChange func(line int, change string)

	r     *bufio.Reader
	limit int

	line    int
	order   binary.ByteOrder // nil unless the stream is UTF-16
	afterCR bool
}

// NewLineReader returns a reader for lines of at most limit bytes.
func NewLineReader(r io.Reader, limit int) *LineReader {
	return &LineReader{r: bufio.NewReaderSize(r, 64<<10), limit: limit}
}

// Line returns the number of the line that Next returned last.
func (l *LineReader) Line() int { return l.line }

// Next returns a new slice with the next line, without its ending. It does not wait for
// input beyond that line. The error is io.EOF at the end, and a *SyntaxError for input
// that is not text.
func (l *LineReader) Next() ([]byte, error) {
	if l.line == 0 {
		l.detectEncoding()
	}
	l.line++
	line, err := l.read()
	if err != nil {
		return nil, err
	}
	if l.order != nil {
		l.report(l.line, "is UTF-16, and is converted to UTF-8")
		var ok bool
		if line, ok = decodeUTF16(line, l.order); !ok {
			return nil, &SyntaxError{l.line, "invalid UTF-16 (save the file as UTF-8)"}
		}
	}
	if bytes.IndexByte(line, 0) >= 0 {
		return nil, &SyntaxError{l.line, "contains a NUL byte, so the input is not text"}
	}
	// Concatenated files have a byte order mark at the start of each.
	line, hadMark := bytes.CutPrefix(line, []byte("\ufeff"))
	if hadMark && l.line > 1 {
		l.report(l.line, "starts with a byte order mark, which is removed")
	}
	return line, nil
}

func (l *LineReader) report(line int, change string) {
	if l.OnChange != nil {
		l.OnChange(line, change)
	}
}

func (l *LineReader) detectEncoding() {
	head, _ := l.r.Peek(1) // read reports the error
	if len(head) == 1 && head[0] >= 0xfe {
		_, _ = l.r.Peek(2)
	}
	head, _ = l.r.Peek(min(l.r.Buffered(), 4))
	l.order = utf16Order(head)
}

// read returns the next line in the encoding of the stream.
func (l *LineReader) read() ([]byte, error) {
	width := 1
	if l.order != nil {
		width = 2
	}
	line := []byte{}
	for {
		if rest, err := l.r.Peek(width); err != nil {
			line = append(line, rest...)
			_, _ = l.r.Discard(len(rest))
			if errors.Is(err, io.EOF) && len(line) > 0 {
				return line, nil
			}
			return nil, err
		}
		chunk, _ := l.r.Peek(l.r.Buffered() / width * width)
		end, ending := l.findEnding(chunk)
		secondHalfOfCRLF := l.afterCR && end == 0 && ending == '\n'
		if l.afterCR && !secondHalfOfCRLF {
			l.report(l.line-1, "ends at a carriage return without a line feed")
		}
		l.afterCR = ending == '\r'
		if len(line)+end > l.limit {
			return nil, &SyntaxError{l.line, fmt.Sprintf("exceeds the limit of %d bytes", l.limit)}
		}
		line = append(line, chunk[:end]...)
		_, _ = l.r.Discard(min(end+width, len(chunk)))
		if ending != 0 && !secondHalfOfCRLF {
			return line, nil
		}
	}
}

// findEnding returns the index of the first CR or LF and that character, or len(chunk) and 0.
func (l *LineReader) findEnding(chunk []byte) (int, byte) {
	if l.order == nil {
		if i := bytes.IndexAny(chunk, "\r\n"); i >= 0 {
			return i, chunk[i]
		}
		return len(chunk), 0
	}
	for i := 0; i < len(chunk); i += 2 {
		if unit := l.order.Uint16(chunk[i:]); unit == '\r' || unit == '\n' {
			return i, byte(unit)
		}
	}
	return len(chunk), 0
}
