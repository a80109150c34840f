package storage

import (
	"time"

	"kaasd/internal/codec/record"
)

// TxnLog is the part of a Log that supports transactions (KIP-98, KIP-890).
//
// A transaction opens with its first batch and ends with a marker. The last
// stable offset passes it once that marker is committed, or see Marker.Decided.
type TxnLog interface {
	// TxnGuard returns the guard for appending a transactional batch. Take it
	// before verifying the transaction with its coordinator. If the transaction
	// ends in between, the append fails with InvalidTxnState.
	TxnGuard(b record.Batch) (TxnGuard, error)

	// PrepareTxn revokes a producer's guards and returns an offset above all of
	// its batches and markers, from the high watermark to the log end offset.
	PrepareTxn(producerID int64) (end int64, err error)

	// AppendMarker ends a transaction, revokes the producer's guards and fences
	// its older epochs. It may use the disk reserve. A repeated marker is a
	// Duplicate. Call Wait or Sync in either case.
	//
	// A stale coordinator epoch is TransactionCoordinatorFenced.
	AppendMarker(m Marker, now time.Time) (Appended, error)
}

// TxnGuard permits appends to one transaction. The zero value permits none.
type TxnGuard uint64

// Marker describes the end of a transaction in one log.
type Marker struct {
	ProducerID       int64
	ProducerEpoch    int16 // written to the log; may exceed TxnEpoch
	CoordinatorEpoch int32
	Commit           bool

	// Before and TxnEpoch identify the transaction, so that a repeated marker
	// cannot end a later one: it began below offset Before, with a producer
	// epoch of at most TxnEpoch.
	Before   int64
	TxnEpoch int16

	// Force ends whichever transaction the producer has open. A stale
	// ProducerEpoch is then InvalidProducerEpoch instead of a Duplicate.
	Force bool

	// Decided says that the transaction commits, and that a crash would only have the marker
	// written again. A single node then shows the records without waiting for the marker.
	Decided bool
}

// AbortedTxn is the offset range of an aborted transaction.
type AbortedTxn struct {
	ProducerID  int64
	FirstOffset int64
	LastOffset  int64 // of the marker
	LastStable  int64 // no transaction that ends later has data below this offset
}
