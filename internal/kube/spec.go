package kube

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"kaasd/internal/credstore"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
)

var scramMechanisms = map[string]kafka.ScramMechanism{
	credstore.AuthScramSHA256: kafka.ScramSHA256,
	credstore.AuthScramSHA512: kafka.ScramSHA512,
}

// userSpec is the validated spec of a KafkaUser.
type userSpec struct {
	authType      string
	password      secretKey // zero if the password is generated
	quotas        quotas
	authorization authorization
	ignored       []string // sorted paths of the fields that have no effect
}

// secretKey selects a value of a Secret.
type secretKey struct{ name, key string }

// maxByteRate is the largest integer below which a float64 represents every integer.
const maxByteRate = 1 << 53

// parseSpec validates a spec and returns its first error. It does not rely on the CRD's
// schema, which may come from another project.
func parseSpec(raw json.RawMessage) (userSpec, error) {
	var r specReader
	root := r.open("spec", raw)
	spec := userSpec{authType: credstore.AuthExternal}
	if auth := root.object("authentication"); auth.present() {
		spec.authType, spec.password = readAuthentication(auth)
	}
	spec.authorization = parseAuthorization(root.take("authorization"))
	q := root.object("quotas")
	spec.quotas = quotas{
		Produce:  readByteRate(q, "producerMaxByteRatePerBroker", "producerByteRate"),
		Fetch:    readByteRate(q, "consumerMaxByteRatePerBroker", "consumerByteRate"),
		Request:  q.integer("requestPercentage", math.MaxInt32),
		Mutation: q.number("controllerMutationRate", math.MaxInt32),
		Mode:     readPoolKey(q, "mode", tenant.ParseMode),
		Burst:    readPoolKey(q, "burst", tenant.ParseBurst),
	}
	if r.err != nil {
		return userSpec{}, r.err
	}
	spec.ignored = r.unread()
	return spec, nil
}

func readAuthentication(auth specObject) (authType string, password secretKey) {
	switch authType = auth.text("type"); authType {
	case credstore.AuthScramSHA256, credstore.AuthScramSHA512:
		if source := auth.object("password"); source.present() {
			ref := source.object("valueFrom").object("secretKeyRef")
			password = secretKey{ref.text("name"), ref.text("key")}
		}
	case credstore.AuthTLS, "tls-external":
		authType = credstore.AuthTLS
	default:
		auth.fail("type", "%.64q is not supported (use scram-sha-512, scram-sha-256, tls or tls-external)", authType)
	}
	return authType, password
}

// readByteRate reads a quota that has both kaasd's name and Strimzi's.
func readByteRate(q specObject, name, alias string) int64 {
	a, b := q.integer(name, maxByteRate), q.integer(alias, maxByteRate)
	if a != 0 && b != 0 && a != b {
		q.fail(name, "is %d, but %s is %d (set only one)", a, alias, b)
	}
	return cmp.Or(a, b)
}

// readPoolKey reads an optional string that takes the same values as the key of a pool.
func readPoolKey[T any](q specObject, name string, parse func(string) (T, error)) (text string) {
	raw := q.take(name)
	if raw == nil || string(raw) == "null" {
		return ""
	}
	if json.Unmarshal(raw, &text) != nil {
		q.fail(name, "must be a string, not %.40s", raw)
	} else if _, err := parse(text); err != nil {
		q.fail(name, "is %.40q: %v", text, err)
	}
	return text
}

// specReader keeps the first error and tracks which fields have been read.
type specReader struct {
	objects []specObject
	err     error
}

// specObject is a JSON object in a spec. An absent or null object has no fields.
type specObject struct {
	reader *specReader
	path   string
	fields map[string]json.RawMessage // those not read yet
}

func (r *specReader) open(path string, raw json.RawMessage) specObject {
	o := specObject{reader: r, path: path}
	if len(raw) > 0 && json.Unmarshal(raw, &o.fields) != nil {
		r.err = cmp.Or(r.err, fmt.Errorf("%s must be an object", path))
	}
	r.objects = append(r.objects, o)
	return o
}

func (r *specReader) unread() []string {
	var paths []string
	for _, o := range r.objects {
		for name := range o.fields {
			paths = append(paths, o.path+"."+name)
		}
	}
	slices.Sort(paths)
	return paths
}

func (o specObject) present() bool { return o.fields != nil }

func (o specObject) fail(name, format string, args ...any) {
	o.reader.err = cmp.Or(o.reader.err, fmt.Errorf("%s.%s %s", o.path, name, fmt.Sprintf(format, args...)))
}

func (o specObject) take(name string) json.RawMessage {
	defer delete(o.fields, name)
	return o.fields[name]
}

func (o specObject) object(name string) specObject {
	return o.reader.open(o.path+"."+name, o.take(name))
}

// text reads a required string.
func (o specObject) text(name string) (s string) {
	if json.Unmarshal(o.take(name), &s) != nil || s == "" {
		o.fail(name, "must be a non-empty string")
	}
	return s
}

// number reads an optional number in [0, highest].
func (o specObject) number(name string, highest float64) (v float64) {
	if raw := o.take(name); raw != nil && (json.Unmarshal(raw, &v) != nil || v < 0 || v > highest) {
		o.fail(name, "must be a number from 0 to %.0f, not %.40s", highest, raw)
	}
	return v
}

func (o specObject) integer(name string, highest float64) int64 {
	v := o.number(name, highest)
	if v != math.Trunc(v) {
		o.fail(name, "must be an integer, not %v", v)
	}
	return int64(v)
}
