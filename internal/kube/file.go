package kube

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"kaasd/internal/credstore"
)

const (
	fileKey     = "credentials.json" // the file's key in the Secret
	maxFileSize = 1 << 20            // Kubernetes' limit on the data of a Secret

	fileHeader = `{"version":%d,"users":[`
	fileFooter = "\n]}\n"
)

// file holds the entries of credentials.json by username.
type file map[string]*entry

// entry is one user of credentials.json. It is immutable once encoded.
type entry struct {
	Username string          `json:"username"`
	AuthType string          `json:"authType"`
	Scram    *scramKeys      `json:"scram,omitempty"`
	TLSCN    string          `json:"tlsCN,omitempty"`
	Quotas   quotas          `json:"quotas,omitzero"`
	ACLs     json.RawMessage `json:"acls,omitempty"`

	encoded []byte
}

type scramKeys struct {
	Salt       []byte `json:"salt"`
	StoredKey  []byte `json:"storedKey"`
	ServerKey  []byte `json:"serverKey"`
	Iterations int    `json:"iterations"`
}

// quotas are a user's base quotas. Zero means no quota.
type quotas struct {
	Produce  int64   `json:"producerMaxByteRatePerBroker,omitzero"`
	Fetch    int64   `json:"consumerMaxByteRatePerBroker,omitzero"`
	Request  int64   `json:"requestPercentage,omitzero"`
	Mutation float64 `json:"controllerMutationRate,omitzero"`
	Mode     string  `json:"mode,omitzero"`
	Burst    string  `json:"burst,omitzero"`
}

func (e *entry) encode() []byte {
	if e.encoded == nil {
		e.encoded, _ = json.Marshal(e) // fails only for NaN and infinity, which JSON input cannot contain
	}
	return e.encoded
}

// size returns the bytes that e adds to a file, or 0 if e is nil.
func (e *entry) size() int {
	if e == nil {
		return 0
	}
	return len(",\n") + len(e.encode())
}

// encode returns the file with one user per line, in name order, and with the lowest version
// that it needs.
func (f file) encode() []byte {
	version := 1
	for _, e := range f {
		if e.ACLs != nil {
			version = credstore.ACLVersion
		}
	}
	data := fmt.Appendf(nil, fileHeader, version)
	for i, name := range slices.Sorted(maps.Keys(f)) {
		if i > 0 {
			data = append(data, ',')
		}
		data = append(append(data, '\n'), f[name].encode()...)
	}
	return append(data, fileFooter...)
}

// decodeFile reads a file. It rejects what the broker would reject, so that a manual edit
// of the Secret cannot carry an invalid entry into later versions.
func decodeFile(data []byte) (file, error) {
	if !json.Valid(data) {
		return nil, errors.New("the file is not JSON") // a syntax error may quote part of a key
	}
	var document struct{ Users []entry }
	if err := json.Unmarshal(data, &document); err != nil {
		return nil, err
	}
	f := file{}
	for _, e := range document.Users {
		f[e.Username] = &e
	}
	if _, _, err := credstore.Parse(f.encode()); err != nil {
		return nil, err
	}
	return f, nil
}
