package request

import "testing"

func TestOnlyClientsThatStopSendingWaitForSyncs(t *testing.T) {
	// One connection changes its habit each time.
	var f inFlight
	for _, tt := range []struct {
		together int32
		want     bool
	}{{1, true}, {2, false}, {5, true}, {20, false}, {1, true}, {4, false}, {6, false}, {5, true}} {
		for round := range 2 * peakRequests {
			for range tt.together {
				if got := f.add(); round > peakRequests && got != tt.want {
					t.Fatalf("with %d requests in flight: got blocked = %v, want %v", tt.together, got, tt.want)
				}
			}
			f.now.Add(-tt.together)
		}
	}
}
