package request_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/storagetest"
	"kaasd/internal/storage/vfs"
)

// slowDirectories makes each sync of a directory take FlushTime, once it is set.
type slowDirectories struct {
	vfs.FS
	slow atomic.Bool
}

func (s *slowDirectories) SyncDir(name string) error {
	if s.slow.Load() && strings.Contains(name, "/wide-") {
		time.Sleep(FlushTime)
	}
	return s.FS.SyncDir(name)
}

func TestRequestsOverManyItemsOverlapTheirSyncs(t *testing.T) {
	const items = 200
	const rounds = (items + request.MaxOverlap - 1) / request.MaxOverlap
	disk := &slowDirectories{FS: vfs.Memory()}
	WithSlowGroupLog(t, func(r *Fixture, _ *storagetest.FaultyLog) {
		p, id := r.Connect(PlainListener), r.Topic("wide", items).ID
		trim, groups := message.DeleteRecordsTopic{Name: "wide"}, []string{}
		for i := range int32(items) {
			p.Send(kafka.KeyProduce, 13, ProduceTo("", id, i, 1, Batch("a")))
			trim.Partitions = append(trim.Partitions, message.DeleteRecordsPartition{PartitionIndex: i, Offset: 1})
			groups = append(groups, fmt.Sprint("g", i))
			p.Send(kafka.KeyOffsetCommit, 9, CommitOf(groups[i], "", -1, 1))
		}
		disk.slow.Store(true)
		for key, req := range map[kafka.APIKey]codec.Message{
			kafka.KeyDeleteRecords: &message.DeleteRecordsRequest{Topics: []message.DeleteRecordsTopic{trim}},
			kafka.KeyDeleteGroups:  &message.DeleteGroupsRequest{GroupsNames: groups},
		} {
			start := time.Now()
			p.Send(key, 2, req)
			if got := time.Since(start) / FlushTime; got != rounds {
				t.Errorf("%s: got %d syncs in a row, want %d", key, got, rounds)
			}
		}
	}, OnDisk(disk))
}
