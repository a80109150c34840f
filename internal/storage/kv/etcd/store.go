package etcd

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.uber.org/zap"

	"kaasd/internal/storage/kv"
)

// listPageKeys is the number of keys that List reads per call.
const listPageKeys = 1000

// Store is a kv.Store on etcd.
type Store struct {
	prefix  string // ends with a slash
	timeout time.Duration
	members []*member
	log     *zap.Logger
	metrics *metrics

	user, passwordFile string
	connLog            *zap.Logger // unlike log, also in use during Connect

	patience  atomic.Int64  // how long a call may take before etcd is probed
	clusterID atomic.Uint64 // from the first response
	closed    atomic.Bool
	space     atomic.Int32 // Space

	mu      sync.Mutex
	current int // index in members
}

var _ kv.Store = (*Store)(nil)

// List implements kv.Store.
func (s *Store) List(ctx context.Context, prefix string) ([]kv.Entry, kv.Revision, error) {
	req := &pb.RangeRequest{Key: s.key(prefix), RangeEnd: s.prefixEnd(prefix), Limit: listPageKeys}
	var entries []kv.Entry
	for {
		page, err := callAny(ctx, s, opList, rangeRequest(req))
		if err != nil {
			return nil, 0, err
		}
		if req.Revision == 0 {
			req.Revision = page.GetHeader().GetRevision()
		}
		for _, item := range page.GetKvs() {
			entries = append(entries, s.entry(item))
		}
		if !page.GetMore() {
			return entries, kv.Revision(req.Revision), nil
		}
		req.Key = s.key(entries[len(entries)-1].Key + "\x00")
	}
}

func rangeRequest(req *pb.RangeRequest) request[*pb.RangeResponse] {
	return func(ctx context.Context, m *member) (*pb.RangeResponse, error) {
		return pb.NewKVClient(m.conn.Load()).Range(ctx, req)
	}
}

func (s *Store) key(relative string) []byte { return []byte(s.prefix + relative) }

// prefixEnd returns the first key after those with a prefix.
func (s *Store) prefixEnd(prefix string) []byte {
	end := s.key(prefix)
	for end[len(end)-1] == 0xff {
		end = end[:len(end)-1]
	}
	end[len(end)-1]++
	return end
}

func (s *Store) entry(item *mvccpb.KeyValue) kv.Entry {
	return kv.Entry{
		Key:      string(item.GetKey()[len(s.prefix):]),
		Value:    item.GetValue(),
		Created:  kv.Revision(item.GetCreateRevision()),
		Modified: kv.Revision(item.GetModRevision()),
	}
}

// Close implements kv.Store.
func (s *Store) Close() (err error) {
	if s.closed.Swap(true) {
		return nil
	}
	for _, m := range s.members {
		err = errors.Join(err, m.conn.Load().Close())
	}
	return err
}
