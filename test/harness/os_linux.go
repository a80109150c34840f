package harness

import (
	"fmt"
	"syscall"

	"kaasd/test/harness/sandbox"
)

// serverAttributes keep Ctrl-C from reaching a server, so that its parent decides the
// order of shutdown. The server is killed if the parent dies.
var serverAttributes = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}

// freeAddress binds a socket that never listens and is never closed. The kernel then
// does not pick its port for anything else, even while the server is restarting, but a
// server that sets SO_REUSEADDR can listen on it.
func freeAddress() (string, error) {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return "", err
	}
	if err := syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		return "", err
	}
	if err := syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1); err != nil {
		return "", err
	}
	bound, err := syscall.Getsockname(fd)
	if err != nil {
		return "", err
	}
	return fmt.Sprint("127.0.0.1:", bound.(*syscall.SockaddrInet4).Port), nil
}

func inSandbox() bool { return sandbox.Inside() }
