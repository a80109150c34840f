//go:build !linux

package harness

import (
	"net"
	"syscall"
)

var serverAttributes = &syscall.SysProcAttr{Setpgid: true}

func freeAddress() (string, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	defer l.Close()
	return l.Addr().String(), nil
}

func inSandbox() bool { return false }
