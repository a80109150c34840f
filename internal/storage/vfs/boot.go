package vfs

import (
	"os"
	"strings"
)

// BootID identifies the running kernel instance, and thus its page cache. It
// returns "" on systems other than Linux.
func BootID() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return strings.TrimSpace(string(id))
}
