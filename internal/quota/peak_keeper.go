package quota

import (
	"context"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/ctxtime"
	"kaasd/internal/quota/peaks"
)

const (
	// Peaks are saved after saveInterval, and one more for each bytesPerInterval that they take. A kill
	// loses that much. With the time that a save may take, it is at most five minutes.
	saveInterval     = time.Minute
	maxSaveIntervals = 4
	bytesPerInterval = 256 << 10
	// peakStoreTimeout is the most that a store which hangs can add to a start or a stop.
	peakStoreTimeout = 2 * time.Second
)

// PeakStore holds the peaks of one broker between its runs.
type PeakStore interface {
	// Load returns nil if nothing is stored.
	Load(context.Context) ([]byte, error)
	// Save replaces the content atomically.
	Save(context.Context, []byte) error
}

// PeakKeeper carries the peaks of an Enforcer across restarts. A failure of its store is only logged, because
// nothing but reports depends on the peaks.
type PeakKeeper struct {
	enforcer  *Enforcer
	store     PeakStore
	clusterID string

	loaded          bool // until then, a save would replace peaks that are only out of reach
	unsaved         bool // there is traffic that the store lacks
	samples, trials int  // of the last snapshot
	failing         bool // that was logged
}

// RestorePeaks loads the peaks in store. The result must Run to save them.
func (e *Enforcer) RestorePeaks(ctx context.Context, store PeakStore, clusterID string) *PeakKeeper {
	k := &PeakKeeper{enforcer: e, store: store, clusterID: clusterID}
	k.attempt(ctx, peakStoreTimeout, k.load)
	return k
}

// Run saves the peaks when they have changed, until ctx ends, and then once more.
func (k *PeakKeeper) Run(ctx context.Context) error {
	size := 0
	save := func(ctx context.Context) (err error) {
		size, err = k.save(ctx)
		return err
	}
	for ctxtime.Sleep(ctx, saveInterval*time.Duration(min(1+size/bytesPerInterval, maxSaveIntervals))) {
		k.attempt(ctx, saveInterval, save)
	}
	k.attempt(context.WithoutCancel(ctx), peakStoreTimeout, save)
	return nil
}

// attempt logs the first of a run of failures.
func (k *PeakKeeper) attempt(ctx context.Context, timeout time.Duration, step func(context.Context) error) {
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	err := step(limited)
	if err != nil && !k.failing && ctx.Err() == nil {
		k.enforcer.log.Warn("cannot load or save the peak rates, so a restart may lose them", zap.Error(err))
	}
	k.failing = err != nil
}

func (k *PeakKeeper) load(ctx context.Context) error {
	e := k.enforcer
	data, err := k.store.Load(ctx)
	k.loaded = err == nil
	var stored *peaks.Snapshot
	if data != nil && err == nil {
		var damage error
		if stored, damage = peaks.Decode(data, k.clusterID); damage != nil {
			e.log.Warn("ignoring the stored peak rates, so forecasts and suggestions begin anew", zap.Error(damage))
		}
	}
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	table, now := e.shared.clients.Peaks, time.Now()
	table.SetTime(now, e.ticksOf(now))
	if stored != nil {
		table.Restore(stored)
		e.restoreTrials(stored.Trials)
		k.trials = len(stored.Trials.ByKey)
	} else if data != nil || err != nil {
		table.NoteLoss()
	}
	return err
}

func (k *PeakKeeper) save(ctx context.Context) (size int, err error) {
	if !k.loaded {
		if err := k.load(ctx); err != nil {
			return 0, err
		}
	}
	e := k.enforcer
	e.dropStaleTrials(time.Now())
	s := e.PeakSnapshot(peaks.Selection{All: true})
	// A reload can end a trial without any traffic.
	k.unsaved = k.unsaved || s.Samples != k.samples || len(s.Trials.ByKey) != k.trials
	k.samples, k.trials = s.Samples, len(s.Trials.ByKey)
	if !k.unsaved {
		return 0, nil
	}
	data := s.Encode(k.clusterID)
	err = k.store.Save(ctx, data)
	k.unsaved = err != nil
	return len(data), err
}
