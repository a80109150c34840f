package credstore

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"slices"
)

// object is a JSON object that preserves member order and the text of each value.
type object []member

type member struct {
	key   string
	value json.RawMessage
}

// parseObject parses an object from a validated document. Its values refer to text.
func parseObject(text []byte) (o object, err error) {
	var key string
	isKey := true
	err = eachValue(text, func(value json.RawMessage) {
		if isKey {
			unquoted, _ := jsontext.AppendUnquote(nil, value) // replaces what is not UTF-8
			key = string(unquoted)
		} else {
			o = append(o, member{key, value})
		}
		isKey = !isKey
	})
	return o, err
}

// eachValue visits the elements of an array, or the keys and values of an object, as parts of text.
func eachValue(text []byte, visit func(json.RawMessage)) error {
	dec := jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	if _, err := dec.ReadToken(); err != nil {
		return err
	}
	for kind := dec.PeekKind(); kind != ']' && kind != '}'; kind = dec.PeekKind() {
		value, err := dec.ReadValue()
		if err != nil {
			return err
		}
		end := int(dec.InputOffset())
		visit(text[end-len(value) : end : end])
	}
	return nil
}

// get returns a member's value, or nil if it is null or absent.
func (o object) get(key string) json.RawMessage {
	for _, m := range o {
		if m.key == key && string(m.value) != "null" {
			return m.value
		}
	}
	return nil
}

func (o object) has(key string) bool {
	return slices.ContainsFunc(o, func(m member) bool { return m.key == key })
}

// set replaces a member in place or appends it.
func (o *object) set(key string, value json.RawMessage) {
	for i := range *o {
		if (*o)[i].key == key {
			(*o)[i].value = value
			return
		}
	}
	*o = append(*o, member{key, value})
}

func (o *object) remove(keys ...string) {
	*o = slices.DeleteFunc(*o, func(m member) bool { return slices.Contains(keys, m.key) })
}

// text encodes the object. It is not named String, so that fmt does not print secrets
// through it.
func (o object) text() json.RawMessage {
	b := []byte{'{'}
	for i, m := range o {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(append(append(b, quoted(m.key)...), ':'), m.value...)
	}
	return append(b, '}')
}

// quoted encodes a JSON string without HTML escaping.
func quoted(s string) json.RawMessage {
	text, _ := jsontext.AppendQuote(nil, s) // replaces what is not UTF-8
	return text
}

// sameJSON reports whether two valid values differ at most in white space.
func sameJSON(a, b json.RawMessage) bool {
	var x, y bytes.Buffer
	return json.Compact(&x, a) == nil && json.Compact(&y, b) == nil && bytes.Equal(x.Bytes(), y.Bytes())
}
