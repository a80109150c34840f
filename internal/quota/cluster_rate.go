package quota

import (
	"crypto/sha256"
	"fmt"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/report"
)

// clusterRate is a byte rate that all brokers share, and this broker's bucket for it.
type clusterRate struct {
	bucket *bucket.Bucket
	// One of these owns the bucket.
	entity *kafka.Entity
	shared *sharedLimit
}

// name returns the name under which all brokers report the rate. It is a hash, because
// clients choose IDs of any length.
func (b clusterRate) name() string {
	h := sha256.New()
	if b.shared != nil {
		fmt.Fprintf(h, "%s %s %q", b.bucket.Kind(), b.shared.scope, b.shared.name)
	} else {
		fmt.Fprintf(h, "%s %s", b.bucket.Kind(), report.ScopeQuota)
		for _, n := range []kafka.EntityName{b.entity.User, b.entity.ClientID} {
			fmt.Fprintf(h, " %t %t %q", n.Present, n.Default, n.Name)
		}
		if b.entity.ClientID.Prefix { // the brokers of a rolling upgrade must agree on all names
			fmt.Fprint(h, " prefix")
		}
	}
	return fmt.Sprintf("%.16x", h.Sum(nil))
}

func (b clusterRate) counter() bucket.ChargeCounter {
	if b.shared != nil {
		return b.shared
	}
	return b.bucket
}

// eachClusterRate calls visit for every limited bucket that counts bytes, except those of the
// broker total and some of quotas that have been full since before oldest. The bucket's quota
// does not change during the call.
func (e *Enforcer) eachClusterRate(oldest int64, visit func(clusterRate)) {
	e.shared.mu.Lock()
	for l := range e.shared.limits {
		if !l.isPerBroker() && l.isLimited() {
			visit(clusterRate{bucket: l.bucket, shared: l})
		}
	}
	e.shared.mu.Unlock()

	e.observer.mu.Lock()
	for _, l := range e.observer.limits {
		if l.bucket.EmptyAt()+bucket.ToTicks(l.bucket.Burst())-oldest >= 0 {
			visit(clusterRate{bucket: l.bucket, shared: l.sharedLimit})
		}
	}
	e.observer.mu.Unlock()

	e.mu.RLock()
	defer e.mu.RUnlock()
	oldest -= bucket.ToTicks(max(e.model.Rules[model.Produce].Burst, e.base.longestBurst))
	for _, a := range e.accounts.all {
		for _, b := range a.buckets[:model.Directions] {
			if b != nil && b.EmptyAt()-oldest >= 0 && b.IsLimited() {
				visit(clusterRate{bucket: b, entity: &a.owner})
			}
		}
	}
}
