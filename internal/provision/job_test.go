package provision

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
)

const version1Job = `{"version":1,"operation":"import","source":"5e1f","identity":{"id":"c","shards":16,"salt_key":"AQI=","first_epoch":3,"token":"t"}}`

func TestJobVersions(t *testing.T) {
	if j, err := decodeJob([]byte(version1Job)); err != nil || j.Operation != importOperation || j.Source != "5e1f" || j.Identity.FirstEpoch != 3 {
		t.Errorf("version 1: got %+v and error %v", j, err)
	}
	if _, err := decodeJob([]byte(`{"version":2,"source":[]}`)); err == nil || !strings.Contains(err.Error(), "version 2 is not supported") {
		t.Errorf("version 2: got %v, want an error that names the version", err)
	}
}

func FuzzJob(f *testing.F) {
	f.Add([]byte(version1Job))
	f.Fuzz(func(t *testing.T, value []byte) {
		j, err := decodeJob(value)
		if err != nil {
			return
		}
		if value, err = json.Marshal(j); err != nil {
			t.Fatal(err)
		}
		if again, err := decodeJob(value); err != nil || !reflect.DeepEqual(again, j) {
			t.Errorf("got %+v and error %v after a round trip, want %+v", again, err, j)
		}
	})
}
