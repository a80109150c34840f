// Package peercheck reports what the brokers of a cluster should have in common but do
// not: settings, files and listeners.
//
// Each broker calls all others periodically and compares their values with its own. A
// difference never keeps a broker out of the cluster, because values differ during every
// rolling change. The calls also reveal a wrong cluster.advertise, which Produce and Fetch
// would never notice.
//
// Values travel only on the mutually authenticated connections of package peer. They are
// not stored, logged or shown: a Difference names just the subject and the brokers.
package peercheck

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/cluster"
	"kaasd/internal/cluster/peer"
	"kaasd/internal/cluster/registry"
	"kaasd/internal/kafka"
	"kaasd/internal/limit"
)

// Options configures a Checker.
type Options struct {
	Peers    *peer.Node
	Interval time.Duration // between comparisons
	// Brokers returns the live brokers, or nil while this one is not serving.
	Brokers func() []*registry.Broker
	Access  Access
	// Subjects are compared in addition to Access and the registered quota settings.
	Subjects []Subject
}

// Difference is a subject on which other brokers disagree with this one.
type Difference struct {
	Subject string
	Advice  string
	Brokers []kafka.BrokerID // sorted
	Since   time.Time
}

// Checker compares one broker with the others.
type Checker struct {
	opts        Options
	subjects    []Subject
	log         *zap.Logger
	differences atomic.Pointer[[]Difference]

	// Only Run uses these.
	warnings limit.LogLimiter
	compared []*registry.Broker
	since    map[mismatch]time.Time
}

// mismatch identifies a subject that one broker has another value for.
type mismatch struct {
	subject string
	broker  kafka.BrokerID
}

// New returns a checker that already responds to other brokers.
func New(o Options, log *zap.Logger, reg prometheus.Registerer) *Checker {
	c := &Checker{opts: o, subjects: slices.Concat(builtinSubjects, o.Subjects), log: log}
	c.differences.Store(new([]Difference))
	ping.Handle(o.Peers, func(context.Context, struct{}) (report, error) { return *c.report(), nil })
	registerMetrics(reg, c)
	return c
}

// Lacking asks the other brokers now, and returns those that do not confirm this broker's value of a subject.
func (c *Checker) Lacking(ctx context.Context, subject string, brokers []*registry.Broker) (ids []kafka.BrokerID) {
	own, others := c.report().Values[subject], c.others(brokers)
	for i, r := range c.collect(ctx, others) {
		if r.values(others[i])[subject] != own {
			ids = append(ids, others[i].ID)
		}
	}
	return ids
}

// others leaves out the brokers that are stopping too, because they get no new clients.
func (c *Checker) others(brokers []*registry.Broker) []*registry.Broker {
	return slices.DeleteFunc(slices.Clone(brokers), func(b *registry.Broker) bool { return b.ID == c.opts.Peers.Self() || b.Leaving })
}

// Differences returns the differences that have lasted for at least two rounds. The
// result must not be modified.
func (c *Checker) Differences() []Difference { return *c.differences.Load() }

// Run compares the brokers until ctx is canceled.
func (c *Checker) Run(ctx context.Context) error {
	for tick := time.Tick(c.opts.Interval); ; {
		select {
		case <-ctx.Done():
			return nil
		case now := <-tick:
			c.round(ctx, now)
		}
	}
}

func (c *Checker) round(ctx context.Context, now time.Time) {
	brokers := c.opts.Brokers()
	i := slices.IndexFunc(brokers, func(b *registry.Broker) bool { return b.ID == c.opts.Peers.Self() })
	if i < 0 {
		return
	}
	self, others := brokers[i], c.others(brokers)
	for _, other := range others {
		if !slices.ContainsFunc(c.compared, func(b *registry.Broker) bool { return b.Modified == other.Modified }) {
			c.warnAboutListeners(self, other)
		}
	}
	c.compared = others

	since := map[mismatch]time.Time{}
	ownValues := c.report().values(self)
	for i, r := range c.collect(ctx, others) {
		values := r.values(others[i])
		for _, s := range c.subjects {
			m := mismatch{s.Name, others[i].ID}
			first, known := c.since[m]
			differs := ownValues[s.Name] != "" && values[s.Name] != "" && ownValues[s.Name] != values[s.Name]
			switch {
			case known && (differs || r == nil): // a failed call resolves nothing
				since[m] = first
			case differs:
				since[m] = now
			}
		}
	}
	for _, s := range c.subjects {
		if s.Differing == nil {
			continue
		}
		for _, id := range s.Differing() {
			m := mismatch{s.Name, id}
			since[m] = cmp.Or(c.since[m], now)
		}
	}
	c.since = since
	c.publish(now)
}

// collect returns the report of each broker, or nil if it did not respond.
func (c *Checker) collect(ctx context.Context, brokers []*registry.Broker) []*report {
	reports := make([]*report, len(brokers))
	var calls sync.WaitGroup
	for i, b := range brokers {
		calls.Go(func() {
			if r, err := ping.Call(ctx, c.opts.Peers, b.ID, struct{}{}); err == nil { // peer logs and counts a failure
				reports[i] = &r
			}
		})
	}
	calls.Wait()
	return reports
}

// publish omits what this round has seen for the first time. A change reaches the brokers
// one after another, and looks like a difference meanwhile.
func (c *Checker) publish(now time.Time) {
	var differences []Difference
	for _, s := range c.subjects {
		d := Difference{Subject: s.Name, Advice: s.Advice, Since: now}
		for m, first := range c.since {
			if m.subject != s.Name || first.Equal(now) {
				continue
			}
			d.Brokers = append(d.Brokers, m.broker)
			if first.Before(d.Since) {
				d.Since = first
			}
			if now.Sub(first) >= s.Grace {
				c.warn(s, m.broker, now)
			}
		}
		if len(d.Brokers) > 0 {
			slices.Sort(d.Brokers)
			differences = append(differences, d)
		}
	}
	c.differences.Store(&differences)
}

func (c *Checker) warn(s Subject, broker kafka.BrokerID, now time.Time) {
	if _, ok := c.warnings.Allow(s.Name, strconv.Itoa(int(broker)), now); ok {
		c.log.Warn("another broker differs from this one ("+s.Advice+")", zap.Int32("broker", int32(broker)), zap.String("setting", s.Name))
	}
}

// warnAboutListeners logs the listeners of self whose clients cannot reach other.
func (c *Checker) warnAboutListeners(self, other *registry.Broker) {
	for _, l := range self.Listeners {
		fields := []zap.Field{zap.Int32("broker", int32(other.ID)), zap.String("listener", l.Listener)}
		i := slices.IndexFunc(other.Listeners, func(e cluster.Endpoint) bool { return e.Listener == l.Listener })
		switch {
		case i < 0:
			c.log.Warn("another broker lacks this listener, so its partitions are unreachable (use the same listener names on all brokers)", fields...)
		case other.Listeners[i] == l:
			c.log.Warn("another broker advertises the same address to clients (give each broker its own advertised.listeners)", fields...)
		}
	}
}
