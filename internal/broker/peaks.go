package broker

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"

	"kaasd/internal/admin"
	"kaasd/internal/kafka"
	"kaasd/internal/quota"
	"kaasd/internal/quota/peaks"
	"kaasd/internal/quota/report"
	"kaasd/internal/storage/vfs"
)

// peaksFile is in the data directory of a single node. Backups leave it out.
const peaksFile = "usage-peaks"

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
	case size > peaks.MaxSize:
		return []byte{}, nil // damaged, and to be replaced
	}
	return vfs.ReadFile(f.fsys, f.path, peaks.MaxSize)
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

// peakSource implements admin.PeakSource.
type peakSource struct{ b *Broker }

var _ admin.PeakSource = peakSource{}

func (p peakSource) Snapshot(selected peaks.Selection) *peaks.Snapshot {
	return p.b.quotas.PeakSnapshot(selected)
}

func (p peakSource) Stored(ctx context.Context, except []kafka.BrokerID) ([]*peaks.Snapshot, error) {
	return p.b.storedPeaks(ctx, except)
}

func (p peakSource) Summarize(m *peaks.Month) peaks.Summary {
	s, isDeleted := p.b.quotas.Summarize(m), p.b.isDeletedUser()
	s.Users = slices.DeleteFunc(s.Users, func(p peaks.Peak) bool { return isDeleted(p.Name) })
	return s
}

// isDeletedUser returns a test for the users whose peaks reports leave out, if the broker can tell.
func (b *Broker) isDeletedUser() func(string) bool {
	canTell, file := b.opened.Load() && !b.cfg.AdmitsUnknownUsers(), b.credentials.Snapshot()
	return func(user string) bool { return canTell && !b.userExists(file, user) }
}

func (b *Broker) review(m *peaks.Month, q report.ReviewQuery) (report.Review, error) {
	q.Logins, q.IsDeleted = append(b.apiUsers(), b.configuredUsers()...), b.isDeletedUser()
	if q.Draft == nil || !q.Draft.AllUsers {
		q.Logins = slices.AppendSeq(q.Logins, maps.Keys(b.credentials.Snapshot().Users))
	}
	return b.quotas.Review(m, q)
}

func (b *Broker) tryQuota(m *peaks.Month, q report.TryQuery) (report.Tried, error) {
	if user := q.Entity.User; user != nil && q.Entity == (report.EntityName{User: user}) {
		q.InFile = b.credentials.Snapshot().Users[*user] != nil
	}
	return b.quotas.Try(m, q)
}
