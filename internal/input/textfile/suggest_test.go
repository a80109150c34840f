package textfile

import "testing"

func TestDidYouMean(t *testing.T) {
	tests := []struct{ word, want string }{
		{"num.partition", " (did you mean num.partitions?)"},
		{"lsiteners", " (did you mean listeners?)"},
		{"nothing.like.it", " (fallback)"},
	}
	for _, tt := range tests {
		if got := DidYouMean(tt.word, []string{"listeners", "num.partitions"}, "fallback"); got != tt.want {
			t.Errorf("DidYouMean(%q) = %q, want %q", tt.word, got, tt.want)
		}
	}
}
