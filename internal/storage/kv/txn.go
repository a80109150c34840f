package kv

// Limits of one transaction, within etcd's defaults.
const (
	MaxOps   = 128     // length of each of If, Then and Else
	MaxBytes = 1 << 20 // total size of the keys and values
)

// Txn runs Then if all conditions hold, and otherwise Else. A branch may write each
// key only once.
type Txn struct {
	If   []Cond
	Then []Op
	Else []Op
}

// Result is the outcome of a transaction.
type Result struct {
	Succeeded bool     // the conditions held
	Revision  Revision // of the store after the transaction
	Entries   []Entry  // one for each Get of the branch that ran
}

// Cond is a condition on one key.
type Cond struct {
	Kind     CondKind
	Key      string
	Value    []byte
	Revision Revision
}

// CondKind selects what a Cond compares.
type CondKind uint8

// Kinds of conditions.
const (
	CondValueEqual CondKind = iota
	CondValueLess
	CondCreated
	CondModified
)

// ValueEqual holds if key exists and has the value.
func ValueEqual(key string, value []byte) Cond {
	return Cond{Kind: CondValueEqual, Key: key, Value: value}
}

// ValueLess holds if key exists and its value sorts before value.
func ValueLess(key string, value []byte) Cond {
	return Cond{Kind: CondValueLess, Key: key, Value: value}
}

// CreatedAt holds if key was created at revision r, or is missing and r is zero.
func CreatedAt(key string, r Revision) Cond { return Cond{Kind: CondCreated, Key: key, Revision: r} }

// ModifiedAt holds if key last changed at revision r, or is missing and r is zero.
func ModifiedAt(key string, r Revision) Cond { return Cond{Kind: CondModified, Key: key, Revision: r} }

// Missing holds if key does not exist.
func Missing(key string) Cond { return CreatedAt(key, 0) }

// Op is one operation of a transaction.
type Op struct {
	Kind  OpKind
	Key   string
	End   string // for OpDelete, the exclusive end of a key range; empty for one key
	Value []byte
	Lease Lease
}

// OpKind selects what an Op does.
type OpKind uint8

// Kinds of operations.
const (
	OpGet OpKind = iota
	OpPut
	OpDelete
)

// Get reads a key.
func Get(key string) Op { return Op{Kind: OpGet, Key: key} }

// Put writes a key.
func Put(key string, value []byte) Op { return Op{Kind: OpPut, Key: key, Value: value} }

// PutLeased writes a key that is deleted when the lease ends.
func PutLeased(key string, value []byte, l Lease) Op {
	return Op{Kind: OpPut, Key: key, Value: value, Lease: l}
}

// Delete removes a key, if it exists.
func Delete(key string) Op { return Op{Kind: OpDelete, Key: key} }

// DeleteRange removes the keys in [from, to).
func DeleteRange(from, to string) Op { return Op{Kind: OpDelete, Key: from, End: to} }
