package metadata

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
)

// encodePayload encodes changes for the shared log. Each takes one line: its kind, a
// space, and the change as a JSON object.
func encodePayload(changes []Change) ([]byte, error) {
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	for _, c := range changes {
		b.WriteString(c.kind() + " ")
		if err := encoder.Encode(c); err != nil {
			return nil, fmt.Errorf("encode %s: %w", c.kind(), err)
		}
	}
	return b.Bytes(), nil
}

var errIncomplete = errors.New("the metadata contains changes from a newer version, which would be lost (upgrade kaasd)")

// snapshotPayload encodes the whole image.
func (m *Image) snapshotPayload() ([]byte, error) {
	if m.incomplete {
		return nil, errIncomplete
	}
	return encodePayload(m.snapshotChanges())
}

// withPayloads returns the image that results from payloads; see sharedlog.ApplyFunc.
// As in a replay, no check depends on this broker's settings, so all brokers agree.
func (m *Image) withPayloads(payloads [][]byte, reset bool) (*Image, error) {
	d := m.edit()
	var decoder strictDecoder
	for _, payload := range payloads {
		for line := range bytes.Lines(payload) {
			kind, value, _ := bytes.Cut(bytes.TrimSuffix(line, []byte("\n")), []byte(" "))
			decode, known := decoders[string(kind)]
			if !known {
				d.incomplete = true
				continue
			}
			c, complete, err := decode(&decoder, value)
			if err == nil {
				err = c.apply(d)
			}
			if err != nil {
				return nil, fmt.Errorf("%s: %w", kind, err)
			}
			d.incomplete = d.incomplete || !complete
		}
	}
	if reset {
		d.continueFrom(m)
	}
	return d.done(), nil
}

// continueFrom makes a draft that was rebuilt from a snapshot comparable with the image
// that it replaces: versions rise, and equal quotas count as unchanged.
func (d *Draft) continueFrom(old *Image) {
	d.topicsVersion, d.aclsVersion, d.scramVersion = old.topicsVersion+1, old.aclsVersion+1, old.scramVersion+1
	for e, before := range old.quotas.all() {
		if q, ok := d.quotas.get(e); ok && q.equal(before) {
			d.quotas.put(e, before)
		}
	}
}
