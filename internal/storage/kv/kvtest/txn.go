package kvtest

import (
	"bytes"
	"fmt"
	"slices"

	"kaasd/internal/storage/kv"
)

func holds(c kv.Cond, e kv.Entry) bool {
	switch c.Kind {
	case kv.CondValueEqual:
		return e.Exists() && bytes.Equal(e.Value, c.Value)
	case kv.CondValueLess:
		return e.Exists() && bytes.Compare(e.Value, c.Value) < 0
	case kv.CondCreated:
		return e.Created == c.Revision
	default:
		return e.Modified == c.Revision
	}
}

// covers reports whether op writes key.
func covers(op kv.Op, key string) bool {
	if op.End != "" {
		return op.Key <= key && key < op.End
	}
	return op.Kind != kv.OpGet && op.Key == key
}

// validate rejects the transactions that etcd rejects.
func validate(t kv.Txn) error {
	if n := max(len(t.If), len(t.Then), len(t.Else)); n > kv.MaxOps {
		return fmt.Errorf("transaction has %d operations, the maximum is %d", n, kv.MaxOps)
	}
	size := 0
	for _, c := range t.If {
		size += len(c.Key) + len(c.Value)
	}
	for _, ops := range [][]kv.Op{t.Then, t.Else} {
		for i, op := range ops {
			size += len(op.Key) + len(op.End) + len(op.Value)
			conflicts := func(other kv.Op) bool { return covers(other, op.Key) }
			if op.Kind == kv.OpPut && (slices.ContainsFunc(ops[:i], conflicts) || slices.ContainsFunc(ops[i+1:], conflicts)) {
				return fmt.Errorf("transaction writes %q twice", op.Key)
			}
		}
	}
	if size > kv.MaxBytes {
		return fmt.Errorf("transaction has %d bytes, the maximum is %d", size, kv.MaxBytes)
	}
	return nil
}

func clone(t kv.Txn) kv.Txn {
	t = kv.Txn{If: slices.Clone(t.If), Then: slices.Clone(t.Then), Else: slices.Clone(t.Else)}
	for i := range t.If {
		t.If[i].Value = bytes.Clone(t.If[i].Value)
	}
	for _, ops := range [][]kv.Op{t.Then, t.Else} {
		for i := range ops {
			ops[i].Value = bytes.Clone(ops[i].Value)
		}
	}
	return t
}
