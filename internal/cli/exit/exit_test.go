package exit

import (
	"errors"
	"fmt"
	"slices"
	"testing"
)

func TestCodeAndLines(t *testing.T) {
	x := errors.New("x")
	for _, tt := range []struct {
		err   error
		code  int
		lines []string
	}{
		{Join(Input, nil), OK, nil},
		{x, Failed, []string{"x"}},
		{Silent(Input), Input, nil},
		{errors.Join(x, Usagef("a\n b")), Usage, []string{"x", "a b"}},
		{Errorf(Input, "load: %w", fmt.Errorf("%w: 0.log: %w", x, x)), Input, []string{"load: x: 0.log: x"}},
		{fmt.Errorf("save 0.log: %w (advice)", errors.Join(x, nil)), Failed, []string{"save 0.log: x (advice)"}},
		{errors.Join(x, fmt.Errorf("%w at 7: %w", x, x)), Failed, []string{"x", "x at 7: x"}},
		{Join(Rejected, slices.Repeat([]error{x}, 22)), Rejected, append(slices.Repeat([]string{"x"}, 20), "and 2 more")},
	} {
		if code, lines := Code(tt.err), Lines(tt.err); code != tt.code || !slices.Equal(lines, tt.lines) {
			t.Errorf("got %d %q, want %d %q", code, lines, tt.code, tt.lines)
		}
	}
}
