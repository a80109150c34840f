package credstore

import "kaasd/internal/watch"

// Aliases of the triggers in package watch.
const (
	TriggerSignal = watch.TriggerSignal
	TriggerHTTP   = watch.TriggerHTTP
)
