package admin

import (
	"bytes"
	"encoding/json"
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
			if err := encodeJSON(&got, v); err != nil || got.String() != want.String() {
				t.Errorf("%T with %d items: got %s and the error %v, want %s", v, n, &got.Buffer, err, &want)
			}
			if got.largest > 2000 {
				t.Errorf("%T with %d items: got a write of %d bytes, want about one item", v, n, got.largest)
			}
		}
	}
}
