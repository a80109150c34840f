package top

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/creack/pty"
	"golang.org/x/term"
)

func TestPanicRestoresTerminal(t *testing.T) {
	for _, tt := range []struct {
		name  string
		limit int
		want  string
	}{
		{"while polling", 1, "poll failed"},
		{"while drawing", -1, "out of range"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			master, tty, err := pty.Open()
			if err != nil {
				t.Fatal(err)
			}
			defer tty.Close()
			defer master.Close()
			before, err := term.GetState(int(tty.Fd()))
			if err != nil {
				t.Fatal(err)
			}
			var out strings.Builder
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, tt.want) {
					t.Errorf("got panic %q, want %q", got, tt.want)
				}
				if got := out.String(); !strings.HasPrefix(got, enterScreen) || !strings.HasSuffix(got, leaveScreen) {
					t.Errorf("output does not enter and leave the alternate screen: %q", got)
				}
				if after, err := term.GetState(int(tty.Fd())); err != nil || *after != *before {
					t.Errorf("got terminal state %v, %v; want %v", after, err, before)
				}
			}()
			s := screen{in: tty, out: &out, fetch: func(query) (sample, error) { panic("poll failed") }}
			t.Errorf("run returned %v", s.run(t.Context(), &view{last: &sample{}, Interval: time.Hour, Limit: tt.limit}))
		})
	}
}
