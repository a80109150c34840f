package tenant

// Plan checks a series of additions to topics that take effect together, as those of one
// metadata commit do. It changes no account. It is not safe for concurrent use. A nil Plan
// allows everything.
type Plan struct {
	ledger   *Ledger
	resource Resource

	accepted   map[*account]int64
	total      int64 // of accepted
	rejections []*Rejection

	checked       *account // by the last Check
	checkedAmount int64
}

// Plan returns an empty Plan for a resource. A nil Ledger returns nil.
func (l *Ledger) Plan(r Resource) *Plan {
	if l == nil {
		return nil
	}
	return &Plan{ledger: l, resource: r, accepted: map[*account]int64{}}
}

// Check returns a *Rejection unless a topic, which need not exist, may grow by n after the
// accepted additions. It neither counts nor logs.
func (p *Plan) Check(topic string, creator Owner, n int64) error {
	if p == nil {
		return nil
	}
	l, r := p.ledger, p.resource
	l.mu.Lock()
	name, unlimited := l.policy.resolve(topic, true, creator)
	a := l.account(name)
	l.mu.Unlock()
	p.checked, p.checkedAmount = a, n
	rejection := l.probe(a, !unlimited, r, n, p.accepted[a], p.total)
	if rejection != nil {
		rejection.topic = topic
		p.rejections = append(p.rejections, rejection)
	}
	if rejection.Enforced() {
		return rejection
	}
	return nil
}

// Accept includes the addition of the last Check in later ones.
func (p *Plan) Accept() {
	if p != nil {
		p.accepted[p.checked] += p.checkedAmount
		p.total += p.checkedAmount
	}
}

// Report counts and logs the rejections of all checks, as those of a client's request.
func (p *Plan) Report(client Owner) {
	if p == nil {
		return
	}
	for _, rejection := range p.rejections {
		_ = rejection.For(client).Report() // Check has returned it
	}
}
