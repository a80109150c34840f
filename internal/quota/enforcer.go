package quota

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/limit"
	"kaasd/internal/metric"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/peaks"
	"kaasd/internal/quota/policy"
	"kaasd/internal/quota/report"
	"kaasd/internal/quota/usage"
)

// Enforcer holds the active quotas and their token buckets. It is safe for concurrent
// use, except for SetStore and Run, which are called once.
type Enforcer struct {
	model         model.Model
	options       Options
	log, audit    *zap.Logger
	clock         bucket.Clock
	meters        [model.Kinds]*bucket.Meter
	accept        acceptLimiter
	searches      searchBalances
	lookup        func(ctx context.Context, network, host string) ([]netip.Addr, error)
	warned        sync.Once    // that overrides are not persisted
	exemptNanos   atomic.Int64 // request time exempt from quotas
	rejectedConns atomic.Int64 // by ip quotas
	lastClientID  atomic.Uint64

	_ [64]byte
	// generation increases whenever a client may map to different buckets. Every charge
	// reads it, so it has its own cache line.
	generation atomic.Uint64
	_          [64]byte

	store             Store        // nil: overrides exist only here
	alterMu           sync.Mutex   // serializes changes of overrides that are not stored
	applied, rejected atomic.Int64 // AlterClientQuotas entries

	mu            sync.RWMutex
	base          *baseQuotas
	addresses     map[kafka.Entity]netip.Addr // what each named ip entity resolved to
	overrideBytes int                         // sum of overrideSize
	expiring      map[kafka.Entity][]expiringValue
	overridden    int // accounts with a lasting override
	accounts      *accounts
	aliases       map[netip.Addr][]kafka.Entity               // inverse of addresses
	countByLevel  [model.MaxLevels]int                        // configured accounts
	countByPrefix [model.MaxLevels][model.MaxPrefix + 1]int32 // those with a prefix, by its length
	countByKind   [model.Kinds]int                            // accounts with their own limit
	sweepCursor   int                                         // index in accounts.all

	series accountSeries

	hasRequestQuotas atomic.Bool // countByKind[Request] > 0

	observer observedLimits
	shared   sharedState
	denials  usage.Denials
}

// New returns an Enforcer without quotas. reg may be nil.
func New(m model.Model, o Options, log *zap.Logger, reg prometheus.Registerer) *Enforcer {
	e := &Enforcer{
		model:     m,
		options:   o,
		log:       log.Named("quota"),
		audit:     log.Named("audit"),
		expiring:  map[kafka.Entity][]expiringValue{},
		base:      &baseQuotas{},
		clock:     bucket.Clock{Start: time.Now()},
		lookup:    net.DefaultResolver.LookupNetIP,
		addresses: map[kafka.Entity]netip.Addr{},
		accounts:  newAccounts(),
		aliases:   map[netip.Addr][]kafka.Entity{},
	}
	e.shared = sharedState{
		clock: e.clock, meters: &e.meters, idle: o.Idle, policyChanged: make(chan struct{}, 1),
		clients: usage.NewTable[clientLimits](int(o.UsageMemory/limit.ClientUsageBytes), int(o.PeakMemory)),
		policy:  &policy.Policy{}, users: map[string]*tenantShares{},
	}
	e.shared.clients.OnEvict = leavePool
	e.shared.clients.Peaks.HasQuota = e.hasQuota
	e.observer.limits = map[peaks.TrialKey]*observedLimit{}
	e.observer.trials.ByKey = map[peaks.TrialKey]peaks.Trial{}
	e.series.max = o.MaxEntities
	for k := range e.meters {
		e.meters[k] = bucket.NewMeter(model.Kind(k), e.clock)
	}
	e.accept.meter = bucket.NewMeter(model.Connection, e.clock)
	if reg != nil {
		reg.MustRegister(
			metric.Collector(report.QuotaCollector(e.snapshot)),
			metric.Collector(report.UsageCollector(e.scrapeUsage)),
			metric.Collector(report.NewPolicyCollector(e.PolicyStatus, e.scrapeExcess, o.MaxPools)),
		)
	}
	return e
}

func (e *Enforcer) ticksOf(now time.Time) int64 { return e.clock.Ticks(now) }

// Run samples rates, evicts idle accounts, ends expiring values and divides the broker total until ctx ends.
func (e *Enforcer) Run(ctx context.Context) error {
	var expiry sync.WaitGroup
	defer expiry.Wait()
	expiry.Go(func() { e.runExpiry(ctx) })
	e.shared.sample(e.ticksOf(time.Now())) // the first second begins now
	second := time.NewTimer(time.Second)   // a ticker would follow a late sample with an early one; see package peaks
	defer second.Stop()
	rebalance := time.NewTimer(rebalanceInterval)
	defer rebalance.Stop()
	sustained := newSustainedLog(e)
	for n := 0; ; {
		select {
		case <-ctx.Done():
			e.logDroppedOverrides()
			return nil
		case now := <-second.C:
			at := e.shared.sample(e.ticksOf(now))
			second.Reset(time.Second - bucket.Age(at, e.ticksOf(time.Now())))
			e.sample(at, n%bucket.ThrottleSampleSeconds == 0)
			e.sampleObserved(at)
			sustained.sample(now)
			e.sweep(at)
			e.searches.sweep(at)
			n++
		case <-e.shared.policyChanged:
			rebalance.Reset(0)
		case <-rebalance.C:
			if e.shared.rebalance() {
				rebalance.Reset(rebalanceInterval)
			}
		}
	}
}
