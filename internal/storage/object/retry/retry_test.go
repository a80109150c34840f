package retry

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"kaasd/internal/ctxtime"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/object"
	"kaasd/internal/storage/object/objecttest"
)

// inBubble runs a test in virtual time, on a bucket that holds the object "a".
func inBubble(t *testing.T, test func(*testing.T, *Bucket, *objecttest.Faulty)) {
	synctest.Test(t, func(t *testing.T) {
		store := objecttest.NewFaulty(objecttest.NewMemory())
		must(t, object.Write(t.Context(), store, "a", []byte("0123456789")))
		test(t, Wrap(store, nil), store)
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// inject applies f to the next n calls, and returns the number of all calls.
func inject(store *objecttest.Faulty, n int64, f fault.Fault) *atomic.Int64 {
	var calls atomic.Int64
	store.SetHook(func(objecttest.Call) fault.Fault {
		if calls.Add(1) > n {
			return fault.Fault{}
		}
		return f
	})
	return &calls
}

var operations = map[string]func(context.Context, object.Bucket) error{
	"put":    func(ctx context.Context, b object.Bucket) error { return object.Write(ctx, b, "b", nil) },
	"delete": func(ctx context.Context, b object.Bucket) error { return b.Delete(ctx, "b") },
	"get": func(ctx context.Context, b object.Bucket) error {
		_, err := object.Read(ctx, b, "a")
		return err
	},
	"list": func(ctx context.Context, b object.Bucket) (err error) {
		for _, err = range b.List(ctx, "") {
		}
		return err
	},
}

func TestContractHoldsOnAnUnreliableStore(t *testing.T) {
	for name, test := range objecttest.Contract {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store, calls := objecttest.NewFaulty(objecttest.NewMemory()), 0
				store.SetHook(func(objecttest.Call) fault.Fault {
					calls++
					return fault.Fault{Outcome: []fault.Outcome{fault.Pass, fault.Fail, fault.LoseReply}[calls%3]}
				})
				test(t, Wrap(store, nil))
			})
		})
	}
}

func TestOutageEndsACallAfterFewAttempts(t *testing.T) {
	for name, call := range operations {
		inBubble(t, func(t *testing.T, b *Bucket, store *objecttest.Faulty) {
			for patience, ctx := range map[time.Duration]context.Context{foregroundPatience: t.Context(), backgroundPatience: Background(t.Context())} {
				calls, start := inject(store, 1e9, fault.Fault{Outcome: fault.Fail}), time.Now()
				err := call(ctx, b)
				took := time.Since(start)
				if !errors.Is(err, fault.ErrInjected) || took < patience || took > patience+2*maxDelay || calls.Load() > 8+2*int64(took.Seconds()) {
					t.Errorf("%s: got %v after %v and %d attempts, want the store's error after %v", name, err, took, calls.Load(), patience)
				}
			}
		})
	}
}

func TestPermanentErrorIsNotRetried(t *testing.T) {
	inBubble(t, func(t *testing.T, b *Bucket, store *objecttest.Faulty) {
		calls := inject(store, 0, fault.Fault{})
		if _, err := object.Read(t.Context(), b, "missing"); !errors.Is(err, object.ErrNotFound) || calls.Load() != 1 {
			t.Errorf("got %v after %d attempts, want %v after 1", err, calls.Load(), object.ErrNotFound)
		}
	})
}

func TestStalledReadIsRepeatedEarly(t *testing.T) {
	for _, name := range []string{"get", "list"} {
		inBubble(t, func(t *testing.T, b *Bucket, store *objecttest.Faulty) {
			inject(store, 1, fault.Fault{Delay: time.Hour})
			start := time.Now()
			if err := operations[name](t.Context(), b); err != nil || time.Since(start) > minSlow+minDelay {
				t.Errorf("%s: got %v after %v, want success after %v", name, err, time.Since(start), minSlow)
			}
		})
	}
}

func TestSlowStoreCompletesReads(t *testing.T) {
	inBubble(t, func(t *testing.T, b *Bucket, store *objecttest.Faulty) {
		calls := inject(store, 1e9, fault.Fault{Delay: 10 * time.Second})
		for range 20 {
			must(t, operations["get"](t.Context(), b))
		}
		if got := calls.Load(); got > 23 {
			t.Errorf("got %d requests for 20 reads, want at most 23", got)
		}
	})
}

// breaking is a bucket whose downloads end with a fault after three new bytes.
type breaking struct {
	object.Bucket
	fault func(context.Context) error
	gets  int64
}

type readerFunc func() error

func (f readerFunc) Read([]byte) (int, error) { return 0, f() }

