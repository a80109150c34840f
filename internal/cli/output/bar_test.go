package output

import (
	"strings"
	"testing"
	"time"
)

func TestBar(t *testing.T) {
	var out strings.Builder
	width := 80
	b := &Bar{Terminal: &out, Width: func() int { return width }}
	start := time.Now()
	steps := []struct {
		name  string
		at    time.Duration
		width int
		p     Progress
		want  string // without the erasure; empty if nothing is drawn
	}{
		{"start", 0, 80, Progress{"copying", 10, 110, "a"}, "copying [#                   ]   9%  a"},
		{"too soon", 50 * time.Millisecond, 80, Progress{"copying", 11, 110, "b"}, ""},
		{"no estimate yet", time.Second, 80, Progress{"copying", 22, 110, ""}, "copying [####                ]  20%"},
		{"estimate", 9 * time.Second, 80, Progress{"copying", 55, 110, "c"}, "copying [##########          ]  50%  11s left  c"},
		{"slow", 90 * time.Minute, 80, Progress{"copying", 55, 110, ""}, "copying [##########          ]  50%  1.8h left"},
		{"beyond the total", 2 * time.Hour, 80, Progress{"copying", 200, 110, ""}, "copying [####################] 100%"},
		{"a new step is drawn at once", 2 * time.Hour, 80, Progress{"syncing", 0, 0, "x\x1b[2J"}, `syncing... x\x1b[2J`},
		{"narrow terminal", 3 * time.Hour, 8, Progress{"syncing", 0, 0, "orders-0"}, "syncing"},
	}
	for _, s := range steps {
		out.Reset()
		width = s.width
		b.Show(start.Add(s.at), s.p)
		want := s.want
		if want != "" {
			want = eraseLine + want
		}
		if got := out.String(); got != want {
			t.Errorf("%s: got %q, want %q", s.name, got, want)
		}
	}
	out.Reset()
	b.Clear()
	b.Clear()
	if got := out.String(); got != eraseLine {
		t.Errorf("clearing twice: got %q, want one erasure", got)
	}
}
