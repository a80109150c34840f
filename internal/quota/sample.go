package quota

// sampleBatch is the number of accounts sampled per acquisition of the lock.
const sampleBatch = 1000

// sample adds a rate sample to every bucket in use, and a throttle sample if
// throttles is set.
func (e *Enforcer) sample(now int64, throttles bool) {
	for from, more := 0, true; more; from += sampleBatch {
		more = e.sampleFrom(from, now, throttles)
	}
}

func (e *Enforcer) sampleFrom(from int, now int64, throttles bool) (more bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	all := e.accounts.all
	for _, a := range all[min(from, len(all)):min(from+sampleBatch, len(all))] {
		for _, b := range a.buckets {
			if b != nil {
				b.Sample(now, throttles && a.hasLabels())
			}
		}
	}
	return from+sampleBatch < len(all)
}
