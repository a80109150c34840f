package handlerstest

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"slices"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
)

type recording struct{ request, response []byte }

// recordings loads the codec's recorded exchanges with Apache Kafka 4.4.0.
var recordings = sync.OnceValues(func() (map[string]recording, error) {
	const path = "../codec/message/testdata/recorded.jsonl"
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) { // the test is in a subpackage
		f, err = os.Open("../" + path)
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	all := map[string]recording{}
	for d := json.NewDecoder(f); d.More(); {
		var r struct {
			ID       string
			Request  string `json:"request_hex"`
			Response string `json:"response_hex"`
		}
		if err := d.Decode(&r); err != nil {
			return nil, err
		}
		var e recording
		if e.request, err = hex.DecodeString(r.Request); err == nil {
			e.response, err = hex.DecodeString(r.Response)
		}
		if err != nil {
			return nil, err
		}
		all[r.ID] = e
	}
	return all, nil
})

// CompareRecorded replays a recorded request and compares the response with Kafka's,
// except for error messages and the fields in ignore.
func CompareRecorded(t *testing.T, p *Peer, name string, ignore ...string) {
	t.Helper()
	responses, err := recordings()
	if err != nil {
		t.Fatal(err)
	}
	recorded, ok := responses[name]
	if !ok {
		t.Errorf("%s is not recorded", name)
		return
	}
	key, version, _ := codec.PeekKey(recorded.request)
	api, _ := message.Lookup(key)
	response, err := p.Exchange(recorded.request)
	if err != nil {
		t.Errorf("%s: %v", name, err)
		return
	}
	read := func(frame []byte) codec.Message {
		_, body, err := codec.ParseResponseHeader(frame, api.FlexibleResponseHeader(version))
		m := api.NewResponse()
		if err == nil {
			err = codec.Decode(body, version, api.IsFlexible(version), m, 1<<20)
		}
		if err != nil {
			t.Fatal(err)
		}
		return m
	}
	ignored := cmp.FilterPath(func(path cmp.Path) bool {
		field, ok := path.Last().(cmp.StructField)
		return ok && (field.Name() == "ErrorMessage" || slices.Contains(ignore, field.Name()))
	}, cmp.Ignore())
	if diff := cmp.Diff(read(recorded.response), read(response), ignored, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("%s: response differs (-Kafka +kaasd): %s", name, diff)
	}
}

// RecordedDir is the log directory of the Kafka broker whose responses were recorded.
const RecordedDir = "/tmp/kraft-combined-logs"

// InRecordedDir makes the fixture report RecordedDir.
func InRecordedDir(s *Setup) { s.LogDir = RecordedDir }
