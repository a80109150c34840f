package etcd

import (
	"context"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kaasd/internal/storage/kv"
)

// Txn implements kv.Store.
func (s *Store) Txn(ctx context.Context, t kv.Txn) (kv.Result, error) {
	r, err := s.sendTxn(ctx, t)
	if err != nil {
		return kv.Result{}, err
	}
	result := kv.Result{Succeeded: r.GetSucceeded(), Revision: kv.Revision(r.GetHeader().GetRevision())}
	branch := t.Else
	if result.Succeeded {
		branch = t.Then
	}
	for i, op := range branch {
		if op.Kind != kv.OpGet {
			continue
		}
		entry := kv.Entry{Key: op.Key}
		if found := r.GetResponses()[i].GetResponseRange().GetKvs(); len(found) > 0 {
			entry = s.entry(found[0])
		}
		result.Entries = append(result.Entries, entry)
	}
	return result, nil
}

func (s *Store) sendTxn(ctx context.Context, t kv.Txn) (*pb.TxnResponse, error) {
	if len(t.Then)+len(t.Else) == 0 {
		// etcd evaluates a transaction without operations locally, on a state that may be stale.
		t.Then = []kv.Op{kv.Get(probeKey)}
	}
	req := &pb.TxnRequest{Success: s.encodeOps(t.Then), Failure: s.encodeOps(t.Else)}
	for _, c := range t.If {
		req.Compare = append(req.Compare, s.encodeCond(c))
	}
	send := func(ctx context.Context, m *member) (*pb.TxnResponse, error) {
		return pb.NewKVClient(m.conn.Load()).Txn(ctx, req)
	}
	if slices.ContainsFunc(t.Then, isWrite) || slices.ContainsFunc(t.Else, isWrite) {
		return callOrAbandon(ctx, s, s.pick(), opWrite, send)
	}
	return callAny(ctx, s, opRead, send)
}

func isWrite(op kv.Op) bool { return op.Kind != kv.OpGet }

func (s *Store) encodeCond(c kv.Cond) *pb.Compare {
	out := &pb.Compare{Key: s.key(c.Key), Result: pb.Compare_EQUAL}
	switch c.Kind {
	case kv.CondValueEqual:
		out.Target, out.TargetUnion = pb.Compare_VALUE, &pb.Compare_Value{Value: c.Value}
	case kv.CondValueLess:
		out.Target, out.TargetUnion, out.Result = pb.Compare_VALUE, &pb.Compare_Value{Value: c.Value}, pb.Compare_LESS
	case kv.CondCreated:
		out.Target, out.TargetUnion = pb.Compare_CREATE, &pb.Compare_CreateRevision{CreateRevision: int64(c.Revision)}
	case kv.CondModified:
		out.Target, out.TargetUnion = pb.Compare_MOD, &pb.Compare_ModRevision{ModRevision: int64(c.Revision)}
	}
	return out
}

func (s *Store) encodeOps(ops []kv.Op) []*pb.RequestOp {
	out := make([]*pb.RequestOp, len(ops))
	for i, op := range ops {
		out[i] = &pb.RequestOp{}
		switch key := s.key(op.Key); op.Kind {
		case kv.OpGet:
			out[i].Request = &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: key}}
		case kv.OpPut:
			out[i].Request = &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key, Value: op.Value, Lease: int64(op.Lease)}}
		case kv.OpDelete:
			req := &pb.DeleteRangeRequest{Key: key}
			if op.End != "" {
				req.RangeEnd = s.key(op.End)
			}
			out[i].Request = &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: req}
		}
	}
	return out
}
