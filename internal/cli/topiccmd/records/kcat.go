package records

import (
	"encoding/json"
	"errors"
	"fmt"
)

// isKcat reports whether a line is an object as kcat -J prints it.
func isKcat(line []byte) bool {
	var fields struct{ Topic, Offset, Payload json.RawMessage }
	return json.Unmarshal(line, &fields) == nil && fields.Topic != nil && fields.Offset != nil && fields.Payload != nil
}

// parseKcat returns the fields of such a line under the names that writeJSON uses.
func parseKcat(line []byte) (map[string]json.RawMessage, error) {
	fields, err := parseObject(line, "topic", "partition", "offset", "tstype", "ts", "broker", "headers", "key", "payload")
	if err != nil {
		return nil, fmt.Errorf("output of kcat -J: %w", err)
	}
	fields["value"] = fields["payload"]
	fields["timestamp"] = fields["ts"]
	if isNull(fields["headers"]) {
		return fields, nil
	}
	var flat []json.RawMessage
	if json.Unmarshal(fields["headers"], &flat) != nil || len(flat)%2 != 0 {
		return nil, errors.New("output of kcat -J: headers: not an array of alternating keys and values")
	}
	var headers []jsonHeader
	for i := 0; i < len(flat); i += 2 {
		headers = append(headers, jsonHeader{flat[i], flat[i+1]})
	}
	fields["headers"], err = json.Marshal(headers)
	return fields, err
}
