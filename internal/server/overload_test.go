package server

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestClosePacerPausesOnMassDisconnect(t *testing.T) {
	const (
		many = 10 * closeSample
		all  = (many - closeSample + closeBatch) / closeBatch * pacingPause
	)
	for name, c := range map[string]struct {
		each uint64 // closes per accepted connection
		want time.Duration
	}{"no accepts": {many, all}, "few accepts": {5, all}, "one accept per four closes": {4, 0}, "one accept per close": {1, 0}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var left closePacer
				began := time.Now()
				for i := range uint64(many) {
					left.pace((i + 1) / c.each)
				}
				if got := time.Since(began); got != c.want {
					t.Errorf("paused for %v, want %v", got, c.want)
				}
			})
		})
	}
}

func TestShutdownIsNotPaced(t *testing.T) {
	bubble(t, testOptions(), &handler{serve: echo}, func(t *testing.T, r *testServer) {
		r.closePacer.enabled.Store(true)
		for range closeBatch {
			r.pipe()
		}
		synctest.Wait()
		began := time.Now()
		r.end()
		if took := time.Since(began); took != 0 {
			t.Errorf("shutdown took %v, want no delay", took)
		}
	})
}
