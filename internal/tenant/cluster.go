package tenant

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"kaasd/internal/kafka"
)

// clusterWide lists the resources whose limits apply to the sum over all brokers. Partitions
// need no reports, because each broker holds all of the metadata.
var clusterWide = []Resource{Storage, Groups, TransactionalIDs}

const (
	reportInterval = time.Second
	// staleReportHold is how long the last totals stand in for a report that predates a move.
	staleReportHold = 10 * time.Second
)

// Peers is the cluster as a Cluster needs it.
type Peers interface {
	// Others returns the other registered brokers, by incarnation.
	Others() map[string]kafka.BrokerID
	// Revision returns the revision up to which this broker knows the owners of logs.
	Revision() int64
	// IsController reports whether this broker is the controller.
	IsController() bool
	// Report calls Cluster.Report on another broker.
	Report(ctx context.Context, broker kafka.BrokerID) (Report, error)
}

// Report is what the pools hold on one broker.
type Report struct {
	Revision int64                       // of the owners of logs, read before Pools
	Acquired int64                       // revision of the last move of a log to the broker, read after Pools
	Pools    map[string]map[string]int64 // by the names of pool and resource

	// StorageWanted is the size of each pool's recently rejected batch. The space for it may
	// have to be freed on a broker that has rejected nothing.
	StorageWanted map[string]int64

	// Sizes are those that count toward a total retention. They were measured SizesAge ago.
	Sizes    []TopicSizes
	SizesAge time.Duration
}

// Cluster makes the limits of a Ledger apply to all brokers together. Each broker asks each
// other one for its Report every second, so there is no coordinator to fail over. A broker
// that does not answer counts with its last report.
//
// A broker gives up a log before the log's owner changes. A report can therefore include a
// log that has moved only if its Revision is below the new owner's Acquired. Such a report
// is left out of the sum, and until it is replaced, no total falls.
type Cluster struct {
	ledger *Ledger
	peers  Peers
	moved  chan struct{} // starts a round early

	mu       sync.Mutex // taken before Ledger.mu
	acquired int64
	reports  map[string]receivedReport // by incarnation
	sizes    []TopicSizes              // see ExchangeSizes
	measured time.Time
}

type receivedReport struct {
	Report
	asked, at time.Time
}

// NewCluster returns a Cluster for l.
func NewCluster(l *Ledger, peers Peers) *Cluster {
	c := &Cluster{ledger: l, peers: peers, moved: make(chan struct{}, 1), reports: map[string]receivedReport{}}
	l.cluster.Store(c)
	return c
}

// Report returns what the pools hold on this broker.
func (c *Cluster) Report() Report {
	report := Report{Revision: c.peers.Revision(), Pools: map[string]map[string]int64{}, StorageWanted: map[string]int64{}}
	for _, a := range c.ledger.poolAccounts() {
		held := map[string]int64{}
		for _, r := range clusterWide {
			held[r.String()] = a.used[r].Load()
		}
		report.Pools[a.name.Pool] = held
		if n := a.wanted(Storage); n > 0 {
			report.StorageWanted[a.name.Pool] = n
		}
	}
	report.Sizes, report.SizesAge, _ = c.recentSizes()
	c.mu.Lock()
	defer c.mu.Unlock()
	report.Acquired = c.acquired
	return report
}

// Acquiring must precede the loading of a log that moved to this broker at a revision.
func (c *Cluster) Acquiring(revision int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if revision <= c.acquired {
		return
	}
	c.acquired = revision
	c.updateTotals(time.Now())
	select {
	case c.moved <- struct{}{}:
	default:
	}
}

// Run collects reports until ctx is canceled. It makes no call while no pool has a
// cluster-wide limit or a total retention.
func (c *Cluster) Run(ctx context.Context) error {
	for tick := time.Tick(reportInterval); ; {
		c.collect(ctx)
		select {
		case <-ctx.Done():
			return nil
		case <-tick:
		case <-c.moved:
		}
	}
}

// collect asks all other brokers for their reports.
func (c *Cluster) collect(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, reportInterval)
	defer cancel()
	var others map[string]kafka.BrokerID
	_, _, hasTotalRetention := c.recentSizes()
	if hasTotalRetention || slices.ContainsFunc(c.ledger.poolAccounts(), (*account).hasClusterWideLimit) {
		others = c.peers.Others()
	}
	asked := time.Now()
	var calls sync.WaitGroup
	for incarnation, broker := range others {
		calls.Go(func() {
			report, err := c.peers.Report(ctx, broker)
			if err != nil {
				return // package peer counts and logs the failure
			}
			c.mu.Lock()
			defer c.mu.Unlock()
			c.reports[incarnation] = receivedReport{report, asked, time.Now()}
		})
	}
	calls.Wait()

	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.reports, func(incarnation string, _ receivedReport) bool {
		_, registered := others[incarnation]
		return !registered
	})
	c.updateTotals(time.Now())
}

// updateTotals applies the reports to the accounts. The caller holds c.mu.
func (c *Cluster) updateTotals(now time.Time) {
	lastMove := c.acquired
	for _, report := range c.reports {
		lastMove = max(lastMove, report.Acquired)
	}
	var current []Report
	keepTotals := false
	for _, report := range c.reports {
		if report.Revision >= lastMove {
			current = append(current, report.Report)
		} else if now.Sub(report.at) < staleReportHold {
			keepTotals = true
		}
	}
	for _, a := range c.ledger.poolAccounts() {
		var wanted int64
		for _, report := range current {
			wanted = max(wanted, report.StorageWanted[a.name.Pool])
		}
		a.storageWantedElsewhere.Store(wanted)
		for _, r := range clusterWide {
			var elsewhere int64
			for _, report := range current {
				elsewhere += report.Pools[a.name.Pool][r.String()]
			}
			if keepTotals {
				a.minTotal[r].Store(a.total(r))
			}
			a.elsewhere[r].Store(elsewhere)
			if !keepTotals {
				a.minTotal[r].Store(0)
			}
		}
	}
}

// total returns how much of r the tenant holds on all brokers, as far as this one knows.
func (a *account) total(r Resource) int64 {
	return max(a.used[r].Load()+a.elsewhere[r].Load(), a.minTotal[r].Load())
}

func (a *account) hasClusterWideLimit() bool {
	return slices.ContainsFunc(clusterWide, a.pool.Load().applies)
}

func (l *Ledger) poolAccounts() []*account {
	l.mu.Lock()
	defer l.mu.Unlock()
	accounts := make([]*account, len(l.policy.Pools))
	for i, pool := range l.policy.Pools {
		accounts[i] = l.accounts[Name{Pool: pool.Name}]
	}
	return accounts
}
