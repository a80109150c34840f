package metadata

import (
	"context"
	"maps"
	"slices"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/ctxtime"
	"kaasd/internal/kafka"
)

// recordInterval is the time between checks of the records.
const recordInterval = 10 * time.Second

// minorityWait is how long a minority of the recorded brokers keeps the records of absent
// ones that equal its own, as after scaling down. It keeps all others.
const minorityWait = 24 * time.Hour

// RecordDeletionSettings stores this broker's deletion settings if they have changed.
func (s *Store) RecordDeletionSettings(ctx context.Context) error {
	_, err := s.Update(ctx, func(d *Draft) error {
		if d.isRecorded() {
			return nil
		}
		return d.Add(BrokerConfigsSet{Broker: recordName(d.opts.NodeID), Configs: d.opts.record})
	})
	return err
}

func (m *Image) isRecorded() bool {
	return maps.Equal(m.brokers[recordName(m.opts.NodeID)], m.opts.record)
}

// MaintainDeletionSettings keeps this broker's record, removes those of the brokers that
// have left for good, and logs overruled settings, until ctx is canceled. live returns
// the registered brokers, or nil while this one is not serving.
func (s *Store) MaintainDeletionSettings(ctx context.Context, live func() []kafka.BrokerID) {
	var logged map[string]string
	var absentSince map[kafka.BrokerID]time.Time
	for running := true; running; running = ctxtime.Sleep(ctx, recordInterval) {
		m, brokers, now := s.Image(), live(), time.Now()
		s.logOverruled(m, logged)
		logged = m.overruled
		if brokers == nil {
			absentSince = nil
			continue
		}
		absentSince = m.absentBrokers(brokers, absentSince, now)
		// Update reports its failures, and the next round repeats it.
		if !m.isRecorded() {
			_ = s.RecordDeletionSettings(ctx)
		}
		if len(m.obsoleteRecords(absentSince, now)) > 0 {
			_, _ = s.Update(ctx, func(d *Draft) error { return d.Add(d.obsoleteRecords(absentSince, now)...) })
		}
	}
}

// absentBrokers returns since when each recorded broker has been missing from live.
func (m *Image) absentBrokers(live []kafka.BrokerID, earlier map[kafka.BrokerID]time.Time, now time.Time) map[kafka.BrokerID]time.Time {
	absent := map[kafka.BrokerID]time.Time{}
	for _, id := range m.recordedBrokers() {
		if slices.Contains(live, id) {
			continue
		}
		absent[id] = now
		if since, ok := earlier[id]; ok {
			absent[id] = since
		}
	}
	return absent
}

// obsoleteRecords returns the changes that forget absent brokers. Only a majority may
// forget other values, or a misconfigured broker would just have to be alone for a while.
func (m *Image) obsoleteRecords(absentSince map[kafka.BrokerID]time.Time, now time.Time) []Change {
	recorded := m.recordedBrokers()
	majorityLive := 2*len(absentSince) < len(recorded)
	var changes []Change
	for _, id := range recorded {
		since, absent := absentSince[id]
		if !absent {
			continue
		}
		outvoted := majorityLive && now.Sub(since) >= m.GCDuration(GCDelay)
		redundant := now.Sub(since) >= minorityWait && deletesAlike(m.brokers[recordName(id)], m.opts.record)
		if outvoted || redundant {
			changes = append(changes, BrokerConfigsSet{Broker: recordName(id)})
		}
	}
	return changes
}

func (s *Store) logOverruled(m *Image, logged map[string]string) {
	for _, name := range DeletionSettings() {
		value, overruled := m.overruled[name]
		before, wasOverruled := logged[name]
		if overruled == wasOverruled && value == before {
			continue
		}
		own, _ := m.wantedBy(m.opts.NodeID, name)
		log := s.logger.With(zap.String("setting", name), zap.String("value", own))
		if overruled {
			log.Warn("other brokers delete less; applying their value until all brokers have the same",
				zap.String("applied", value), zap.Any("brokers", m.DifferingBrokers(name)))
		} else {
			log.Info("this broker's value applies again")
		}
	}
}
