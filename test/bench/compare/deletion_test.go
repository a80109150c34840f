//go:build e2e

package compare

import (
	"syscall"
	"testing"
	"time"
)

// besideDeletion is a fixed rate, during which another topic of 8 GB is deleted.
func besideDeletion() workload {
	w := fixedRate(50)
	w.name = "beside-a-deletion"
	w.deleteBytes = 8e9
	return w
}

// scheduleDeletion fills a second topic, and deletes it after delay. wait returns when its files are gone.
func (t *target) scheduleDeletion(b *testing.B, delay time.Duration) (wait func()) {
	other := &target{broker: t.broker, workload: workload{partitions: 16, fillBatch: 1000 * kib}}
	other.createTopic(b)
	check(b, other.fill(b.Context(), t.workload.deleteBytes/recordBytes))
	syscall.Sync()
	deleted := make(chan error, 1)
	time.AfterFunc(delay, func() {
		_, err := t.admin.DeleteTopic(b.Context(), other.topic)
		deleted <- err
	})
	return func() {
		check(b, <-deleted)
		other.waitForLogs(b, 0)
	}
}
