package mempool

// If a fleet's requests wait longer than its timeout allows, serving the oldest serves nobody: each has used up
// its time when its turn comes, and so will its retry. The newest would still succeed. But with patient clients,
// that order would make the oldest time out. So only a timeout lets a few new requests of its tenant go first, and
// a single client that crashes changes next to nothing.
const overtakesPerTimeout = 2

// Abandoned reports that the client of r has left. It counts as a timeout if r had to wait.
func (p *Pool) Abandoned(r *Reservation) {
	if r.turn.IsZero() {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	share := r.account.share
	share.overtakes = min(share.overtakes+overtakesPerTimeout, p.waiting)
}

// Overtakes reports whether r goes before the earlier reservations of its owner.
func (r *Reservation) Overtakes() bool { return r.seq < 0 }
