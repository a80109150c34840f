package cli

import (
	"bufio"
	"errors"
	"fmt"
	"math"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"golang.org/x/term"

	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
)

func isTerminal(stream any) bool {
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// terminalWidth is unlimited for a stream that is not a terminal.
func terminalWidth(stream any) int {
	if f, ok := stream.(*os.File); ok {
		if width, _, err := term.GetSize(int(f.Fd())); err == nil && width > 0 {
			return width
		}
	}
	return math.MaxInt
}

// confirm asks for permission to perform an action such as "remove bob".
func (a *app) confirm(action string) error {
	if a.profile != nil {
		action += " with profile " + a.profile.Name
	}
	if !isTerminal(a.in) {
		return exit.Usagef("stdin is not a terminal: use --yes to %s", action)
	}
	fmt.Fprintf(a.err, "%s? [y/N] ", output.Printable(action))
	line, err := bufio.NewReader(a.in).ReadString('\n')
	if reply := strings.ToLower(strings.TrimSpace(line)); err != nil || reply != "y" && reply != "yes" {
		return errors.New("canceled, nothing was changed")
	}
	return nil
}

// promptPassword asks for a password twice. Stdin must be a terminal.
func (a *app) promptPassword(user string) (string, error) {
	password, err := a.askSecret("password for " + user)
	if err != nil {
		return "", err
	}
	repeated, err := a.askSecret("repeat password")
	if err == nil && repeated != password {
		err = exit.Usagef("the passwords do not match")
	}
	return password, err
}

// askSecret reads a line without showing it. Stdin must be a terminal.
func (a *app) askSecret(prompt string) (string, error) {
	fmt.Fprint(a.err, output.Printable(prompt)+": ")
	line, err := readWithoutEcho(a.in.(*os.File))
	fmt.Fprintln(a.err)
	if err != nil {
		return "", fmt.Errorf("read password: %w", err)
	}
	return string(line), nil
}

// readWithoutEcho reads a line. If a signal arrives, it turns the echo back on and ends the
// process, also if the process has inherited that the signal is ignored.
func readWithoutEcho(in *os.File) ([]byte, error) {
	fd := int(in.Fd())
	saved, err := term.GetState(fd)
	if err != nil {
		return nil, err
	}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer signal.Stop(signals)
	var line []byte
	done := make(chan struct{})
	go func() {
		defer close(done)
		line, err = term.ReadPassword(fd)
	}()
	select {
	case s := <-signals:
		_ = term.Restore(fd, saved)
		// The read cannot be canceled, and what is typed from now on is visible.
		os.Exit(endBySignal(s.(syscall.Signal)))
	case <-done:
	}
	return line, err
}
