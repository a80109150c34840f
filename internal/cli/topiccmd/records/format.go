// Package records streams records between a topic and lines of text or JSON. Its memory
// use does not depend on the number of records.
//
// In JSON, a key, value or header field is a string if it is valid UTF-8, null if it is
// null, and otherwise {"base64": "..."}, so every record survives a round trip.
package records

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/cli/output"
	"kaasd/internal/input/textfile"
)

// anyPartition in a record's Partition leaves the choice to the partitioner.
const anyPartition = -1

// maxTimestamp is the last millisecond that kgo can represent, in the year 2262.
const maxTimestamp = math.MaxInt64 / int64(time.Millisecond)

type jsonRecord struct {
	Topic     string       `json:"topic"`
	Partition int32        `json:"partition"`
	Offset    int64        `json:"offset"`
	Timestamp int64        `json:"timestamp"`
	Key       any          `json:"key"`
	Value     any          `json:"value"`
	Headers   []jsonHeader `json:"headers"`
}

type jsonHeader struct {
	Key   any `json:"key"`
	Value any `json:"value"`
}

func writeJSON(w io.Writer, r *kgo.Record) error {
	headers := make([]jsonHeader, len(r.Headers))
	for i, h := range r.Headers {
		headers[i] = jsonHeader{encodeBytes([]byte(h.Key)), encodeBytes(h.Value)}
	}
	return output.JSON(w, jsonRecord{r.Topic, r.Partition, r.Offset, r.Timestamp.UnixMilli(), encodeBytes(r.Key), encodeBytes(r.Value), headers})
}

func encodeBytes(b []byte) any {
	switch {
	case b == nil:
		return nil
	case utf8.Valid(b):
		return string(b)
	}
	return map[string][]byte{"base64": b}
}

// parseJSON is strict where encoding/json would silently change or drop data.
func parseJSON(line []byte) (*kgo.Record, error) {
	if !utf8.Valid(line) && isKcat(line) {
		return nil, errors.New("this is the output of kcat -J with binary data, which JSON cannot hold (use kaasd topic consume -o json)")
	}
	if !utf8.Valid(line) {
		return nil, errors.New(`invalid UTF-8 (save the file as UTF-8, and write binary data as {"base64":"..."})`)
	}
	if err := json.Unmarshal(line, new(json.RawMessage)); err != nil {
		return nil, fmt.Errorf("invalid JSON: %w (write one object per line, as jq -c does)", err)
	}
	fields, err := parseFields(line)
	if err != nil {
		return nil, err
	}
	if fields["value"] == nil {
		return nil, errors.New(`missing field "value" (use null for a tombstone)`)
	}
	r := &kgo.Record{Partition: anyPartition, Offset: -1}
	_ = json.Unmarshal(fields["offset"], &r.Offset) // only for a note, so any value passes
	if r.Key, r.Value, err = parsePair(fields); err != nil {
		return nil, err
	}
	if r.Headers, err = parseHeaders(fields["headers"]); err != nil {
		return nil, fmt.Errorf("headers: %w", err)
	}
	if raw := fields["partition"]; !isNull(raw) {
		if json.Unmarshal(raw, &r.Partition) != nil || r.Partition < 0 {
			return nil, fmt.Errorf("partition: %s is not a partition number", raw)
		}
	}
	if raw := fields["timestamp"]; !isNull(raw) {
		var millis int64
		if json.Unmarshal(raw, &millis) != nil || millis < -1 || millis > maxTimestamp {
			return nil, fmt.Errorf("timestamp: %s is not a number of milliseconds since 1970", raw)
		}
		r.Timestamp = time.UnixMilli(millis)
	}
	return r, nil
}

// parseFields returns the fields of a record under the names that writeJSON uses.
func parseFields(line []byte) (map[string]json.RawMessage, error) {
	fields, err := parseObject(line, "key", "value", "headers", "partition", "timestamp", "topic", "offset")
	if err != nil && isKcat(line) {
		return parseKcat(line)
	}
	return fields, err
}

