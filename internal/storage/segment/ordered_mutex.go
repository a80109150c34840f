package segment

// orderedMutex is a mutex that waiters get in order of arrival. With sync.Mutex, a log's next early
// write could overtake its sync. Its capacity is 1.
type orderedMutex chan struct{}

func (m orderedMutex) Lock()   { m <- struct{}{} }
func (m orderedMutex) Unlock() { <-m }

func (m orderedMutex) TryLock() bool {
	select {
	case m <- struct{}{}:
		return true
	default:
		return false
	}
}
