//go:build !nocluster

package broker

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/storage/object"
	"kaasd/internal/storage/object/objecttest"
)

func TestPeaksOfAFormerBrokerGoAfterAMonth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const day = 24 * time.Hour
		stored := &storedPeaks{bucket: objecttest.NewMemory(), maxBytes: 1 << 20}
		go stored.run(t.Context())
		if err := object.Write(t.Context(), stored.bucket, peaksName(7), []byte("damaged")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(31 * day)
		if _, err := stored.load(t.Context(), nil); err == nil {
			t.Error("the damaged peaks of 31 days ago are not reported as missing")
		}
		time.Sleep(3 * day)
		if _, err := object.Read(t.Context(), stored.bucket, peaksName(7)); !errors.Is(err, object.ErrNotFound) {
			t.Errorf("after 34 days: got %v, want no object", err)
		}
	})
}
