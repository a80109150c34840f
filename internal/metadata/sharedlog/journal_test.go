package sharedlog

import (
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/object"
)

func (s stores) expectSaved(want string) {
	s.t.Helper()
	if got, err := s.saved(); got != want || err != nil {
		s.t.Fatalf("got %q and error %v from %v, want %q", got, err, s.bucket.Names(""), want)
	}
}

func TestBucketHoldsWhatAnyBrokerSaved(t *testing.T) {
	for seed := range uint64(20) {
		simulate(t, func(t *testing.T, s stores) {
			ctx, rng := t.Context(), rand.New(rand.NewPCG(seed, 0))
			clients := []*client{s.open(), s.open(), s.open()}
			for i := range 100 {
				c := clients[rng.IntN(len(clients))]
				must(t, c.CatchUp(ctx))
				switch rng.IntN(10) {
				case 0:
					must(t, c.snapshot(""))
				case 1:
					must(t, c.WriteCopy(ctx, c.Head(), []byte(c.state())), c.Collect(ctx))
				case 2, 3, 4:
					must(t, c.Save(ctx))
					s.expectSaved(c.state())
				default:
					must(t, c.add(fmt.Sprint(i)))
				}
			}
		})
	}
}

func TestSaveCoversTheEntryBeingApplied(t *testing.T) {
	simulate(t, func(t *testing.T, s stores) {
		c := s.open()
		must(t, c.Save(t.Context()))
		c.apply = func([][]byte, bool) error { return c.Save(t.Context()) }
		must(t, c.add("one"))
		s.expectSaved("one")
	})
}

func TestSaveWritesOnlyWhatIsNew(t *testing.T) {
	simulate(t, func(t *testing.T, s stores) {
		c := s.open()
		must(t, c.add("one"+large), c.Save(t.Context()))
		c.bucket.SetFault(fault.Fault{Outcome: fault.Fail})
		c.kv.CutOff()
		must(t, c.Save(t.Context()))
		c.kv.Restore()
		must(t, c.add("two"))
		wantError(t, c.Save(t.Context()), "injected")
		c.bucket.SetHook(nil)
		must(t, c.Save(t.Context()))
		s.expectSaved("one two")
		if last, err := object.Read(t.Context(), s.bucket, s.bucket.Names(journalPrefix)[1]); err != nil || len(last) > 20 {
			t.Errorf("got %d bytes and error %v, want only the second entry", len(last), err)
		}
	})
}

func TestSaveRejectsOlderEtcd(t *testing.T) {
	simulate(t, func(t *testing.T, s stores) {
		c := s.open()
		old := c.Head()
		must(t, c.add("one"))
		s.change(kv.Put(headKey, old.encode()))
		wantError(t, c.Save(t.Context()), "read earlier")
	})
}

func TestOlderCopyKeepsItsJournal(t *testing.T) {
	simulate(t, func(t *testing.T, s stores) {
		ctx, c := t.Context(), s.open()
		for _, word := range []string{"one", "two", "three"} {
			must(t, c.add(word), c.Save(ctx), c.WriteCopy(ctx, c.Head(), []byte(c.state())), c.Collect(ctx))
		}
		if got := s.bucket.Names(journalPrefix); len(got) != 1 {
			t.Errorf("got journal %v, want only the object after the older copy", got)
		}
		must(t, s.bucket.Delete(ctx, s.bucket.Names(copyPrefix)[1]))
		s.expectSaved("one two three")
	})
}

func TestDamagedJournalIsNeverSkipped(t *testing.T) {
	simulate(t, func(t *testing.T, s stores) {
		ctx, c := t.Context(), s.open()
		for _, word := range []string{"one", "two", "three"} {
			must(t, c.add(word), c.Save(ctx))
		}
		second := s.bucket.Names(journalPrefix)[1]
		s.bucket.Corrupt(second, 3)
		_, err := s.saved()
		wantError(t, err, second)
		must(t, s.bucket.Delete(ctx, second))
		_, err = s.saved()
		wantError(t, err, "are missing")
	})
}

func TestJournalWithoutCopyOutlivesEtcd(t *testing.T) {
	simulate(t, func(t *testing.T, s stores) {
		ctx, c := t.Context(), s.open()
		must(t, c.add("old"), c.Save(ctx))
		s.change(kv.DeleteRange("a", "z"))
		wantError(t, s.connect().Create(ctx, nil), ErrMissing.Error())
		must(t, Replace(ctx, s.kv, s.bucket, []byte("new")))
		s.expectSaved("new")
	})
}

// Every release must read these objects.
func TestReadsJournalVersion1(t *testing.T) {
	simulate(t, func(t *testing.T, s stores) {
		for name, body := range map[string]string{
			"journal/00000000000000000002-00000000000000000009-snapshot":             "00000003 6f6e65 00000003 74776f",
			"journal/00000000000000000002-00000000000000000011-00000000000000000008": "00000003 74776f 00000000 00000003 736978",
		} {
			data, err := hex.DecodeString(strings.ReplaceAll(body, " ", ""))
			must(t, err, object.Write(t.Context(), s.bucket, name, wrap(data)))
		}
		s.expectSaved("one two six")
	})
}
