package fatal

import (
	"fmt"
	"runtime/debug"
	"strings"
	"testing"
)

func guarded(f func()) {
	defer OnPanic()
	f()
}

func explode() { panic("boom") }

func TestOnPanic(t *testing.T) {
	tests := []struct {
		name  string
		run   func()
		fatal bool
	}{
		{"unguarded", explode, false},
		{"after a guarded call returned", func() { guarded(func() {}); explode() }, false},
		{"guarded", func() { guarded(explode) }, true},
		{"guarded twice", func() { guarded(func() { guarded(explode) }) }, true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			defer func() {
				v := recover()
				if Is(v) != tt.fatal || fmt.Sprint(v) != "boom" {
					t.Errorf("recovered %v with fatal = %t, want boom with %t", v, Is(v), tt.fatal)
				}
				if stack := string(debug.Stack()); !strings.Contains(stack, "fatal.explode") {
					t.Errorf("stack does not show where the panic started:\n%s", stack)
				}
			}()
			tt.run()
		})
	}
}
