package main

import (
	"fmt"
	"strings"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// widePartitions is roughly the number of partitions that fit in a 4 KiB Fetch request.
const widePartitions = 200

func createWideTopic(t *target) error {
	s, err := t.session()
	if err != nil {
		return err
	}
	defer s.nc.Close()
	return s.newTopic("wide", widePartitions)
}

// longPolls sends fetches that wait on empty partitions.
func longPolls(run *attackRun) {
	t := message.FetchTopic{Topic: "wide"}
	for i := range int32(widePartitions) {
		t.Partitions = append(t.Partitions, message.FetchPartition{
			Partition: i, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1, LogStartOffset: -1, PartitionMaxBytes: fetchBytes,
		})
	}
	fetch := must(encode(kafka.KeyFetch, 4, &message.FetchRequest{
		ReplicaID: -1, MaxWaitMs: 60_000, MinBytes: 1, MaxBytes: fetchBytes, Topics: []message.FetchTopic{t},
	}))
	run.hold(func(int) string { return run.plain }, func(conn *attackConn) {
		for conn.send(fetch) {
			if _, more := conn.receive(); !more {
				return
			}
			run.rounds.Add(1)
		}
	})
}

// commits commits offsets with maximum-size metadata, each for a new group.
func commits(run *attackRun) {
	note := strings.Repeat("x", 4096) // offset.metadata.max.bytes
	run.repeat(64, func(int) {
		conn := run.dial(run.plain)
		if conn == nil {
			return
		}
		defer conn.reset()
		for more := true; more; _, more = conn.receive() {
			req := &message.OffsetCommitRequest{GroupID: fmt.Sprint("group-", run.rounds.Add(1)), GenerationIDOrMemberEpoch: -1, RetentionTimeMs: -1,
				Topics: []message.OffsetCommitTopic{{Name: topic, Partitions: []message.OffsetCommitPartition{{CommittedLeaderEpoch: -1, CommittedMetadata: &note}}}}}
			if !conn.send(must(encode(kafka.KeyOffsetCommit, 8, req))) {
				return
			}
		}
	})
}
