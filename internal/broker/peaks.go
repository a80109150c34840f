package broker

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"time"

	"kaasd/internal/quota"
	"kaasd/internal/quota/report"
	"kaasd/internal/quota/usage"
	"kaasd/internal/storage/vfs"
)

const (
	// peaksFile is in the data directory of a single node. Backups leave it out.
	peaksFile = "usage-peaks"
	// maxPeaksSize is above what the largest budget for peaks can hold.
	maxPeaksSize = 32 << 20
)

// peakFile is the quota.PeakStore of a single node.
type peakFile struct {
	fsys vfs.FS
	path string
}

var _ quota.PeakStore = peakFile{}

func (f peakFile) Load(context.Context) ([]byte, error) {
	size, err := f.fsys.Stat(f.path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case size > maxPeaksSize:
		return []byte{}, nil // damaged, and to be replaced
	}
	return vfs.ReadFile(f.fsys, f.path, maxPeaksSize)
}

func (f peakFile) Save(_ context.Context, data []byte) error {
	return vfs.WriteFile(f.fsys, f.path, data)
}

// peakService has nothing to do if the data is in memory.
func (b *Broker) peakService() []service {
	if b.peakKeeper == nil {
		return nil
	}
	return []service{{"peak rates", b.peakKeeper.Run}}
}

// peaks leaves out the users that were deleted, if the broker can tell.
func (b *Broker) peaks(now time.Time) usage.Peaks {
	peaks := b.quotas.Peaks(now)
	if b.opened.Load() && !b.cfg.AdmitsUnknownUsers() {
		file := b.credentials.Snapshot()
		peaks.Users = slices.DeleteFunc(peaks.Users, func(p usage.Peak) bool { return !b.userExists(file, p.Name) })
	}
	return peaks
}

func (b *Broker) review(peaks usage.Peaks, user *string) report.Review {
	logins := slices.AppendSeq(append(b.apiUsers(), b.configuredUsers()...), maps.Keys(b.credentials.Snapshot().Users))
	return b.quotas.Review(logins, peaks, user)
}