func isNull(raw json.RawMessage) bool { return raw == nil || string(raw) == "null" }

// parseObject returns the fields of an object in valid JSON. It rejects unknown and repeated fields.
func parseObject(data []byte, known ...string) (map[string]json.RawMessage, error) {
	dec := json.NewDecoder(bytes.NewReader(data))
	if start, _ := dec.Token(); start != json.Delim('{') {
		return nil, errors.New(`not an object such as {"key":"k","value":"v"}`)
	}
	fields := map[string]json.RawMessage{}
	for dec.More() {
		token, err := dec.Token()
		if err != nil {
			return nil, err
		}
		name, _ := token.(string)
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("unknown field %q%s", name, textfile.DidYouMean(name, known, "the fields are "+strings.Join(known, ", ")))
		}
		if fields[name] != nil {
			return nil, fmt.Errorf("duplicate field %q", name)
		}
		var value json.RawMessage
		if err := dec.Decode(&value); err != nil {
			return nil, err
		}
		fields[name] = value
	}
	return fields, nil
}

func parsePair(fields map[string]json.RawMessage) (key, value []byte, err error) {
	if key, err = parseBytes(fields["key"]); err != nil {
		return nil, nil, fmt.Errorf("key: %w", err)
	}
	if value, err = parseBytes(fields["value"]); err != nil {
		return nil, nil, fmt.Errorf("value: %w", err)
	}
	return key, value, nil
}

func parseHeaders(raw json.RawMessage) (headers []kgo.RecordHeader, err error) {
	var list []json.RawMessage
	if !isNull(raw) && json.Unmarshal(raw, &list) != nil {
		return nil, errors.New(`not an array such as [{"key":"k","value":"v"}]`)
	}
	for _, item := range list {
		fields, err := parseObject(item, "key", "value")
		if err != nil {
			return nil, err
		}
		key, value, err := parsePair(fields)
		if err != nil {
			return nil, err
		}
		if key == nil {
			return nil, errors.New("a header has no key")
		}
		headers = append(headers, kgo.RecordHeader{Key: string(key), Value: value})
	}
	return headers, nil
}

// escape matches each escape of a JSON string. Its group is a surrogate without a partner.
var escape = regexp.MustCompile(`(?i)\\ud[89ab]..\\ud[c-f]..|(\\ud[89a-f]..)|\\.`)

func parseBytes(raw json.RawMessage) ([]byte, error) {
	if isNull(raw) {
		return nil, nil
	}
	var text string
	if json.Unmarshal(raw, &text) != nil {
		return parseBase64(raw)
	}
	if strings.ContainsRune(text, utf8.RuneError) {
		for _, match := range escape.FindAllSubmatch(raw, -1) {
			if match[1] != nil {
				return nil, fmt.Errorf(`%s is not a character (write binary data as {"base64":"..."})`, match[1])
			}
		}
	}
	return []byte(text), nil
}

func parseBase64(raw json.RawMessage) ([]byte, error) {
	var text string
	fields, err := parseObject(raw, "base64")
	if err != nil || isNull(fields["base64"]) || json.Unmarshal(fields["base64"], &text) != nil {
		return nil, errors.New(`not a string, null or {"base64":"..."} (put JSON data in a string, as jq's tojson does)`)
	}
	return base64.StdEncoding.DecodeString(text)
}

// parseText returns the record for a line. The key ends at the first separator, if there is one.
func parseText(line []byte, separator string) (*kgo.Record, error) {
	if separator == "" {
		return &kgo.Record{Partition: anyPartition, Value: line}, nil
	}
	key, value, ok := bytes.Cut(line, []byte(separator))
	if !ok {
		return nil, fmt.Errorf("missing key separator %q", separator)
	}
	return &kgo.Record{Partition: anyPartition, Key: key, Value: value}, nil
}
