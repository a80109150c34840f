package kube

import (
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/watch"
)

func TestWatchHealth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h watchHealth
		expect := func(when string, want bool) {
			t.Helper()
			if got := h.healthy(); got != want {
				t.Errorf("healthy %s = %t, want %t", when, got, want)
			}
		}
		expect("without a watch", false)
		w := h.track(watch.NewFake())
		expect("with the first watch", true)
		time.Sleep(time.Hour)
		w.Stop()
		expect("between two watches", true)

		for range 10 {
			time.Sleep(time.Second)
			h.track(watch.NewEmptyWatch()).Stop()
		}
		expect("after watches that ended at once", false)
		h.track(watch.NewFake())
		w.Stop() // a repeated Stop does not concern the new watch
		expect("with an unproven watch", false)
		time.Sleep(minWatchAge)
		expect("with an established watch", true)
	})
}
