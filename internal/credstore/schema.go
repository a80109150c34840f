package credstore

import _ "embed"

// Schema is the JSON Schema (2020-12) of the file. It accepts the same files as Parse,
// except that it cannot detect duplicate keys or trailing data.
//
//go:embed schema.json
var Schema []byte
