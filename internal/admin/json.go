package admin

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"reflect"

	"kaasd/internal/kafka"
)

// jsonReply is the reply with the value v. It keeps what it encodes to find its size, and goes on from there.
func jsonReply(v any) reply {
	var begun pieces
	return reply{
		bytes: func(most int64) int64 {
			const memoryPerByte = 2 // of JSON
			begun.most = most / memoryPerByte
			if encodeJSON(&begun, v, 0) == nil { // it fails above most
				v = nil // so that the reply does not hold both
			}
			return begun.total * memoryPerByte
		},
		write: func(w http.ResponseWriter) { writeJSON(w, v, begun.list...) },
	}
}

// errorReply is the reply with the text of err.
func errorReply(code int, err error) reply {
	return reply{
		bytes: func(int64) int64 { return 0 },
		write: func(w http.ResponseWriter) { writeText(w, code, err.Error()+"\n") },
	}
}

// pieces keeps each write, and fails once they exceed most bytes.
type pieces struct {
	list        [][]byte
	total, most int64
}

func (p *pieces) Write(b []byte) (int, error) {
	p.list = append(p.list, bytes.Clone(b))
	p.total += int64(len(b))
	if p.total > p.most {
		return len(b), errors.New("too large")
	}
	return len(b), nil
}

// writeJSON writes v and a trailing newline. begun has its first pieces, or all of them if v is nil.
func writeJSON(w http.ResponseWriter, v any, begun ...[]byte) {
	w.Header().Set("Content-Type", "application/json")
	buffered := bufio.NewWriterSize(w, 32<<10)
	escaped := kafka.EscapeJSON(buffered)
	for _, piece := range begun {
		_, _ = escaped.Write(piece) // buffered keeps the error
	}
	if v == nil || encodeJSON(escaped, v, len(begun)) == nil {
		_ = buffered.Flush()
	}
}

// encodeJSON writes the struct v as json.Encoder does, but its longest list item by item. The Encoder
// holds its whole output, which takes several times the memory of the value while it grows.
// Each write is one piece, and encodeJSON leaves out the first skip pieces.
func encodeJSON(w io.Writer, v any, skip int) error {
	var buffer bytes.Buffer
	encoder := json.NewEncoder(&buffer)
	encoder.SetEscapeHTML(false)
	encode := func(prefix string, v reflect.Value) ([]byte, error) {
		buffer.Reset()
		buffer.WriteString(prefix)
		err := encoder.Encode(v.Interface())
		return buffer.Bytes(), err
	}
	write := func(piece int, text []byte, err error) error {
		if err == nil && piece >= skip {
			_, err = w.Write(text)
		}
		return err
	}

	outer := reflect.New(reflect.TypeOf(v)).Elem()
	outer.Set(reflect.ValueOf(v))
	field := longestList(outer)
	if !field.IsValid() {
		text, err := encode("", outer)
		return write(0, text, err)
	}
	// The texts with one item and with two first differ where the further items belong.
	items := field.Slice(0, field.Len())
	field.Set(items.Slice(0, 1))
	short, err := encode("", outer)
	if err != nil {
		return err
	}
	short = bytes.Clone(short)
	field.Set(items.Slice(0, 2))
	long, err := encode("", outer)
	if err != nil {
		return err
	}
	gap := 0
	for short[gap] == long[gap] {
		gap++
	}

	err = write(0, short[:gap], nil)
	for i := max(skip, 1); i < items.Len() && err == nil; i++ {
		item, itemErr := encode(",", items.Index(i).Addr())
		err = write(i, bytes.TrimSuffix(item, []byte{'\n'}), itemErr)
	}
	return write(items.Len(), short[gap:], err)
}

// longestList returns the encoded field of a struct that has the most items, if that is at least two.
func longestList(outer reflect.Value) (longest reflect.Value) {
	most := 1
	for _, f := range reflect.VisibleFields(outer.Type()) {
		if f.Type.Kind() != reflect.Slice || !f.IsExported() || f.Tag.Get("json") == "-" {
			continue
		}
		if list, err := outer.FieldByIndexErr(f.Index); err == nil && list.Len() > most {
			longest = list
			most = list.Len()
		}
	}
	return longest
}
