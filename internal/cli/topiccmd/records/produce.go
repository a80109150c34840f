package records

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
	"kaasd/internal/input/textfile"
)

const (
	// maxRecordBytes limits a record, and the sum of those that await acknowledgement.
	maxRecordBytes = 32 << 20
	// maxLineBytes allows for the escapes of JSON.
	maxLineBytes = 4 * maxRecordBytes
)

// Dialer connects to the cluster with additional options.
type Dialer func(context.Context, ...kgo.Opt) (*client.Cluster, error)

// Producer writes one record for each line of its input.
type Producer struct {
	Topic        string
	JSON         bool
	KeySeparator string
	Key          []byte             // of records that have none
	Headers      []kgo.RecordHeader // added to each record
	Partition    *int32             // of every record
	ByKey        bool               // ignores the partitions of the input
	Compression  kgo.CompressionCodec
	Timeout      time.Duration // without an acknowledgement, unless throttled; 0 waits forever
	Notef        func(format string, args ...any)
}

// Result says what became of the input.
type Result struct {
	Records int   // that were acknowledged
	Stored  Lines // of those records, with the blank lines before each
	Unknown int   // records that got no response
}

// production is one run of a Producer.
type production struct {
	Producer
	cluster     *client.Cluster
	destination destination
	delivery    *delivery
	notes       *notes
}

// Run stops at the first bad line or rejected record, and fails unless the whole input was
// acknowledged. When ctx ends, it waits for the records that it has sent. After a failure, a
// goroutine may stay blocked in a read of in.
func (p Producer) Run(ctx context.Context, dial Dialer, in io.Reader) (Result, error) {
	run := production{Producer: p, delivery: newDelivery(), notes: newNotes(p.Notef)}
	defer run.notes.close()
	var batchBytes atomic.Int32
	batchBytes.Store(defaultBatchBytes)
	var err error
	run.cluster, err = dial(ctx, kgo.DefaultProduceTopic(p.Topic), kgo.RecordPartitioner(partitioner{}), kgo.WithHooks(run.delivery),
		kgo.ProducerBatchCompression(p.Compression), kgo.ProducerBatchMaxBytesFn(func(string) int32 { return batchBytes.Load() }),
		kgo.MaxBufferedRecords(10_000), kgo.MaxBufferedBytes(maxRecordBytes), kgo.ProducerOnDataLossDetected(run.noteLoss))
	if err != nil {
		return Result{}, err
	}
	defer run.cluster.Close()
	run.destination, err = describeDestination(ctx, run.cluster, p.Topic)
	if err != nil {
		return Result{}, err
	}
	if last := run.destination.partitions - 1; p.Partition != nil && (*p.Partition < 0 || *p.Partition > last) {
		return Result{}, exit.Usagef("--partition: topic %s has no partition %d (the last is %d)", p.Topic, *p.Partition, last)
	}
	batchBytes.Store(int32(run.destination.batchBytes))

	input := make(chan error, 1)
	go func() { input <- run.send(context.WithoutCancel(ctx), in) }()
	err = run.await(ctx, input)
	return run.delivery.result(), err
}

func (p *production) noteLoss(topic string, partition int32) {
	p.notes.once("warning: %s-%d no longer knows this producer's last records, so records that were acknowledged may be lost, "+
		"as after a restore from a backup", topic, partition)
}

// send produces the input until it ends or something fails.
func (p *production) send(ctx context.Context, in io.Reader) error {
	lines := textfile.NewLineReader(in, maxLineBytes)
	if !p.JSON {
		lines.OnChange = func(line int, change string) {
			p.notes.once("note: line %d "+change+" (--format json keeps every byte)", line)
		}
	}
	for {
		text, err := lines.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return exit.Errorf(exit.Input, "stdin: %w", err)
		}
		if (p.JSON || p.KeySeparator != "") && p.isBlank(text) {
			continue
		}
		line := lines.Line()
		r, err := p.parse(text)
		if err != nil {
			return exit.Errorf(exit.Input, "stdin: line %d: %w", line, err)
		}
		if !p.delivery.begin(line) {
			return nil
		}
		p.noteEffects(line, r)
		p.produce(ctx, line, r)
	}
}

