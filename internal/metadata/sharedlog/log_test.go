package sharedlog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/object/objecttest"
)

// stores are the etcd and the bucket of a test.
type stores struct {
	t      *testing.T
	kv     *kvtest.Memory
	bucket *objecttest.Memory
}

// simulate runs a test in virtual time.
func simulate(t *testing.T, test func(*testing.T, stores)) {
	synctest.Test(t, func(t *testing.T) { test(t, stores{t, kvtest.NewMemory(), objecttest.NewMemory()}) })
}

// client is a user of the log whose state is a list of words.
type client struct {
	*Log
	t      *testing.T
	kv     *kvtest.Faulty
	bucket *objecttest.Faulty

	mu    sync.Mutex
	words []string
}

func (s stores) connect() *client {
	c := &client{t: s.t, kv: kvtest.NewFaulty(s.kv), bucket: objecttest.NewFaulty(s.bucket)}
	c.Log = New(c.kv, c.bucket, func(payloads [][]byte, reset bool) error {
		c.mu.Lock()
		defer c.mu.Unlock()
		if reset {
			c.words = nil
		}
		for _, p := range payloads {
			c.words = append(c.words, strings.Fields(string(p))...)
		}
		return nil
	})
	return c
}

func (s stores) open() *client {
	c := s.connect()
	must(s.t, c.Create(s.t.Context(), nil))
	return c
}

// saved returns the state that the bucket holds.
func (s stores) saved() (string, error) {
	c := s.connect()
	_, err := ReadSaved(s.t.Context(), s.bucket, c.apply)
	return c.state(), err
}

func (s stores) change(ops ...kv.Op) {
	_, err := s.kv.Txn(s.t.Context(), kv.Txn{Then: ops})
	must(s.t, err)
}

func (c *client) state() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return strings.Join(c.words, " ")
}

func (c *client) add(word string) error { return c.Append(c.t.Context(), c.Head(), []byte(word)) }

func (c *client) snapshot(padding string) error {
	head := c.Head()
	return c.AppendSnapshot(c.t.Context(), head, []byte(c.state()+padding))
}

func (c *client) expect(want string) {
	c.t.Helper()
	must(c.t, c.CatchUp(c.t.Context()))
	if got := c.state(); got != want {
		c.t.Fatalf("got state %q, want %q", got, want)
	}
}

// nextCall injects a fault into the client's next call to etcd.
func (c *client) nextCall(f fault.Fault) {
	c.kv.SetHook(func(kvtest.Call) fault.Fault {
		c.kv.SetHook(nil)
		return f
	})
}

// large is padding that moves a payload to the bucket.
var large = strings.Repeat(" ", maxInline)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got error %v, want one with %q", err, text)
	}
}

func TestStaleWriterConflicts(t *testing.T) {
	simulate(t, func(t *testing.T, s stores) {
		a, b := s.open(), s.open()
		must(t, a.add("same"))
		wantError(t, b.add("same"), ErrConflict.Error())
		must(t, a.snapshot(""), a.snapshot("")) // frees the key that b would write
		wantError(t, b.add("late"), ErrConflict.Error())
		b.expect("same")
	})
}

func TestUnknownOutcomeIsSettled(t *testing.T) {
	for _, f := range []fault.Fault{
		{Outcome: fault.Fail}, {Outcome: fault.LoseReply},
		{Outcome: fault.ApplyLate, Delay: retryDelay / 2}, {Outcome: fault.ApplyLate, Delay: time.Second},
	} {
		simulate(t, func(t *testing.T, s stores) {
			a := s.open()
			a.nextCall(f)
			must(t, a.add("one"), a.add("two"))
			time.Sleep(time.Minute)
			a.expect("one two")
			s.open().expect("one two")
		})
	}
}

// A conflict would make the caller commit its change a second time.
func TestTrimmedOutcomeIsNoConflict(t *testing.T) {
	simulate(t, func(t *testing.T, s stores) {
		a := s.open()
		a.nextCall(fault.Fault{Outcome: fault.LoseReply, After: func() {
			b := s.open()
			must(t, b.snapshot(""), b.snapshot(""))
		}})
		wantError(t, a.add("one"), "trimmed before the outcome")
		a.expect("one")
	})
}

func TestReadSurvivesTrimming(t *testing.T) {
	simulate(t, func(t *testing.T, s stores) {
		a, b := s.open(), s.open()
		for i := range 2 * kv.MaxOps {
			must(t, a.add(fmt.Sprint(i)))
		}
		s.open().expect(a.state())
		b.nextCall(fault.Fault{After: func() { must(t, a.snapshot(""), a.snapshot("")) }})
		b.expect(a.state())
	})
}

