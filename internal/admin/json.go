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

// jsonReply is the reply with the value v.
func jsonReply(v any) reply {
	return reply{
		bytes: func(most int64) int64 {
			const memoryPerByte = 2 // of JSON
			size := sizeCounter{most: most / memoryPerByte}
			_ = encodeJSON(&size, v) // fails above most
			return size.total * memoryPerByte
		},
		write: func(w http.ResponseWriter) { writeJSON(w, v) },
	}
}

// errorReply is the reply with the text of err.
func errorReply(code int, err error) reply {
	return reply{
		bytes: func(int64) int64 { return 0 },
		write: func(w http.ResponseWriter) { writeText(w, code, err.Error()+"\n") },
	}
}

// sizeCounter counts bytes, and fails once they exceed most.
type sizeCounter struct{ total, most int64 }

func (c *sizeCounter) Write(p []byte) (int, error) {
	c.total += int64(len(p))
	if c.total > c.most {
		return 0, errors.New("too large")
	}
	return len(p), nil
}

// writeJSON writes v and a trailing newline.
func writeJSON(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	buffered := bufio.NewWriterSize(w, 32<<10)
	if encodeJSON(kafka.EscapeJSON(buffered), v) == nil {
		_ = buffered.Flush()
	}
}

// encodeJSON writes the struct v as json.Encoder does, but its longest list item by item. The Encoder
// holds its whole output, which takes several times the memory of the value while it grows.
func encodeJSON(w io.Writer, v any) error {
	var buffer bytes.Buffer
	encoder := json.NewEncoder(&buffer)
	encoder.SetEscapeHTML(false)
	encode := func(v reflect.Value) ([]byte, error) {
		buffer.Reset()
		err := encoder.Encode(v.Interface())
		return buffer.Bytes(), err
	}
	write := func(text []byte, err error) error {
		if err == nil {
			_, err = w.Write(text)
		}
		return err
	}

	outer := reflect.New(reflect.TypeOf(v)).Elem()
	outer.Set(reflect.ValueOf(v))
	field := longestList(outer)
	if !field.IsValid() {
		return write(encode(outer))
	}
	// The texts with one item and with two first differ where the further items belong.
	items := field.Slice(0, field.Len())
	field.Set(items.Slice(0, 1))
	short, err := encode(outer)
	if err != nil {
		return err
	}
	short = bytes.Clone(short)
	field.Set(items.Slice(0, 2))
	long, err := encode(outer)
	if err != nil {
		return err
	}
	gap := 0
	for short[gap] == long[gap] {
		gap++
	}

	err = write(short[:gap], nil)
	for i := 1; i < items.Len() && err == nil; i++ {
		if err = write([]byte{','}, nil); err == nil {
			item, itemErr := encode(items.Index(i).Addr())
			err = write(bytes.TrimSuffix(item, []byte{'\n'}), itemErr)
		}
	}
	return write(short[gap:], err)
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
