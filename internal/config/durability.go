package config

import (
	"cmp"
	"fmt"

	"github.com/prometheus/procfs"
	"go.uber.org/zap"
	"golang.org/x/sys/unix"

	"kaasd/internal/storage"
	"kaasd/internal/storage/remote"
)

const (
	flushKey         = "log.flush"
	flushIntervalKey = "log.flush.interval.ms"
	flushMessagesKey = "log.flush.interval.messages"
)

// keepsRecordsInMemory reports whether the records have no disk to be synced to.
func (c *Config) keepsRecordsInMemory() bool { return c.DataDir == InMemory && !c.Cluster.Enabled() }

// skipSyncsInMemory saves the waits and the second copy of each record that syncs would cost.
func (l *loader) skipSyncsInMemory() {
	if l.keepsRecordsInMemory() {
		l.Storage.Flush = storage.FlushOS
	}
}

// flushWarnings names the flush settings that have no effect.
func (c *Config) flushWarnings() []string {
	var reason string
	modeIgnored := c.SetBy(flushKey) != ""
	switch {
	case c.Cluster.Enabled() && c.Cluster.Fast.Covers(remote.FastRecords):
		reason = "in cluster mode (to exempt a topic from fast commits, set its flush.messages to 1)"
	case c.Cluster.Enabled():
		reason = "in cluster mode: every acknowledgement waits for the object store"
		modeIgnored = c.Storage.Flush != storage.FlushAlways
	case c.keepsRecordsInMemory():
		reason = "with data.dir=" + InMemory + ", which writes nothing to a disk"
	case c.Storage.Flush == storage.FlushAlways:
		reason = "with log.flush=always: every acknowledgement waits for a sync " +
			"(remove it, or set log.flush=interval and risk records in a power failure)"
		modeIgnored = false
	default:
		return nil
	}
	var all []string
	if modeIgnored {
		all = append(all, flushKey+" has no effect "+reason)
	}
	// Kafka's settings for occasional syncs never select a mode, so a file from Kafka cannot put
	// acknowledged records at risk.
	if c.SetBy(flushIntervalKey) != "" {
		all = append(all, flushIntervalKey+" has no effect "+reason)
	}
	if cmp.Or(c.Properties[flushMessagesKey], maxLong) != maxLong {
		all = append(all, flushMessagesKey+" has no effect "+reason)
	}
	return all
}

// WarnAboutVolatileData logs a warning if the data directory of a single node, which must exist, is on
// a file system whose syncs reach no disk.
func (c *Config) WarnAboutVolatileData(log *zap.Logger) {
	if c.DataDir == InMemory || c.Cluster.Enabled() {
		return
	}
	var dir unix.Stat_t
	if err := unix.Stat(c.DataDir, &dir); err != nil {
		return
	}
	mounts, _ := procfs.GetMounts() // only Linux has the table
	device := fmt.Sprintf("%d:%d", unix.Major(uint64(dir.Dev)), unix.Minor(uint64(dir.Dev)))
	if kind := volatileKind(mounts, device); kind != "" {
		log.Warn(fmt.Sprintf("data.dir %s is on %s, so nothing in it survives a power failure or a reboot (put it on a volume)",
			c.DataDir, kind))
	}
}

// volatileKind describes the file system of a device, given as MAJOR:MINOR, or returns "" if it keeps
// what is synced.
func volatileKind(mounts []*procfs.MountInfo, device string) string {
	for _, m := range mounts {
		if m.MajorMinorVer != device {
			continue
		}
		_, volatile := m.SuperOptions["volatile"]
		skipsSyncs := volatile || m.SuperOptions["fsync"] == "volatile" // newer kernels show the latter
		switch {
		case m.FSType == "tmpfs", m.FSType == "ramfs":
			return m.FSType
		case m.FSType == "overlay" && skipsSyncs:
			return "a volatile overlay"
		}
	}
	return ""
}
