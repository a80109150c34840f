package quotafile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"kaasd/internal/cli/clientquota"
)

// parseJSON parses {"quotas":[...]} and ignores other members of the object.
func (p *parser) parseJSON(text []byte) {
	if err, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(text, new(json.RawMessage))); ok {
		// The message of err quotes the input.
		p.fail(1+bytes.Count(text[:max(err.Offset-1, 0)], []byte("\n")), errors.New("invalid or truncated JSON"))
		return
	}
	// The syntax is valid, so the decoder cannot fail. Reading tokens provides
	// the offset of each element.
	dec := json.NewDecoder(bytes.NewReader(text))
	token := func() json.Token { t, _ := dec.Token(); return t }
	value := func() (v json.RawMessage) { _ = dec.Decode(&v); return v }
	lines := lineCounter{text: text}
	hasList, hasOther := false, false
	for token(); dec.More(); {
		if token() != "quotas" {
			hasOther = true
			value()
			continue
		}
		switch token() {
		case nil:
		case json.Delim('['):
			hasList = true
			for dec.More() {
				element := value()
				p.addElement(lines.at(int(dec.InputOffset())-len(element)), element)
			}
			token()
		default:
			p.fail(lines.at(int(dec.InputOffset())), errNotList)
			return
		}
	}
	switch {
	case hasList:
	case hasOther:
		p.fail(0, errFormat)
	default:
		p.fail(0, ErrNoList)
	}
}

var errNotList = errors.New(`"quotas" must be a list`)

// lineCounter converts increasing offsets to line numbers.
type lineCounter struct {
	text     []byte
	offset   int
	newlines int // before offset
}

func (c *lineCounter) at(offset int) int {
	c.newlines += bytes.Count(c.text[c.offset:offset], []byte("\n"))
	c.offset = offset
	return c.newlines + 1
}

// element is an item of the "quotas" list, in one of three formats:
//
//	kaasd  {"entity":[{"type":"user","name":null}],"values":{"KEY":1}}
//	rpk    {"entity":[{"type":"user","name":"<default>"}],"values":[{"key":"KEY","values":"1"}]}
//	kcl    {"entity":"{user=<default>}","key":"KEY","value":1}
type element struct {
	Entity, Values, Value json.RawMessage
	Key                   string
}

func (p *parser) addElement(line int, data []byte) {
	if p.full() {
		return
	}
	var e element
	var q rawQuota
	err := json.Unmarshal(data, &e)
	switch {
	case err == nil && bytes.HasPrefix(e.Entity, []byte(`"`)):
		q, err = e.parseKcl()
	case err == nil && bytes.HasPrefix(e.Values, []byte("[")):
		q, err = e.parseRpk()
	case err == nil && bytes.HasPrefix(e.Values, []byte("{")):
		q, err = e.parseKaasd()
	default:
		err = errors.New(`expected an object with "entity" and "values"`)
	}
	if err != nil {
		p.fail(line, err)
		return
	}
	p.add(line, q)
}

func (e element) parseKaasd() (q rawQuota, err error) {
	var values map[string]json.RawMessage
	if err := json.Unmarshal(e.Values, &values); err != nil {
		return q, err
	}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		q.limits = append(q.limits, rawLimit{key, scalarText(values[key])})
	}
	q.entity, err = parseComponents(e.Entity)
	return q, err
}

func (e element) parseRpk() (q rawQuota, err error) {
	var values []struct {
		Key    string
		Values json.RawMessage
	}
	if json.Unmarshal(e.Values, &values) != nil {
		return q, errors.New(`each item of "values" must be an object with "key" and "values"`)
	}
	for _, v := range values {
		q.limits = append(q.limits, rawLimit{v.Key, scalarText(v.Values)})
	}
	q.entity, err = parseComponents(e.Entity)
	resolveDefaults(q.entity)
	return q, err
}

func (e element) parseKcl() (q rawQuota, err error) {
	if e.Key == "" {
		return q, errors.New(`missing "key"`)
	}
	q.limits = []rawLimit{{e.Key, scalarText(e.Value)}}
	text, opened := strings.CutPrefix(scalarText(e.Entity), "{")
	text, closed := strings.CutSuffix(text, "}")
	for part := range strings.SplitSeq(text, ", ") {
		// Names such as "CN=a, O=b" contain commas too, so a component starts
		// only at a lowercase type.
		entityType, name, ok := strings.Cut(part, "=")
		starts := ok && entityType != "" && strings.Trim(entityType, "abcdefghijklmnopqrstuvwxyz-") == ""
		switch {
		case !opened || !closed || !starts && len(q.entity) == 0:
			return q, errors.New(`"entity" must have the form {type=name}`)
		case starts:
			q.entity = append(q.entity, clientquota.Component{Type: entityType, Name: &name})
		default:
			*q.entity[len(q.entity)-1].Name += ", " + part
		}
	}
	resolveDefaults(q.entity)
	return q, nil
}

func parseComponents(data []byte) (clientquota.Entity, error) {
	var components []struct {
		Type string
		Name json.RawMessage
	}
	if json.Unmarshal(data, &components) != nil {
		return nil, errors.New(`"entity" must be a list of objects with "type" and "name"`)
	}
	entity := make(clientquota.Entity, len(components))
	for i, c := range components {
		entity[i].Type = c.Type
		// An omitted name is an error. Treating it as the default entity would
		// apply the quota to every client.
		if json.Unmarshal(c.Name, &entity[i].Name) != nil {
			return nil, fmt.Errorf(`the "name" of entity type %q must be a string or null`, c.Type)
		}
	}
	return entity, nil
}

// resolveDefaults replaces the placeholder that rpk and kcl print for a default entity.
func resolveDefaults(entity clientquota.Entity) {
	for i, c := range entity {
		if c.Name != nil && *c.Name == "<default>" {
			entity[i].Name = nil
		}
	}
}

// scalarText returns the content of a string, "" for null, and any other JSON as is.
func scalarText(data []byte) (text string) {
	if json.Unmarshal(data, &text) != nil {
		return string(data)
	}
	return text
}
