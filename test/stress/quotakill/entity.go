package main

import (
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// defaultName represents the default entity, whose name is null on the wire.
const defaultName = "<default>"

// entity identifies a quota entity. Absent components are empty.
type entity struct{ user, client, ip string }

func (e entity) String() string {
	var parts []string
	for _, p := range e.parts() {
		parts = append(parts, p[0]+"="+p[1])
	}
	return strings.Join(parts, ",")
}

// parts returns the type and name of each component.
func (e entity) parts() (all [][2]string) {
	for _, p := range [][2]string{{"user", e.user}, {"client-id", e.client}, {"ip", e.ip}} {
		if p[1] != "" {
			all = append(all, p)
		}
	}
	return all
}

// set stores one component from a response.
func (e *entity) set(kind string, name *string) error {
	part := map[string]*string{"user": &e.user, "client-id": &e.client, "ip": &e.ip}[kind]
	if part == nil {
		return fmt.Errorf("unknown entity type %q", kind)
	}
	if *part = defaultName; name != nil {
		*part = *name
	}
	return nil
}

// values are the quotas of an entity.
type values map[string]float64

var (
	clientKeys = []string{"producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate"}
	ipKeys     = []string{"connection_creation_rate"}
)

func (e entity) keys() []string {
	if e.ip != "" {
		return ipKeys
	}
	return clientKeys
}

// change returns an entry that sets or removes random keys, and the resulting values.
// The quotas are large because some apply to this program's own clients.
func (e entity) change(old values) (kmsg.AlterClientQuotasRequestEntry, values) {
	entry := kmsg.NewAlterClientQuotasRequestEntry()
	for _, p := range e.parts() {
		c := kmsg.NewAlterClientQuotasRequestEntryEntity()
		c.Type = p[0]
		if p[1] != defaultName {
			c.Name = kmsg.StringPtr(p[1])
		}
		entry.Entity = append(entry.Entity, c)
	}
	changed := values{}
	for k, v := range old {
		changed[k] = v
	}
	keys := e.keys()
	for _, i := range rand.Perm(len(keys))[:1+rand.IntN(len(keys))] {
		op := kmsg.NewAlterClientQuotasRequestEntryOp()
		op.Key, op.Remove = keys[i], rand.IntN(3) == 0
		if delete(changed, op.Key); !op.Remove {
			op.Value = float64(10_000 + rand.IntN(1_000_000))
			changed[op.Key] = op.Value
		}
		entry.Ops = append(entry.Ops, op)
	}
	return entry, changed
}
