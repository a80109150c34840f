// Package arm64 runs the arm64 build on an amd64 machine, under qemu-user-static.
//
// It runs kaasd demo, and the tests of internal/codec, internal/storage and internal/quota. It also
// moves a data directory from amd64 to arm64 and back under load, after a clean stop and after a kill.
//
// The emulator is called by its path and never registered with the kernel, so an emulated program
// cannot start another arm64 program. It keeps the host's memory ordering and page size, and says
// nothing about speed.
//
// The tests need SOAK=1, Linux and root.
package arm64
