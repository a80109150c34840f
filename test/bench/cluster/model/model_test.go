package model

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/storage/object"
	"kaasd/internal/storage/object/objecttest"
)

const samples = 200_000

// draw returns sorted milliseconds.
func draw(next func() float64) []float64 {
	values := make([]float64, samples)
	for i := range values {
		values[i] = next()
	}
	slices.Sort(values)
	return values
}

func checkNear(t *testing.T, what string, got, want, tolerance float64) {
	t.Helper()
	if math.Abs(got-want) > tolerance*want {
		t.Errorf("%s: got %.4g, want %.4g", what, got, want)
	}
}

func TestDelaysFollowTheirDistribution(t *testing.T) {
	d := NewDelays(1, 0)
	for _, tt := range []struct {
		name                 string
		next                 func() time.Duration
		median, sigma, fixed float64
	}{
		{"empty PUT", func() time.Duration { return d.Put(0) }, 30, 0.35, 0},
		{"PUT of 256 KiB", func() time.Duration { return d.Put(mib / 4) }, 50, 0.35, 0},
		{"PUT of 512 KiB", func() time.Duration { return d.Put(mib / 2) }, 70, 0.35, 0},
		{"PUT of 8 MiB", func() time.Duration { return d.Put(8 * mib) }, 182.5, 0.35, 0},
		{"empty GET", func() time.Duration { return d.Get(0) }, 25, 0.45, 0},
		{"GET of 4 MiB", func() time.Duration { return d.Get(4 * mib) }, 25, 0.45, 50},
		{"etcd", d.Etcd, 5, 0.4, 0},
	} {
		values := draw(func() float64 { return 1000 * tt.next().Seconds() })
		for z, share := range map[float64]float64{-1: 0.1587, 0: 0.5, 1: 0.8413} {
			want := tt.median*math.Exp(tt.sigma*z) + tt.fixed
			checkNear(t, fmt.Sprintf("%s at z=%g", tt.name, z), values[int(share*samples)], want, 0.025)
		}
	}
}

// A third of the stalls last for more than 464 ms, which no other small call does.
func TestOnePercentOfBucketCallsStall(t *testing.T) {
	d := NewDelays(1, 0)
	stalls := draw(d.stall)
	first := slices.IndexFunc(stalls, func(ms float64) bool { return ms > 0 })
	stalls = stalls[first:]
	checkNear(t, "share of stalls", float64(len(stalls))/samples, 0.01, 0.08)
	checkNear(t, "shortest stall", stalls[0], 100, 0.01)
	checkNear(t, "median stall", stalls[len(stalls)/2], 316, 0.08)
	checkNear(t, "longest stall", stalls[len(stalls)-1], 1000, 0.01)
	for name, next := range map[string]func(int64) time.Duration{"PUT": d.Put, "GET": d.Get} {
		values := draw(func() float64 { return 1000 * next(0).Seconds() })
		checkNear(t, name+" at the last 1/300", values[samples-samples/300], 464+30, 0.1)
	}
}

func TestSeedAndStreamDecideTheDelays(t *testing.T) {
	first := func(seed, stream uint64) time.Duration { return NewDelays(seed, stream).Put(0) }
	base, again := first(1, 1), first(1, 1)
	if base != again || base == first(2, 1) || base == first(1, 2) {
		t.Errorf("got %v and %v, %v with another seed, %v with another stream", base, again, first(2, 1), first(1, 2))
	}
}

func TestStoreKeepsTheContract(t *testing.T) {
	for name, test := range objecttest.Contract {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, NewStore().Client(NewDelays(1, 0), nil)) })
		})
	}
}

func TestRangeAcrossBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bucket, data := NewStore().Client(NewDelays(1, 0), nil), make([]byte, 3*blockSize+7)
		_, _ = rand.NewChaCha8([32]byte{}).Read(data)
		if err := object.Write(t.Context(), bucket, "a", data); err != nil {
			t.Fatal(err)
		}
		body, err := bucket.Get(t.Context(), "a", blockSize-1, 2*blockSize+3)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(body); err != nil || !bytes.Equal(got, data[blockSize-1:3*blockSize+2]) {
			t.Errorf("got %d other bytes, error %v", len(got), err)
		}
	})
}

func TestBillCountsEveryRequestThatWasSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, ctx := NewStore(), t.Context()
		bucket := store.Client(NewDelays(1, 0), nil)
		for i := range pageSize + 1 {
			_ = object.Write(ctx, bucket, fmt.Sprint("log/", i, ".manifest"), nil)
		}
		store.Bill()
		end := time.After(time.Hour)

		impatient, cancel := context.WithTimeout(ctx, time.Millisecond)
		defer cancel()
		_ = object.Write(impatient, bucket, "wal/canceled.manifest", nil)
		_ = object.Write(impatient, bucket, "wal/never-sent", nil)
		_, _ = object.Read(ctx, bucket, "log/missing")
		listed := 0
		for range bucket.List(ctx, "log/") {
			listed++
		}
		_ = bucket.Delete(ctx, "log/0.manifest")
		<-end

		bill := store.Bill()
		want := map[Request]int{{"PUT", "wal"}: 1, {"GET", "log"}: 1, {"LIST", "log"}: 2, {"DELETE", "log"}: 1}
		if diff := cmp.Diff(want, bill.Requests); diff != "" {
			t.Errorf("requests (-want +got):\n%s", diff)
		}
		checkNear(t, "dollars", bill.Monthly(), 720*(3*5+0.4)/1e6, 1e-9)
		if listed != pageSize+1 || store.Manifests() != pageSize+1 {
			t.Errorf("got %d listed and %d stored manifests, want %d", listed, store.Manifests(), pageSize+1)
		}
	})
}
