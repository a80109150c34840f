package cli

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// openTerminal makes a pseudo-terminal of 100 by 12.
func openTerminal() (master, slave *os.File, err error) {
	master, err = os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		return nil, nil, err
	}
	raw, err := master.SyscallConn()
	if err != nil {
		return nil, nil, err
	}
	var number int
	var fault error
	err = raw.Control(func(fd uintptr) {
		if fault = unix.IoctlSetPointerInt(int(fd), unix.TIOCSPTLCK, 0); fault == nil {
			number, fault = unix.IoctlGetInt(int(fd), unix.TIOCGPTN)
		}
	})
	if err = errors.Join(err, fault); err != nil {
		return nil, nil, err
	}
	slave, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		return nil, nil, err
	}
	return master, slave, unix.IoctlSetWinsize(int(slave.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 12, Col: 100})
}

// TestScreenAfterCrash: the terminal is given back before a crash is told,
// whichever part of the screen crashes.
func TestScreenAfterCrash(t *testing.T) {
	crash := func() { panic("no luck") }
	tests := []struct {
		name string
		look func(*topEvents) func()
	}{
		{"drawing", func(*topEvents) func() { return crash }},
		{"looking", func(e *topEvents) func() { return func() { e.start(crash) } }},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			master, slave, err := openTerminal()
			if err != nil {
				t.Fatal(err)
			}
			defer master.Close()
			defer slave.Close()
			before, err := unix.IoctlGetTermios(int(slave.Fd()), unix.TCGETS)
			if err != nil {
				t.Fatal(err)
			}
			var out strings.Builder
			if p := crashed(t, slave, &out, tt.look); !strings.Contains(fmt.Sprint(p), "no luck") {
				t.Errorf("the crash tells %v", p)
			}
			if !strings.HasPrefix(out.String(), enterScreen) || !strings.HasSuffix(out.String(), leaveScreen) {
				t.Errorf("written: %q", out.String())
			}
			after, err := unix.IoctlGetTermios(int(slave.Fd()), unix.TCGETS)
			if err != nil || *after != *before {
				t.Errorf("%v; the terminal is left as %+v, it was %+v", err, after, before)
			}
		})
	}
}

// crashed runs a screen until it crashes, and gives what the crash tells.
func crashed(t *testing.T, slave *os.File, out *strings.Builder, look func(*topEvents) func()) (told any) {
	defer func() { told = recover() }()
	s, err := openScreen(slave, out)
	if err != nil {
		t.Fatal(err)
	}
	defer s.giveBack()
	events := newTopEvents()
	top := quotaTop{interval: time.Hour, sort: "use", limit: 1}
	t.Errorf("show ended with %v", top.show(t.Context(), s, events, look(events)))
	return nil
}
