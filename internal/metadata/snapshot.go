package metadata

import (
	"context"
	"maps"
	"slices"

	"go.uber.org/zap"

	"kaasd/internal/storage/statelog"
)

var logOptions = statelog.Options{
	Name: "metadata log",
	// A batch header, and as much again for the cost of decoding the record.
	RecordOverhead: 128,
	// About 2,000 quota changes, which replay in 10 to 20 ms.
	Slack:  512 << 10,
	Serial: true,
}

// snapshotHeader starts a snapshot. It discards all earlier state, and the rest of its
// batch rebuilds the image.
type snapshotHeader struct {
	Changes int `json:"changes"` // number of records that follow
}

func (snapshotHeader) kind() string { return "ImageBegan" }

func (snapshotHeader) apply(d *Draft) error {
	*d = *newImage(d.opts).edit()
	return nil
}

// snapshotChanges returns the changes that rebuild the image, in a valid order.
func (m *Image) snapshotChanges() []Change {
	changes := []Change{snapshotHeader{}, ProducerIDsReserved{Next: m.NextProducerID}}
	for _, name := range slices.Sorted(maps.Keys(m.brokers)) { // before the topics, which depend on them
		changes = append(changes, BrokerConfigsSet{Broker: name, Configs: m.brokers[name]})
	}
	for _, t := range m.topics {
		changes = append(changes, TopicCreated{Name: t.Name, ID: t.ID, Partitions: t.Partitions, Configs: t.Origin.With(t.Configs)})
	}
	for name, g := range m.groups.all() {
		changes = append(changes, GroupConfigsSet{Group: name, Configs: Origin{Creator: g.owner}.With(g.overrides)})
	}
	for key, c := range m.scrams.all() {
		changes = append(changes, NewScramCredentialSet(key.user, *c))
	}
	for _, t := range m.tokens.all() {
		changes = append(changes, DelegationTokenSet{t})
	}
	for a := range m.acls.All() {
		changes = append(changes, NewACLCreated(a))
	}
	for q := range m.Quotas() {
		changes = append(changes, NewQuotaSet(q.Entity, q.Values, q.Address, q.Expiring...))
	}
	changes = append(changes, m.tenantChanges()...)
	if m.features.Changes > 0 {
		changes = append(changes, m.features)
	}
	changes[0] = snapshotHeader{Changes: len(changes) - 1}
	return changes
}

// snapshotIfDue requires s.writer.
func (s *Store) snapshotIfDue(ctx context.Context) {
	if !s.log.NeedsSnapshot() || s.unknownRecords > 0 {
		return
	}
	before := s.log.Size()
	if err := s.snapshot(context.WithoutCancel(ctx)); err != nil {
		s.logger.Warn("cannot write a snapshot; the metadata log keeps growing", zap.Error(err))
		return
	}
	s.logger.Debug("metadata log snapshot written", zap.Int64("weight_before", before), zap.Int64("weight_after", s.log.Size()))
}

// snapshot appends the image as one batch and truncates the log before it. The
// log yields the same image with or without that batch, so a failure is harmless.
// It requires s.writer.
func (s *Store) snapshot(ctx context.Context) error {
	return s.log.Snapshot(ctx, func() error {
		_, err := s.append(ctx, s.Image().snapshotChanges())
		return err
	})
}
