package quota

import (
	"context"
	"encoding/binary"
	"math"
	"testing"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

// fuzzInput decodes fuzz bytes into request fields.
type fuzzInput []byte

func (f *fuzzInput) byte() byte {
	if len(*f) == 0 {
		return 0
	}
	b := (*f)[0]
	*f = (*f)[1:]
	return b
}

func (f *fuzzInput) float() float64 {
	var raw [8]byte
	*f = (*f)[copy(raw[:], *f):]
	return math.Float64frombits(binary.BigEndian.Uint64(raw[:]))
}

// text returns one of known, or arbitrary bytes.
func (f *fuzzInput) text(known ...string) string {
	n := int(f.byte())
	if n < len(known) {
		return known[n]
	}
	n = min(n%8, len(*f))
	text := string((*f)[:n])
	*f = (*f)[n:]
	return text
}

func (f *fuzzInput) name() *string {
	if f.byte()%4 == 0 {
		return nil
	}
	name := f.text("alice", "bob", "")
	return &name
}

// FuzzAlter checks in both models that each entity gets one result and that exactly the
// accepted entries are stored.
func FuzzAlter(f *testing.F) {
	f.Add([]byte("\x01\x01\x00\x01\x00\x01\x00\x00\x40\x8f\x40\x00\x00\x00\x00\x00"))
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, raw []byte) {
		in := fuzzInput(raw)
		var entries []Alteration
		for len(in) > 0 && len(entries) < 20 {
			var a Alteration
			for range in.byte() % 4 {
				a.Components = append(a.Components, model.Component{Type: in.text("user", "client-id", "ip"), Name: in.name()})
			}
			for range in.byte() % 4 {
				a.Ops = append(a.Ops, model.Op{
					Key: in.text(kafka.ProducerByteRate, kafka.ConsumerByteRate, kafka.RequestPercentage,
						kafka.ControllerMutationRate, kafka.ConnectionCreationRate, kafka.QuotaLifetime),
					Remove: in.byte()%2 == 1, Value: in.float(),
				})
			}
			entries = append(entries, a)
		}
		for _, e := range []*Enforcer{newEnforcer(), newKafka()} {
			e.lookup = fakeLookup
			checkAlter(t, e, entries)
		}
	})
}

func checkAlter(t *testing.T, e *Enforcer, entries []Alteration) {
	distinct := map[string]bool{}
	for _, a := range entries {
		distinct[model.EntityKey(e.model.Distinct(a.Components))] = true
	}
	results := e.Alter(context.Background(), time.Now(), entries, false)
	if len(results) != len(distinct) {
		t.Errorf("%d results for %d entities", len(results), len(distinct))
	}
	stored := 0
	for _, r := range results {
		if r.Err != nil {
			if r.Err.Code != kafka.InvalidRequest && r.Err.Code != kafka.InvalidConfig || r.Err.Message == "" {
				t.Errorf("rejected with %v", r.Err)
			}
			continue
		}
		if len(r.New) > 0 {
			stored++
		}
		for key, v := range r.New {
			if !(v > 0) || math.IsInf(v, 0) {
				t.Errorf("%s=%g was accepted", key, v)
			}
		}
		entity := model.EntityOf(r.Components)
		e.Client(entity.User.Name, entity.ClientID.Name).Charge(model.Produce, 1<<20, time.Now())
		e.Admit("L", peer, time.Now())
	}
	if all, err := e.Describe(model.Filter{}); err != nil || len(all) != stored {
		t.Errorf("described %d entities (%v), want %d", len(all), err, stored)
	}
}

// FuzzAddress checks that parsed addresses round-trip.
func FuzzAddress(f *testing.F) {
	for _, name := range []string{"1.2.3.4", "1.2.3", "[::1]", "fe80::1%1", "010.0.0.1", "16909060", "::ffff:1.2.3.4", "a.b", "1..", ""} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		a, ok := model.ParseAddress(name)
		if !ok {
			return
		}
		if again, ok := model.ParseAddress(a.String()); !ok || again != a || model.Canonical(a) != a {
			t.Errorf("%q parses as %v, which parses as %v", name, a, again)
		}
		if model.IsHost(name) {
			t.Errorf("%q is both a host name and the address %v", name, a)
		}
	})
}

// FuzzDescribe checks that a filter either fails with an expected code or returns
// well-formed entries.
func FuzzDescribe(f *testing.F) {
	f.Add([]byte("\x00\x00\x01\x00"))
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, raw []byte) {
		in := fuzzInput(raw)
		filter := model.Filter{Strict: in.byte()%2 == 1}
		for len(in) > 0 && len(filter.Components) < 5 {
			filter.Components = append(filter.Components, model.FilterComponent{
				Type: in.text("user", "client-id", "ip"), Match: int8(in.byte()), Name: in.name(),
			})
		}
		e := newEnforcer()
		if in.byte()%2 == 1 {
			e = newKafka()
		}
		e.SetCredentials(map[string]model.Limits{"alice": {kafka.ProducerByteRate: 1}, "bob": {kafka.ConsumerByteRate: 2}}, nil)
		entries, err := e.Describe(filter)
		if code := kafka.CodeOf(err); err != nil && (code != kafka.InvalidRequest && code != kafka.UnsupportedVersion || entries != nil) {
			t.Errorf("got %v with %v", err, entries)
		}
		for _, entry := range entries {
			if len(entry.Components) != 1 || len(entry.Values) != 1 {
				t.Errorf("got %+v", entry)
			}
		}
	})
}
