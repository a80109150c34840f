package metadata

import (
	"maps"
	"testing"

	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
)

func TestOriginIsHiddenAndOutlivesConfigChanges(t *testing.T) {
	origin := Origin{Creator: tenant.Owner{User: "CN=a b,%41", ClientID: "\xff\n"}, ReplicationFactor: 3, AutoCreated: true}
	configs := map[string]string{"segment.ms": "60000"}
	log := &memoryLog{}
	s := open(t, log)
	expect := func(when string, s *Store) {
		t.Helper()
		got, _ := s.Image().Topic("t")
		if got.Origin != origin || !maps.Equal(got.Configs, configs) {
			t.Errorf("%s: got %+v and %v, want %+v and %v", when, got.Origin, got.Configs, origin, configs)
		}
	}
	id := kafka.TopicID{1}
	commit(t, s, TopicCreated{Name: "t", ID: id, Partitions: 1, Configs: origin.With(configs)})
	expect("after creation", s)

	origin.FirstWriter = tenant.Owner{User: "first", ClientID: "%"}
	for _, writer := range []tenant.Owner{origin.FirstWriter, {User: "second"}} {
		if _, err := s.Update(t.Context(), func(d *Draft) error { return d.SetFirstWriter(id, writer) }); err != nil {
			t.Fatal(err)
		}
		expect("after a write by "+writer.User, s)
	}

	configs = nil
	commit(t, s, TopicConfigsSet{ID: id}, PartitionsAdded{ID: id, Partitions: 2})
	expect("after removing all configs", s)
	expect("after a replay", open(t, log))

	if err := forceSnapshot(s); err != nil {
		t.Fatal(err)
	}
	expect("after a snapshot", open(t, log))

	for name := range origin.With(nil) {
		if _, err := ParseTopicConfig(name, "1"); kafka.CodeOf(err) != kafka.InvalidConfig {
			t.Errorf("setting %s: got %v, want INVALID_CONFIG", name, err)
		}
	}
}
