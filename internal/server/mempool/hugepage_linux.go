package mempool

import "golang.org/x/sys/unix"

// preferHugePages saves TLB misses when memory is copied and checksummed. The kernel may
// decline.
func preferHugePages(memory []byte) { _ = unix.Madvise(memory, unix.MADV_HUGEPAGE) }
