package provision

import (
	"bytes"
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage/remote/wal"
)

const (
	// waveBytes bounds the tails that are in memory together, unless one is larger.
	waveBytes = 256 << 20
	downloads = 32 // at once
)

// forEachTail runs one step on logs in parallel, with the batches of their tails. The
// logs of a wave share downloads, and their order is that of the runs in a WAL object.
func (r *recoverer) forEachTail(ctx context.Context, step string, logs []*recoveredLog, work func(context.Context, *recoveredLog, []record.Batch) error) error {
	r.progress = Progress{Step: step, TotalLogs: len(logs)}
	for _, l := range logs {
		r.progress.TotalBytes += l.tailBytes()
	}
	for len(logs) > 0 {
		count, size := 1, logs[0].tailBytes()
		for ; count < len(logs) && size+logs[count].tailBytes() <= waveBytes; count++ {
			size += logs[count].tailBytes()
		}
		if err := r.runWave(ctx, logs[:count], work); err != nil {
			return err
		}
		logs = logs[count:]
	}
	return nil
}

func (r *recoverer) runWave(ctx context.Context, logs []*recoveredLog, work func(context.Context, *recoveredLog, []record.Batch) error) error {
	tails, err := r.download(ctx, logs)
	if err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(workers)
	for i, l := range logs {
		tail := tails[i]
		if n := slices.IndexFunc(tail, func(b record.Batch) bool { return b == nil }); n >= 0 {
			r.warn("%s: the records from offset %d are lost with a damaged block", l.TopicPartition, l.tail[n].header.BaseOffset())
			tail = tail[:n]
		}
		g.Go(func() error {
			return r.workOn(ctx, l.Partition, func() error { return work(ctx, l, tail) })
		})
	}
	return g.Wait()
}

// download returns the batches of each log's tail. Those of a damaged block are nil.
func (r *recoverer) download(ctx context.Context, logs []*recoveredLog) ([][]record.Batch, error) {
	type target struct {
		walBatch
		to *record.Batch
	}
	tails := make([][]record.Batch, len(logs))
	targets := map[*walBlock][]target{}
	for i, l := range logs {
		tails[i] = make([]record.Batch, len(l.tail))
		for j, b := range l.tail {
			targets[b.block] = append(targets[b.block], target{b, &tails[i][j]})
		}
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(downloads)
	for block, list := range targets {
		g.Go(func() error {
			content := bytes.NewBuffer(make([]byte, 0, block.Size))
			reader := wal.Reader{Bucket: r.o.Bucket, Incarnation: block.incarnation}
			if err := reader.CopyBlock(ctx, content, block.object, block.Extent, nil); wal.IsDamage(err) {
				r.warn("%v", err)
				return nil
			} else if err != nil {
				return err
			}
			var size int64
			for _, t := range list {
				*t.to = slices.Clone(content.Bytes()[t.position:][:t.header.Size()])
				size += t.header.Size()
			}
			r.advance(0, size)
			return nil
		})
	}
	return tails, g.Wait()
}
