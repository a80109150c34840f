package credstore

import (
	"bytes"
	"encoding/json"
)

// tokenizer splits JSON that has passed json.Valid into the tokens of
// json.Decoder with UseNumber. The Decoder itself produces about ten times the
// file's size in garbage, which pushes a large reload past memory.limit.
type tokenizer struct {
	data    []byte
	offset  int
	strings map[string]json.Token // the first short strings, which include the field names
	numbers map[string]json.Token // the first short numbers
}

// peek skips white space and separators, and returns the first byte of the next
// token. There must be one.
func (t *tokenizer) peek() byte {
	for c := t.data[t.offset]; c <= ' ' || c == ',' || c == ':'; c = t.data[t.offset] {
		t.offset++
	}
	return t.data[t.offset]
}

// next consumes one token. There must be one.
func (t *tokenizer) next() json.Token {
	switch c := t.peek(); c {
	case '{', '}', '[', ']':
		t.offset++
		return json.Delim(c)
	case '"':
		return intern[string](&t.strings, t.nextBytes())
	}
	literal := t.data[t.offset:]
	if end := bytes.IndexAny(literal, ",]} \t\r\n"); end >= 0 {
		literal = literal[:end]
	}
	t.offset += len(literal)
	switch literal[0] {
	case 'n':
		return nil
	case 't', 'f':
		return literal[0] == 't'
	}
	return intern[json.Number](&t.numbers, literal)
}

// Limits of a table of interned tokens.
const (
	maxInterned       = 256
	maxInternedLength = 32
)

// intern converts text to a token of type T, without allocating if table has it.
func intern[T ~string](table *map[string]json.Token, text []byte) json.Token {
	token, ok := (*table)[string(text)]
	if ok {
		return token
	}
	token = T(text)
	if *table == nil {
		*table = map[string]json.Token{}
	}
	if len(*table) < maxInterned && len(text) <= maxInternedLength {
		(*table)[string(text)] = token
	}
	return token
}

// nextBytes consumes the string that peek found. The result may alias t.data.
func (t *tokenizer) nextBytes() []byte {
	start, escaped := t.offset, false
	for t.offset++; t.data[t.offset] != '"'; t.offset++ {
		if t.data[t.offset] == '\\' {
			escaped = true
			t.offset++
		}
	}
	t.offset++
	if !escaped {
		return t.data[start+1 : t.offset-1]
	}
	var s string
	_ = json.Unmarshal(t.data[start:t.offset], &s) // already validated
	return []byte(s)
}
