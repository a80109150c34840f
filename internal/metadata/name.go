package metadata

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"unicode/utf8"
)

// Name is a client-supplied string that is stored byte for byte. It encodes as a JSON
// string, or as {"bytes": base64} if it is not valid UTF-8 or if escaping would take
// more space.
type Name string

type rawName struct {
	Bytes []byte `json:"bytes"`
}

// MarshalJSON implements json.Marshaler.
func (n Name) MarshalJSON() ([]byte, error) {
	if utf8.ValidString(string(n)) {
		text, err := json.Marshal(string(n))
		if err != nil || len(text) <= base64.StdEncoding.EncodedLen(len(n))+len(`{"bytes":""}`) {
			return text, err
		}
	}
	return json.Marshal(rawName{[]byte(n)})
}

// UnmarshalJSON accepts both encodings.
func (n *Name) UnmarshalJSON(text []byte) error {
	if len(text) > 0 && text[0] == '{' {
		var raw rawName
		if err := json.Unmarshal(text, &raw); err != nil {
			return fmt.Errorf("decode name: %w", err)
		}
		*n = Name(raw.Bytes)
		return nil
	}
	if len(text) > 1 && text[0] == '"' && bytes.IndexByte(text, '\\') < 0 {
		*n = Name(text[1 : len(text)-1]) // no escapes
		return nil
	}
	return json.Unmarshal(text, (*string)(n))
}
