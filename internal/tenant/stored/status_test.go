package stored

import (
	"encoding/json"
	"math"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func decodeStatus(t *testing.T, text string) (s Status) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &s); err != nil {
		t.Fatal(err)
	}
	return s
}

func TestSmallStatusIsEncodedWhole(t *testing.T) {
	want := Status{
		Broker: 2, Mode: "enforce", WindowSeconds: 10,
		Rates:        []RateStatus{{Quota: "produce", Rate: 9, Limit: 10, UsedMostBy: &HeaviestApplication{"shop", "checkout-*", 8}}},
		Resources:    []ResourceStatus{{Resource: "storage", Unit: "bytes", Used: 5, Limit: 5, Rejections: 1, Rejecting: true}},
		Users:        []UserStatus{{"shop", 2}, {"shop.v2", 1}},
		Applications: []ApplicationStatus{{User: "shop", Application: "checkout-*"}, {User: "shop", Application: "cart"}},
	}
	if diff := cmp.Diff(want, decodeStatus(t, want.Encode())); diff != "" {
		t.Error(diff)
	}
}

func TestStatusFitsIntoAKafkaString(t *testing.T) {
	const entries = 2000
	// JSON needs six bytes for each byte of the last three.
	for _, name := range []string{"a", strings.Repeat("\x01", 32767), strings.Repeat("\xff", 300), strings.Repeat("<", 300)} {
		heaviest := &HeaviestApplication{User: name, Application: name}
		s := Status{Rates: []RateStatus{{UsedMostBy: heaviest}, {UsedMostBy: heaviest}, {UsedMostBy: heaviest}}}
		for i := range entries {
			s.Users = append(s.Users, UserStatus{User: name, Connections: i})
			s.Applications = append(s.Applications, ApplicationStatus{User: name, Application: name, Clients: i})
		}
		text := s.Encode()
		if len(text) >= math.MaxInt16 {
			t.Errorf("name %.9q: got %d bytes", name, len(text))
		}
		got := decodeStatus(t, text)
		if len(got.Users) == 0 || len(got.Users)+got.OmittedUsers != entries {
			t.Errorf("name %.9q: got %d users and %d omitted", name, len(got.Users), got.OmittedUsers)
		}
		if len(got.Applications) == 0 || len(got.Applications)+got.OmittedApplications != entries {
			t.Errorf("name %.9q: got %d applications and %d omitted", name, len(got.Applications), got.OmittedApplications)
		}
		if s.Users[0].User != name || heaviest.User != name {
			t.Errorf("name %.9q: Encode changed its receiver", name)
		}
	}
}
