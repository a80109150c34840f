package kvtest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/storage/kv"
)

// Contract holds the tests that every kv.Store passes, by name. Each needs a store
// without keys or other writers.
var Contract = map[string]func(*testing.T, kv.Store){
	"Revisions":    testRevisions,
	"Conditions":   testConditions,
	"Ranges":       testRanges,
	"Limits":       testLimits,
	"LongList":     testLongList,
	"Watch":        testWatch,
	"Revoke":       testRevoke,
	"Expiry":       testExpiry,
	"Cancellation": testCancellation,
}

var one, two = []byte("1"), []byte("2")

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func apply(t *testing.T, s kv.Store, ops ...kv.Op) kv.Result {
	t.Helper()
	r, err := s.Txn(t.Context(), kv.Txn{Then: ops})
	check(t, err)
	return r
}

func listKeys(t *testing.T, s kv.Store, prefix string) (keys []string) {
	t.Helper()
	entries, _, err := s.List(t.Context(), prefix)
	check(t, err)
	for _, e := range entries {
		keys = append(keys, e.Key)
	}
	return keys
}

func testRevisions(t *testing.T, s kv.Store) {
	first := apply(t, s, kv.Put("a", one), kv.Put("empty", []byte{})).Revision
	got := apply(t, s, kv.Get("a"), kv.Put("a", two), kv.Get("a"), kv.Get("empty"), kv.Get("missing"))
	equal(t, "result", got, kv.Result{Succeeded: true, Revision: first + 1, Entries: []kv.Entry{
		{Key: "a", Value: one, Created: first, Modified: first},
		{Key: "a", Value: two, Created: first, Modified: first + 1},
		{Key: "empty", Created: first, Modified: first},
		{Key: "missing"},
	}})
	equal(t, "revision without a change", apply(t, s, kv.Delete("missing")).Revision, first+1)
	apply(t, s, kv.Delete("a"))
	apply(t, s, kv.Put("a", one))
	entries, revision, err := s.List(t.Context(), "a")
	check(t, err)
	equal(t, "recreated key", entries, []kv.Entry{{Key: "a", Value: one, Created: first + 3, Modified: first + 3}})
	equal(t, "revision of the list", revision, first+3)
}

func testConditions(t *testing.T, s kv.Store) {
	created := apply(t, s, kv.Put("a", two)).Revision
	modified := apply(t, s, kv.Put("a", one)).Revision
	for want, conds := range map[bool][]kv.Cond{
		true: {
			kv.ValueEqual("a", one), kv.ValueLess("a", two), kv.ValueLess("a", []byte("10")),
			kv.CreatedAt("a", created), kv.ModifiedAt("a", modified), kv.Missing("b"), kv.ModifiedAt("b", 0),
		},
		false: {
			kv.ValueEqual("a", two), kv.ValueLess("a", one), kv.ValueEqual("b", nil), kv.ValueLess("b", one),
			kv.CreatedAt("a", modified), kv.ModifiedAt("a", created), kv.Missing("a"),
		},
	} {
		for _, c := range conds {
			txn := kv.Txn{If: []kv.Cond{kv.Missing("c"), c}}
			r, err := s.Txn(t.Context(), txn)
			check(t, err)
			equal(t, fmt.Sprintf("%+v alone", c), r, kv.Result{Succeeded: want, Revision: modified})
			txn.Then, txn.Else = []kv.Op{kv.Get("true")}, []kv.Op{kv.Get("false")}
			r, err = s.Txn(t.Context(), txn)
			check(t, err)
			equal(t, fmt.Sprintf("branch of %+v", c), r.Entries, []kv.Entry{{Key: fmt.Sprint(want)}})
		}
	}
}

func testRanges(t *testing.T, s kv.Store) {
	for _, key := range []string{"a0", "a/3", "a/\xff\x01", "a/1", "a", "a/2"} {
		apply(t, s, kv.Put(key, one))
	}
	equal(t, "keys with a prefix", listKeys(t, s, "a/"), []string{"a/1", "a/2", "a/3", "a/\xff\x01"})
	equal(t, "keys with a binary prefix", listKeys(t, s, "a/\xff"), []string{"a/\xff\x01"})
	apply(t, s, kv.DeleteRange("a/1", "a/3"), kv.Delete("a"))
	equal(t, "remaining keys", listKeys(t, s, ""), []string{"a/3", "a/\xff\x01", "a0"})
}

func puts(n int) (ops []kv.Op) {
	for i := range n {
		ops = append(ops, kv.Put(fmt.Sprintf("%04d", i), one))
	}
	return ops
}

