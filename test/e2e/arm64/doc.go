// Package arm64 runs the arm64 build on an amd64 machine, under qemu-user-static.
//
// The emulator is called by its path and never registered with the kernel, so an emulated program
// cannot start another arm64 program. It keeps the host's memory ordering and page size, and says
// nothing about speed.
//
// The tests need SOAK=1, Linux and root.
package arm64
