package tenantfile

import (
	"strings"
	"testing"
)

func TestOnlyALongerRetentionAppliesWhileItsEntryIsPending(t *testing.T) {
	const pending = "name: a, prefix: other., produce: 1MiB"
	f := newFixture(t, "name: a, total_retention: 100GiB")
	for _, step := range []struct{ byCommand, keys, want string }{
		{"", ", total_retention: 90GiB", "100GiB"},
		{"", ", total_retention: 200GiB", "200GiB"},
		{"110GiB", ", total_retention: 200GiB", "110GiB"}, // the file has not changed the key since
		{"", ", total_retention: 150GiB", "150GiB"},
		{"", "", ""},
		{"", ", total_retention: 1TiB", ""},
	} {
		if step.byCommand != "" {
			f.set("a", "total_retention", step.byCommand)
		}
		f.declare(pending + step.keys)
		f.want("a", "total_retention", step.want)
		f.want("a", "produce", "")
		f.wantPending("a:names")
	}
}

func TestBadTotalRetentionChangesNothing(t *testing.T) {
	f := newFixture(t, "name: a, total_retention: 16MiB")
	for _, value := range []string{"100", "16777215", "0", "-1", "7d", "NaN", "1e30", `""`, "null", "[1GiB]", `1GiB, prefix: ""`} {
		err := f.write(fileOf("name: a, total_retention: " + value))
		if err == nil || !strings.Contains(err.Error(), "total_retention") {
			t.Errorf("%s: got %v, want an error that names the key", value, err)
		}
		f.want("a", "total_retention", "16MiB")
	}
}

func TestTotalRetentionAboveHalfOfMaxStorageIsAWarning(t *testing.T) {
	for total, want := range map[string]int{"100GiB": 0, "101GiB": 1} {
		got := 0
		_, err := ParseAndWarn([]byte(fileOf("name: a, max_storage: 200GiB, total_retention: "+total)), func(string) { got++ })
		if err != nil || got != want {
			t.Errorf("%s: got %d warnings and %v, want %d and no error", total, got, err, want)
		}
	}
}
