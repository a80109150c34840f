package client

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func upTo(n int) (numbers []int) {
	for i := range n {
		numbers = append(numbers, i)
	}
	return numbers
}

func TestReadsOverlapAndKeepTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		errs := []error{nil, io.EOF}
		read := func(_ context.Context, i int) (int, error) {
			time.Sleep(time.Second - time.Duration(i)) // the later ones end first
			return -i, errs[i%2]
		}
		start := time.Now()
		items := upTo(2*maxReads + 1)
		var got []int
		for i, r := range ReadEach(t.Context(), items, read) {
			got = append(got, i)
			if want := (Result[int]{-i, errs[i%2]}); r != want {
				t.Errorf("item %d: got %v, want %v", i, r, want)
			}
		}
		if took := time.Since(start).Round(time.Second); took != 3*time.Second || !slices.Equal(got, items) {
			t.Errorf("got %v after %v, want all in order after 3s", got, took)
		}
	})
}

func TestLeavingTheLoopEndsItsReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ended atomic.Int32
		read := func(ctx context.Context, i int) (int32, error) {
			if i > 0 {
				<-ctx.Done()
				time.Sleep(time.Second)
			}
			return ended.Add(1), nil
		}
		for range ReadEach(t.Context(), upTo(1000), read) {
			break
		}
		if got := ended.Load(); got != maxReads {
			t.Errorf("got %d ended reads, want %d", got, maxReads)
		}
	})
}

func TestNoChangeStartsAfterAFailure(t *testing.T) {
	for name, tt := range map[string]struct {
		failing, started int
		err              error
		took             time.Duration
	}{
		"the first":          {0, 1, io.EOF, time.Second},
		"a later one":        {3, 9, io.EOF, 4 * time.Second},
		"one that continues": {0, 25, io.ErrShortWrite, 7 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			var calls atomic.Int32
			stops := func(err error) bool { return errors.Is(err, io.EOF) }
			got := ChangeEach(upTo(25), MaxChanges, stops, func(i int) error {
				calls.Add(1)
				time.Sleep(time.Second)
				if i == tt.failing {
					return tt.err
				}
				time.Sleep(time.Second)
				return nil
			})
			want := make([]error, tt.started)
			want[tt.failing] = tt.err
			if !slices.Equal(got, want) || int(calls.Load()) != tt.started || time.Since(start) != tt.took {
				t.Errorf("%s: got %v from %d calls in %v, want %v in %v", name, got, calls.Load(), time.Since(start), want, tt.took)
			}
		})
	}
}
