package app

import (
	"testing"
)

func TestRequestTimeKeepsItsFraction(t *testing.T) {
	for rate, want := range map[float64]string{0: "0%", 0.05: "0.05%", 0.5: "0.5%", 12.3456: "12.35%", 1200: "1200%"} {
		if got := FormatRate("request", rate); got != want {
			t.Errorf("formatRate(request, %v) = %s, want %s", rate, got, want)
		}
	}
}
