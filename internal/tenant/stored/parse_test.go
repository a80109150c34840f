package stored

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// The keys of a released format must never change: its release could not replay a new one.
func TestKeysOfEachFormat(t *testing.T) {
	got := map[int][]string{}
	for _, key := range Keys {
		got[key.Format] = append(got[key.Format], key.Name)
	}
	for _, key := range TotalKeys {
		got[key.Format] = append(got[key.Format], "broker."+key.Name)
	}
	want := map[int][]string{
		3: strings.Fields(`users admins prefix access namespace produce fetch burst request weight mode
			max_storage max_partitions max_groups max_transactional_ids max_connections
			broker.produce broker.fetch broker.mode`),
		4: {"restricted", "protected", "imports", "self_service"},
		5: {"total_retention"},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestStoredValueThatAnEditWouldRejectStillLoads(t *testing.T) {
	for key, value := range map[string]string{
		"users":   "a,User:b",
		"prefix":  strings.Repeat("p", 300),
		"burst":   "2h",
		"weight":  "0.00001",
		"produce": "2000TiB",
	} {
		configs := map[string]string{"users": "a", key: value}
		var invalid *KeyError
		if _, err := Parse("a", configs); !errors.As(err, &invalid) || invalid.Key != key || invalid.Tenant != "a" {
			t.Errorf("new %s: got %v, want an error that carries the key", key, err)
		}
		loaded, err := Load("a", configs)
		if err != nil {
			t.Fatalf("stored %s: %v", key, err)
		}
		if key == "produce" && loaded.Produce != 2000<<40 {
			t.Errorf("got the rate %v, want %s", loaded.Produce, value)
		}
		mustEdit(t, NewSet(nil).With("a", loaded), "a.fetch=1MiB;a.users=c,"+configs["users"])
	}
}

func TestLoadRejectsWhatItCannotEnforce(t *testing.T) {
	for key, value := range map[string]string{
		"future": "x", "prefix": "__", "access": "none", "produce": "fast", "namespace": "true", "admins": "b",
	} {
		if _, err := Load("a", map[string]string{"users": "a", key: value}); err == nil {
			t.Errorf("%s=%s was loaded", key, value)
		}
	}
}
