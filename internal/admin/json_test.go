package admin

import (
	"bytes"
	"encoding/json"
	"net/http/httptest"
	"testing"

	"kaasd/internal/quota/report"
)

// largestWrite is a buffer that records the size of its largest write.
type largestWrite struct {
	bytes.Buffer
	largest int
}

func (w *largestWrite) Write(p []byte) (int, error) {
	w.largest = max(w.largest, len(p))
	return w.Buffer.Write(p)
}

func TestJSONIsWrittenItemByItem(t *testing.T) {
	for _, n := range []int{0, 1, 2, 3, 1000} {
		groups := make([]Group, n)
		for i := range groups {
			groups[i] = Group{Name: `<"groups":[]>`, Lag: int64(i), Topics: []TopicLag{{}, {}}}
		}
		for _, v := range []any{
			Groups{Groups: groups, Brokers: &Coverage{}},
			Tenants{Tenants: make([]Tenant, 1), Budgets: make([]Holding, n)},
			Policy{Pools: make([]report.PoolStatus, n)},
			Resolution{},
		} {
			var want bytes.Buffer
			encoder := json.NewEncoder(&want)
			encoder.SetEscapeHTML(false)
			if err := encoder.Encode(v); err != nil {
				t.Fatal(err)
			}
			var got largestWrite
			if err := encodeJSON(&got, v, 0); err != nil || got.String() != want.String() {
				t.Errorf("%T with %d items: got %s and the error %v, want %s", v, n, &got.Buffer, err, &want)
			}
			if got.largest > 2000 {
				t.Errorf("%T with %d items: got a write of %d bytes, want about one item", v, n, got.largest)
			}
		}
	}
}

// countedItem counts how often it is encoded.
type countedItem struct{ calls *int }

func (i countedItem) MarshalJSON() ([]byte, error) {
	*i.calls++
	return []byte("\"\u202e\""), nil
}

func TestReplyIsEncodedOnceWhereverItsMeasuringStops(t *testing.T) {
	type list struct{ Items []countedItem }
	for _, n := range []int{1, 6} {
		v := list{make([]countedItem, n)}
		for i := range v.Items {
			v.Items[i].calls = new(0)
		}
		want := httptest.NewRecorder()
		writeJSON(want, v)
		for most := range int64(120) {
			last := v.Items[n-1].calls
			*last = 0
			r, got := jsonReply(v), httptest.NewRecorder()
			size := r.bytes(most)
			r.write(got)
			if got.Body.String() != want.Body.String() || n > 2 && *last != 1 {
				t.Fatalf("%d items, up to %d bytes: got %q after %d encodings, want %q after one", n, most, got.Body, *last, want.Body)
			}
			if whole := jsonReply(v).bytes(1 << 20); size != whole && size <= most {
				t.Errorf("%d items, up to %d bytes: got the size %d, want %d or more than the limit", n, most, size, whole)
			}
		}
	}
}