func (b *breaking) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	body, err := b.Bucket.Get(ctx, name, offset, length)
	b.gets++
	limit := int64(3)
	if length == object.ToEnd {
		limit *= b.gets
	}
	if limit > 10 {
		return body, err
	}
	return io.NopCloser(io.MultiReader(io.LimitReader(body, limit), readerFunc(func() error { return b.fault(ctx) }))), err
}

func TestBrokenDownloadContinues(t *testing.T) {
	reset := func(context.Context) error { return object.ErrUnavailable }
	stalled := false
	stallOnce := func(ctx context.Context) error {
		if !stalled {
			stalled = true
			ctxtime.Sleep(ctx, time.Hour)
		}
		return object.ErrUnavailable
	}
	for _, tt := range []struct {
		offset, length int64
		fault          func(context.Context) error
		want           string
		within         time.Duration
	}{
		{0, object.ToEnd, reset, "0123456789", time.Second},
		{1, 8, reset, "12345678", time.Second},
		{2, 3, reset, "234", 0},
		{2, 5, stallOnce, "23456", minSlow + minDelay},
	} {
		inBubble(t, func(t *testing.T, _ *Bucket, store *objecttest.Faulty) {
			start := time.Now()
			body, err := Wrap(&breaking{Bucket: store, fault: tt.fault}, nil).Get(t.Context(), "a", tt.offset, tt.length)
			must(t, err)
			defer body.Close()
			got, err := io.ReadAll(iotest.HalfReader(body))
			if string(got) != tt.want || err != nil || time.Since(start) > tt.within {
				t.Errorf("got %q and %v after %v, want %q within %v", got, err, time.Since(start), tt.want, tt.within)
			}
		})
	}
}

func TestDownloadDoesNotJoinTwoVersions(t *testing.T) {
	inBubble(t, func(t *testing.T, _ *Bucket, store *objecttest.Faulty) {
		overwrite := func(ctx context.Context) error {
			must(t, object.Write(ctx, store, "a", []byte("abcdefghij")))
			return object.ErrUnavailable
		}
		if got, err := object.Read(t.Context(), Wrap(&breaking{Bucket: store, fault: overwrite}, nil), "a"); !errors.Is(err, errReplaced) {
			t.Errorf("got %q and %v, want %v", got, err, errReplaced)
		}
	})
}

// pages has three pages of one object, and fails the first request for each.
type pages struct {
	object.Bucket
	tokens []string
}

func (p *pages) ListPage(_ context.Context, _, token string) (object.Page, error) {
	repeated := slices.Contains(p.tokens, token)
	p.tokens = append(p.tokens, token)
	if !repeated {
		return object.Page{}, object.ErrUnavailable
	}
	return object.Page{Objects: []object.Info{{Name: strconv.Itoa(len(token))}}, Next: strings.Repeat("+", (len(token)+1)%3)}, nil
}

func TestListingResumesAtTheFailedPage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, names := &pages{}, ""
		for info, err := range Wrap(store, nil).List(t.Context(), "") {
			must(t, err)
			names += info.Name
		}
		if got, want := fmt.Sprintf("%s %q", names, store.tokens), `012 ["" "" "+" "+" "++" "++"]`; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

func TestBackgroundWorkYieldsToAThrottlingStore(t *testing.T) {
	inBubble(t, func(t *testing.T, b *Bucket, store *objecttest.Faulty) {
		var calls, failEvery atomic.Int64
		store.SetHook(func(c objecttest.Call) fault.Fault {
			f := fault.Fault{Delay: 10 * time.Millisecond}
			if c.Name == "b" && calls.Add(1)%failEvery.Load() == 0 {
				f.Outcome = fault.Fail
			}
			return f
		})
		failEvery.Store(1)
		ctx, cancel := context.WithCancel(Background(t.Context()))
		var workers sync.WaitGroup
		defer workers.Wait()
		defer cancel()
		for range 8 {
			workers.Go(func() {
				for ctx.Err() == nil {
					_ = operations["put"](ctx, b)
				}
			})
		}
		rate := func() int64 {
			time.Sleep(10 * time.Second)
			before := calls.Load()
			time.Sleep(5 * time.Second)
			return (calls.Load() - before) / 5
		}
		if got := rate(); got > 1 {
			t.Errorf("while all fail: got %d background requests per second, want 1", got)
		}
		start := time.Now()
		must(t, object.Write(t.Context(), b, "foreground", nil))
		if got := time.Since(start); got != 10*time.Millisecond {
			t.Errorf("a foreground request took %v, want no delay", got)
		}
		failEvery.Store(100)
		if got := rate(); got < 700 {
			t.Errorf("while 1%% fail: got %d background requests per second, want nearly 800", got)
		}
	})
}
