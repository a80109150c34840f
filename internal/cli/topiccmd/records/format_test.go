package records

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
	"time"

	"kaasd/internal/input/textfile"
)

func FuzzJSONRoundTrip(f *testing.F) {
	f.Add("{\"key\":\"\",\"value\":{\"base64\":\"/w==\"}}\r\n{\"value\":null,\"headers\":[{\"key\":\"h\"}]}")
	f.Add("\xff\xfe{\x00}\x00\r\x00\n\x00")
	f.Fuzz(func(t *testing.T, input string) {
		lines := textfile.NewLineReader(strings.NewReader(input), 1000)
		for line, err := lines.Next(); err == nil; line, err = lines.Next() {
			r, err := parseJSON(line)
			if err != nil {
				continue
			}
			r.Partition = 0
			if r.Timestamp.IsZero() {
				r.Timestamp = time.UnixMilli(1)
			}
			var out bytes.Buffer
			_ = writeJSON(&out, r)
			if again, err := parseJSON(out.Bytes()); err != nil || !reflect.DeepEqual(again, r) {
				t.Fatalf("%q: got %+v, %v, want %+v", line, again, err, r)
			}
		}
	})
}

func TestJSONThatWouldLoseDataIsRejected(t *testing.T) {
	for _, line := range []string{`{}`, `{"value":1}`, `{"value":"a","value":"b"}`, `{"value":"\udc80"}`, "{\"value\":\"\xff\"}", `{"value":""}{}`} {
		if _, err := parseJSON([]byte(line)); err == nil {
			t.Errorf("%q was accepted", line)
		}
	}
}
