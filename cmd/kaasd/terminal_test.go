package main

import (
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/creack/pty"
	"github.com/rogpeppe/go-internal/testscript"
	"golang.org/x/term"
)

// terminalCommands drive a command on a pseudo-terminal. TEXT may contain the
// escapes \r, \n, \e and \x03.
//
//	spawn COMMAND...  start the command on a 100x12 terminal
//	expect TEXT       wait for TEXT in the output after the previous match
//	reject TEXT       check that the output so far does not contain TEXT
//	send TEXT         type TEXT
//	wait-mode         wait until the command has changed the terminal mode
//	interrupt         send SIGINT
//	hang-up           send SIGHUP
//	wait-exit CODE    check the exit code, and that the terminal mode is restored
var terminalCommands = commands{
	"spawn": spawn, "expect": expect, "reject": reject, "send": send, "wait-mode": waitMode,
	"interrupt": interrupt, "hang-up": hangUp, "wait-exit": waitExit,
}

var unescape = strings.NewReplacer(`\r`, "\r", `\n`, "\n", `\e`, "\x1b", `\x03`, "\x03").Replace

type terminal struct {
	cmd         *exec.Cmd
	master, tty *os.File
	initialMode term.State
	chunks      chan string // buffered so that the command does not block on output
	output      string      // received from chunks
	matched     int         // end of the last match in output
}

func (t *terminal) mode(ts *testscript.TestScript) term.State {
	mode, err := term.GetState(int(t.tty.Fd()))
	ts.Check(err)
	return *mode
}

// catchIgnoredSignals gives commands the same signals however the test was started. A child
// inherits that a signal is ignored, but not that it is caught.
var catchIgnoredSignals = sync.OnceFunc(func() {
	for _, s := range []os.Signal{syscall.SIGINT, syscall.SIGHUP} {
		if signal.Ignored(s) {
			signal.Notify(make(chan os.Signal, 1), s)
		}
	}
})

func spawn(ts *testscript.TestScript, _ bool, args []string) {
	catchIgnoredSignals()
	master, tty, err := pty.Open()
	ts.Check(err)
	ts.Defer(func() { tty.Close(); master.Close() })
	ts.Check(pty.Setsize(tty, &pty.Winsize{Rows: 12, Cols: 100}))
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir, cmd.Env = ts.Getenv("WORK"), []string{"KAASD_BOOTSTRAP_SERVER=" + ts.Getenv("KAASD_BOOTSTRAP_SERVER")}
	cmd.Env = append(cmd.Env, "HOME="+ts.Getenv("HOME"), "PATH="+ts.Getenv("PATH"))
	cmd.Stdin, cmd.Stdout, cmd.Stderr = tty, tty, tty
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	t := &terminal{cmd: cmd, master: master, tty: tty, chunks: make(chan string, 4096)}
	t.initialMode = t.mode(ts)
	ts.Check(cmd.Start())
	ts.Defer(func() { _ = cmd.Process.Kill() })
	state(ts).terminal = t
	go func() {
		for buf := make([]byte, 4096); ; {
			n, err := master.Read(buf)
			if err != nil {
				return
			}
			t.chunks <- string(buf[:n])
		}
	}()
}

func expect(ts *testscript.TestScript, _ bool, args []string) {
	t, text := state(ts).terminal, unescape(args[0])
	for timeout := time.After(outputTimeout); ; {
		if i := strings.Index(t.output[t.matched:], text); i >= 0 {
			t.matched += i + len(text)
			return
		}
		select {
		case chunk := <-t.chunks:
			t.output += chunk
		case <-timeout:
			ts.Fatalf("got %.2000q, want %q", t.output[t.matched:], text)
		}
	}
}

func reject(ts *testscript.TestScript, _ bool, args []string) {
	if output := state(ts).terminal.output; strings.Contains(output, unescape(args[0])) {
		ts.Fatalf("unexpected %q in %q", args[0], output)
	}
}

func send(ts *testscript.TestScript, _ bool, args []string) {
	_, err := state(ts).terminal.master.WriteString(unescape(args[0]))
	ts.Check(err)
}

func waitMode(ts *testscript.TestScript, _ bool, _ []string) {
	t := state(ts).terminal
	for start := time.Now(); t.mode(ts) == t.initialMode; time.Sleep(time.Millisecond) {
		if time.Since(start) > outputTimeout {
			ts.Fatalf("the terminal mode did not change")
		}
	}
}

func interrupt(ts *testscript.TestScript, _ bool, _ []string) {
	ts.Check(state(ts).terminal.cmd.Process.Signal(os.Interrupt))
}

func hangUp(ts *testscript.TestScript, _ bool, _ []string) {
	ts.Check(state(ts).terminal.cmd.Process.Signal(syscall.SIGHUP))
}

func waitExit(ts *testscript.TestScript, _ bool, args []string) {
	t := state(ts).terminal
	deadline := time.AfterFunc(outputTimeout, func() { _ = t.cmd.Process.Kill() })
	err := t.cmd.Wait()
	if inTime := deadline.Stop(); !inTime {
		ts.Fatalf("the command did not exit within %v", outputTimeout)
	}
	checkExitCode(ts, err, args)
	if got := t.mode(ts); got != t.initialMode {
		ts.Fatalf("got terminal mode %+v, want %+v", got, t.initialMode)
	}
}
