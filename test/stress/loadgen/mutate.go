package main

import (
	"errors"
	"fmt"
	"os"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// strictVersion is the first CreateTopics version that rejects requests over the quota.
// Earlier versions accept them and throttle.
const strictVersion = 6

// mutateReport is the JSON result of mutate mode.
type mutateReport struct {
	report
	Rejected int `json:"refused"` // requests retried after THROTTLING_QUOTA_EXCEEDED
}

// runMutate creates topics in a loop. Each partition counts as one unit.
func runMutate(o options) (any, error) {
	p, err := o.dial(o.buckets[0].clients[0])
	if err != nil {
		return nil, err
	}
	defer p.Close()
	start := time.Now()
	p.SetDeadline(start.Add(o.duration + grace))
	var got mutateReport
	var entries []entry
	unrecorded := 0 // partitions created since the last throttle; the next one reveals their debt
	for n := 0; time.Since(start) < o.duration; {
		sent := time.Since(start)
		throttle, rejected, err := o.create(p, fmt.Sprintf("%s-%d", o.topic, n))
		if errors.Is(err, os.ErrDeadlineExceeded) {
			break // muted until after the end
		}
		if err != nil {
			return nil, err
		}
		if rejected {
			got.Rejected++
		} else {
			n++
			unrecorded += o.partitions
		}
		if throttle > 0 || len(entries) == 0 {
			entries = append(entries, entry{sent: sent, at: time.Since(start), throttle: throttle, debt: throttle, charged: unrecorded})
			unrecorded = 0
		}
	}
	got.report, err = summarize(entries, 1, o.limit, o.burst)
	err = errors.Join(err, checkMuted(entries, 1))
	got.Bucket = o.buckets[0].name
	if strict := o.version >= strictVersion; strict != (got.Rejected > 0) {
		err = errors.Join(err, fmt.Errorf("version %d: unexpected rejection count %d", o.version, got.Rejected))
	}
	return got, errors.Join(err, o.check(got.report))
}

// create creates one topic and reports whether the quota rejected it.
func (o options) create(p *conn, topic string) (throttle time.Duration, rejected bool, err error) {
	var got message.CreateTopicsResponse
	err = p.call(kafka.KeyCreateTopics, int16(o.version), &message.CreateTopicsRequest{
		Topics:    []message.CreateTopicsTopic{{Name: topic, NumPartitions: int32(o.partitions), ReplicationFactor: 1}},
		TimeoutMs: 30_000,
	}, &got)
	if err != nil {
		return 0, false, err
	}
	throttle = millis(got.ThrottleTimeMs)
	switch code := got.Topics[0].ErrorCode; {
	case code == kafka.ThrottlingQuotaExceeded && throttle > 0:
		return throttle, true, nil
	case code != kafka.NoError:
		return 0, false, fmt.Errorf("create topic %s: %v, throttle %v", topic, code, throttle)
	}
	return throttle, false, nil
}