func testLimits(t *testing.T, s kv.Store) {
	for name, ops := range map[string][]kv.Op{
		"too many operations":    puts(kv.MaxOps + 1),
		"too many bytes":         {kv.Put("a", make([]byte, 2*kv.MaxBytes))},
		"two puts of a key":      {kv.Put("a", one), kv.Put("a", two)},
		"put in a deleted range": {kv.DeleteRange("a", "c"), kv.Put("b", one)},
	} {
		if _, err := s.Txn(t.Context(), kv.Txn{Then: ops}); err == nil {
			t.Errorf("%s: got no error", name)
		}
	}
	equal(t, "keys after rejected transactions", listKeys(t, s, ""), nil)
	// Together the values exceed gRPC's default limit for a response.
	keys := []string{"a", "b", "c", "d", "e"}
	for _, key := range keys {
		apply(t, s, kv.Put(key, bytes.Repeat(one, kv.MaxBytes-len(key))))
	}
	equal(t, "keys of the largest values", listKeys(t, s, ""), keys)
}

func testLongList(t *testing.T, s kv.Store) {
	var want []string
	for ops := range slices.Chunk(puts(2500), kv.MaxOps) {
		apply(t, s, ops...)
		for _, op := range ops {
			want = append(want, op.Key)
		}
	}
	equal(t, "keys", listKeys(t, s, ""), want)
}

func testWatch(t *testing.T, s kv.Store) {
	start := apply(t, s, kv.Put("w/old", one)).Revision
	apply(t, s, kv.Put("w/b", one), kv.Put("other", one), kv.Delete("w/old"))
	var got [][]kv.Event
	for events, err := range s.Watch(t.Context(), "w/", start) {
		check(t, err)
		if got = append(got, events); len(got) == 2 {
			break
		}
		apply(t, s, kv.Put("other", two))
		apply(t, s, kv.Put("w/b", two))
	}
	equal(t, "events", got, [][]kv.Event{
		{
			{Key: "w/b", Value: one, Created: start + 1, Modified: start + 1},
			{Key: "w/old", Modified: start + 1, Deleted: true},
		},
		{{Key: "w/b", Value: two, Created: start + 1, Modified: start + 3}},
	})
}

func testRevoke(t *testing.T, s kv.Store) {
	l, err := s.Grant(t.Context(), time.Hour)
	check(t, err)
	apply(t, s, kv.PutLeased("a", one, l), kv.PutLeased("b", one, l), kv.PutLeased("detached", one, l))
	before := apply(t, s, kv.Put("detached", two)).Revision
	check(t, s.Renew(t.Context(), l))
	check(t, s.Revoke(t.Context(), l))
	check(t, s.Revoke(t.Context(), l))
	equal(t, "revision", apply(t, s).Revision, before+1)
	_, err = s.Txn(t.Context(), kv.Txn{Then: []kv.Op{kv.Put("c", one), kv.PutLeased("a", one, l)}})
	for call, err := range map[string]error{"Txn": err, "Renew": s.Renew(t.Context(), l)} {
		if !errors.Is(err, kv.ErrLeaseExpired) {
			t.Errorf("%s with a revoked lease: got %v, want %v", call, err, kv.ErrLeaseExpired)
		}
	}
	equal(t, "keys", listKeys(t, s, ""), []string{"detached"})
}

func testExpiry(t *testing.T, s kv.Store) {
	const ttl = 3900 * time.Millisecond
	l, err := s.Grant(t.Context(), ttl)
	check(t, err)
	written := apply(t, s, kv.PutLeased("a", one, l)).Revision
	time.Sleep(ttl / 5)
	renewed := time.Now()
	check(t, s.Renew(t.Context(), l))
	for events, err := range s.Watch(t.Context(), "", written) {
		check(t, err)
		equal(t, "events", events, []kv.Event{{Key: "a", Modified: written + 1, Deleted: true}})
		break
	}
	if got := time.Since(renewed); got < ttl {
		t.Errorf("the lease expired %v after its renewal, want at least %v", got, ttl)
	}
}

func testCancellation(t *testing.T, s kv.Store) {
	written := apply(t, s, kv.Put("a", one)).Revision
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	errs := map[string]error{"Watch": nil}
	for _, errs["Watch"] = range s.Watch(ctx, "", written-1) {
		cancel()
	}
	_, errs["Txn"] = s.Txn(ctx, kv.Txn{Then: []kv.Op{kv.Delete("a")}})
	_, _, errs["List"] = s.List(ctx, "")
	_, errs["Grant"] = s.Grant(ctx, time.Hour)
	errs["Renew"], errs["Revoke"] = s.Renew(ctx, 1), s.Revoke(ctx, 1)
	for call, err := range errs {
		if !errors.Is(err, context.Canceled) {
			t.Errorf("%s: got %v, want %v", call, err, context.Canceled)
		}
	}
}
