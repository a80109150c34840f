package watch

import "time"

// Trigger is the cause of a reload, as it appears in logs and metrics.
type Trigger string

// The triggers.
const (
	TriggerStart  Trigger = "start"
	TriggerWatch  Trigger = "watch"  // a file event
	TriggerPoll   Trigger = "poll"   // periodic polling
	TriggerSignal Trigger = "signal" // SIGHUP
	TriggerHTTP   Trigger = "http"   // POST /-/reload
)

// Outcome is the result label of a reload.
type Outcome string

// The outcomes.
const (
	Applied   Outcome = "applied"
	Unchanged Outcome = "unchanged"
	Failed    Outcome = "failed" // the previous version stays active
)

// Result describes one reload.
type Result struct {
	Outcome Outcome
	Summary string // one line for the operator
	Err     error  // set if Outcome is Failed
}

func (r Result) String() string { return r.Summary }

// Status describes the reloads so far.
type Status struct {
	ActiveSince time.Time // when the active version was applied
	LastGood    time.Time // the last reload that did not fail
	LastTry     time.Time
	Error       string // of the last reload; empty if it succeeded
}

// RetryError is a load error that resolves at a known time without any file
// changing, such as a certificate that is not yet valid. The Reloader tries again
// within one poll interval after At.
type RetryError struct {
	Err error
	At  time.Time
}

func (e *RetryError) Error() string { return e.Err.Error() }
func (e *RetryError) Unwrap() error { return e.Err }