func (p *production) produce(ctx context.Context, line int, r *kgo.Record) {
	r.Context = withPartition(ctx, r.Partition)
	original := r.Offset
	// A dead letter goes back to its queue as a new job, and no group needs its offset.
	isLetter := slices.ContainsFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == "__dlq.errors.topic" })
	finish := func(r *kgo.Record, err error) {
		if err == nil && p.JSON && !isLetter && original >= 0 && r.Offset != original {
			p.notes.once("note: line %d had offset %d and now has %d, so the source's group offsets do not fit this topic "+
				"(kaasd topic copy moves groups too)", line, original, r.Offset)
		}
		p.delivery.finish(line, r, err)
	}
	if !p.destination.mayBeTooLarge(r) {
		p.cluster.Produce(ctx, r, finish)
		return
	}
	// The client reports a record that is too large later, and would send the next lines meanwhile.
	finish(r, p.cluster.ProduceSync(ctx, r).FirstErr())
}

func (p *production) noteEffects(line int, r *kgo.Record) {
	remedy := "use --by-key to place records by their keys"
	if p.Partition != nil {
		remedy = "leave out --partition to place records by their keys"
	}
	p.destination.notePartition(p.notes, line, r, remedy)
	p.destination.noteTimestamp(p.notes, line, r.Timestamp, time.Now())
}

func (p Producer) isBlank(line []byte) bool {
	hasSeparator := !p.JSON && bytes.Contains(line, []byte(p.KeySeparator))
	return !hasSeparator && len(bytes.TrimSpace(line)) == 0
}

func (p *production) parse(line []byte) (r *kgo.Record, err error) {
	if p.JSON {
		r, err = parseJSON(line)
	} else {
		r, err = parseText(line, p.KeySeparator)
	}
	if err != nil {
		return nil, err
	}
	if err := p.destination.checkAge(r.Timestamp, time.Now()); err != nil {
		return nil, err
	}
	if r.Key == nil {
		r.Key = p.Key
	}
	r.Headers = append(r.Headers, p.Headers...)
	switch last := p.destination.partitions - 1; {
	case p.Partition != nil:
		r.Partition = *p.Partition
	case p.ByKey:
		r.Partition = anyPartition
	case r.Partition > last:
		return nil, fmt.Errorf("topic %s has no partition %d (the last is %d; use --by-key to place records by their keys)",
			p.Topic, r.Partition, last)
	}
	return r, nil
}

// await waits until no more records will be sent and each has a result.
func (p *production) await(ctx context.Context, input <-chan error) error {
	ticker := time.NewTicker(10 * time.Millisecond)
	defer ticker.Stop()
	var inputErr error
	for interrupt := ctx.Done(); ; {
		select {
		case inputErr = <-input:
			interrupt = nil
			p.delivery.stop()
		case <-interrupt:
			interrupt, input = nil, nil
			inputErr = errors.New("interrupted before the end of the input")
			p.delivery.stop()
		case <-ticker.C:
		}
		s := p.delivery.snapshot()
		if s.stopped && s.pending == 0 {
			return errors.Join(p.rejection(s), inputErr)
		}
		if p.Timeout > 0 && s.pending > 0 && time.Since(s.active) > p.Timeout {
			p.delivery.stop()
			return errors.Join(p.rejection(s), p.stalled(s), inputErr)
		}
	}
}

// rejection returns the error of the lowest line that failed, or nil.
func (p *production) rejection(s deliveryState) error {
	if s.err == nil {
		return nil
	}
	r, line := s.errRecord, s.errLine
	tooLarge := errors.Is(s.err, kerr.MessageTooLarge)
	if tooLarge && p.destination.mayBeTooLarge(r) {
		return p.destination.tooLarge(line, recordSize(r))
	}
	// One invalid record fails its whole batch.
	if index, lines := p.cluster.RejectedIndex(r, s.err), p.delivery.failedLines(r.Partition); index < len(lines) {
		line = lines[index]
	}
	err := p.cluster.ProduceError(fmt.Sprintf("the record of line %d", line), r, s.err)
	if !p.destination.hasConfigs {
		remedy := "max.message.bytes limits a whole batch; raise it, or allow DescribeConfigs on the topic so that batches are sized to fit"
		err = client.WithRemedy(err, remedy, kerr.MessageTooLarge)
	}
	return err
}

func (p *production) stalled(s deliveryState) error {
	cause := cmp.Or(p.cluster.StallCause(), "if the broker is running, its log names the cause, such as a full disk; "+client.LimitHint)
	return exit.Errorf(exit.Unreachable, "%s acknowledged nothing for %v; %s may or may not be stored (%s)",
		p.cluster.Address, p.Timeout, output.Count(s.pending, "record", "records"), cause)
}
