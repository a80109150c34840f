//go:build !linux

package mempool

// preferHugePages does nothing, because only Linux has transparent huge pages.
func preferHugePages([]byte) {}