func TestCatchUpSharesOnlyLaterReads(t *testing.T) {
	simulate(t, func(t *testing.T, s stores) {
		a, b := s.open(), s.open()
		var reads atomic.Int32
		b.kv.SetHook(func(kvtest.Call) fault.Fault {
			reads.Add(1)
			return fault.Fault{After: func() { time.Sleep(time.Second) }}
		})
		var calls sync.WaitGroup
		calls.Go(func() { must(t, b.CatchUp(t.Context())) })
		synctest.Wait()
		must(t, a.add("one"))
		for range 10 {
			calls.Go(func() { b.expect("one") })
		}
		calls.Wait()
		if got := reads.Load(); got != 2 {
			t.Errorf("got %d reads, want 2", got)
		}
	})
}

func TestLargeEntriesAndTheirGarbage(t *testing.T) {
	simulate(t, func(t *testing.T, s stores) {
		a, b := s.open(), s.open()
		must(t, a.add("one"+large))
		wantError(t, b.add("lost"+large), ErrConflict.Error())
		must(t, a.Collect(t.Context()))
		b.expect("one")

		b.bucket.CutOff() // a reader that keeps up needs no snapshot
		must(t, a.snapshot(large), a.snapshot(large), a.add("two"), a.Collect(t.Context()))
		b.expect("one two")
		s.open().expect("one two")
		names := s.bucket.Names(entryPrefix)
		if len(names) != 2 {
			t.Fatalf("got objects %v, want the two snapshots", names)
		}
		s.bucket.Corrupt(names[1], 100)
		wantError(t, s.connect().CatchUp(t.Context()), "checksum mismatch")
	})
}

func TestDamageIsAnError(t *testing.T) {
	for want, op := range map[string]kv.Op{
		"no metadata log":  kv.Delete(headKey),
		"is missing":       kv.Delete(entryKey(2)),
		"format version 2": kv.Put(entryKey(2), []byte("\x02newer")),
		"never restore":    kv.Put(headKey, Head{Generation: 1, End: 1}.encode()),
	} {
		simulate(t, func(t *testing.T, s stores) {
			a := s.open()
			must(t, a.add("one"))
			must(t, s.open().add("two"))
			s.change(op)
			wantError(t, a.Create(t.Context(), nil), want)
		})
	}
}

func TestReplaceAfterLossOfEtcd(t *testing.T) {
	simulate(t, func(t *testing.T, s stores) {
		ctx, a := t.Context(), s.open()
		for _, word := range []string{"one", "two", "three"} {
			must(t, a.add(word+large), a.WriteCopy(ctx, a.Head(), []byte(a.state())))
		}
		must(t, a.add("lost"))
		s.change(kv.DeleteRange("a", "z"))
		wantError(t, s.connect().Create(ctx, nil), ErrMissing.Error())

		copied, err := s.saved()
		must(t, err, Replace(ctx, s.kv, s.bucket, []byte("interrupted")), Replace(ctx, s.kv, s.bucket, []byte(copied)))
		must(t, a.WriteCopy(ctx, a.Head(), []byte("late")))
		a.expect("one two three")
		must(t, a.Collect(ctx))
		if got, err := s.saved(); got != "one two three" || len(s.bucket.Names("")) != keptCopies {
			t.Errorf("got copy %q (%v) among %v, want the recovered one and no garbage", got, err, s.bucket.Names(""))
		}
	})
}

// writeRandomly appends words that end with their position, and returns those that were
// acknowledged.
func (c *client) writeRandomly(name string) (acknowledged []string) {
	for i := range 60 {
		ctx, cancel := context.WithTimeout(c.t.Context(), 2*retryDelay)
		_ = c.CatchUp(ctx)
		head := c.Head()
		word := fmt.Sprintf("%s%d@%d", name, i, len(strings.Fields(c.state())))
		if c.Append(ctx, head, []byte(word)) == nil {
			acknowledged = append(acknowledged, word)
		}
		cancel()
		if i%5 == 0 {
			_ = c.snapshot("")
		}
	}
	return acknowledged
}

func TestWritersAgreeUnderFaults(t *testing.T) {
	for seed := range uint64(20) {
		simulate(t, func(t *testing.T, s stores) {
			clients := []*client{s.open(), s.open(), s.open()}
			acknowledged := make([][]string, len(clients))
			var writers sync.WaitGroup
			for i, c := range clients {
				c.kv.SetHook(fault.Random[kvtest.Call](3*seed+uint64(i), 0.2, 5*time.Millisecond))
				writers.Go(func() { acknowledged[i] = c.writeRandomly("abc"[i : i+1]) })
				go func() {
					for t.Context().Err() == nil {
						_ = c.Follow(t.Context())
					}
				}()
			}
			writers.Wait()
			time.Sleep(time.Minute)
			final := s.open()
			for i, word := range final.words {
				if !strings.HasSuffix(word, fmt.Sprint("@", i)) {
					t.Fatalf("seed %d: word %d is %s, which was planned on another state", seed, i, word)
				}
			}
			for i, c := range clients {
				lost := slices.ContainsFunc(acknowledged[i], func(w string) bool { return !slices.Contains(final.words, w) })
				if lost || len(acknowledged[i]) == 0 || c.state() != final.state() {
					t.Fatalf("seed %d: client %d wrote %v and follows %q; the log is %q", seed, i, acknowledged[i], c.state(), final.state())
				}
			}
		})
	}
}
