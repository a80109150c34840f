package integration

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

// Recovery keeps the valid batches before a corrupt tail and appends after them.
func TestRecoveryTruncatesCorruptTail(t *testing.T) {
	t.Parallel()
	testCorruptTail(t, storage.FlushOS)
}

func TestRecoveryReplacesCorruptTailFromTheWAL(t *testing.T) {
	t.Parallel()
	testCorruptTail(t, storage.FlushAlways)
}

func testCorruptTail(t *testing.T, flush storage.Flush) {
	dir := t.TempDir()
	b := brokertest.Start(t, withDataDir(dir), func(c *broker.Config) { c.Storage.Flush = flush })
	p := dial(t, b.Plain)
	p.newTopic("t")
	appendMany(t, p, "t", 5, 1000)
	killed := copyRunning(t, dir)
	b.Stop()
	segment := filepath.Join("t-0", "00000000000000000000.log")
	whole, err := os.ReadFile(filepath.Join(dir, segment)) // the copy may lack what was buffered
	if err != nil {
		t.Fatal(err)
	}
	batchSize := len(whole) / 5
	last := len(whole) - batchSize // position of the last batch
	inLast := func(at int, value ...byte) []byte {
		damaged := slices.Clone(whole)
		copy(damaged[last+at:], value)
		return damaged
	}
	length := func(n int32) []byte { return inLast(8, binary.BigEndian.AppendUint32(nil, uint32(n))...) }
	for name, c := range map[string]struct {
		log  []byte
		left int64 // valid batches
	}{
		"truncated by 1":          {whole[:len(whole)-1], 4},
		"truncated by 7":          {whole[:len(whole)-7], 4},
		"truncated by 60":         {whole[:len(whole)-60], 4},
		"truncated header":        {whole[:last+20], 4},
		"trailing zeros":          {append(slices.Clone(whole), make([]byte, 100)...), 5},
		"trailing partial batch":  {append(slices.Clone(whole), whole[:batchSize/2]...), 5},
		"trailing old batch":      {append(slices.Clone(whole), whole[:batchSize]...), 5},
		"a flipped byte":          {inLast(batchSize-1, ^whole[len(whole)-1]), 4},
		"length 0":                {length(0), 4},
		"length -1":               {length(-1), 4},
		"length 2 GiB":            {length(1<<31 - 1), 4},
		"length 10":               {length(10), 4},
		"magic 9":                 {inLast(16, 9), 4},
		"a negative offset delta": {inLast(23, 0xff, 0xff, 0xff, 0xfb), 4},
		"everything":              {make([]byte, len(whole)), 0},
	} {
		if flush == storage.FlushAlways {
			c.left = 5
		}
		t.Run(name, func(t *testing.T) {
			copied := t.TempDir()
			if err := os.CopyFS(copied, os.DirFS(killed)); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(copied, segment), c.log, 0o600); err != nil {
				t.Fatal(err)
			}
			p := dial(t, brokertest.Start(t, withDataDir(copied)).Plain)
			if got := endOffset(p, "t"); got != c.left {
				t.Errorf("log end offset = %d, want %d", got, c.left)
			}
			if result, _ := p.produce("t", batch(10)); result.BaseOffset != c.left || result.ErrorCode != kafka.NoError {
				t.Errorf("produce after recovery: offset %d, %s", result.BaseOffset, result.ErrorCode)
			}
			if got := batches(t, p.fetchOne(12, fetchRequest("t", 0)).Records.Bytes); len(got) != int(c.left)+1 {
				t.Errorf("fetched %d batches, want %d", len(got), c.left+1)
			}
		})
	}
}

// A corrupt or missing index causes no data loss, wrong lookup or early retention.
func TestRecoveryFromCorruptIndexes(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	b := brokertest.Start(t, withDataDir(dir))
	p := dial(t, b.Plain)
	p.newTopic("t", topicConfig("segment.bytes", "1048576"), topicConfig("retention.ms", "3600000"), topicConfig("index.interval.bytes", "1024"))
	base := time.Now().UnixMilli() - 60_000
	const n = 40
	for i := range int64(n) {
		p.mustProduce("t", record.NewBuilder(record.None).Add(base+i, nil, make([]byte, 100_000)).Batch())
	}
	b.Stop()
	for _, c := range []struct {
		name    string
		corrupt func(path string) error
	}{
		{"12 zeros", func(path string) error { return appendTo(path, make([]byte, 12)) }},
		{"1200 zeros", func(path string) error { return appendTo(path, make([]byte, 1200)) }},
		{"garbage", func(path string) error { return appendTo(path, []byte(strings.Repeat("kaasd", 24))) }},
		{"emptied", func(path string) error { return os.Truncate(path, 0) }},
		{"gone", os.Remove},
	} {
		t.Run(c.name, func(t *testing.T) {
			copied := t.TempDir()
			if err := os.CopyFS(copied, os.DirFS(dir)); err != nil {
				t.Fatal(err)
			}
			corrupted := 0
			for _, file := range filesOf(t, copied) {
				if strings.HasSuffix(file, "index") && strings.HasPrefix(file, "t-0") {
					corrupted++
					if err := c.corrupt(filepath.Join(copied, file)); err != nil {
						t.Fatal(err)
					}
				}
			}
			if corrupted < 4 {
				t.Fatalf("found %d index files, want at least 4", corrupted)
			}
			p := dial(t, brokertest.Start(t, withDataDir(copied)).Plain)
			if start, end := offsetAt(p, "t", -2).Offset, endOffset(p, "t"); start != 0 || end != n {
				t.Errorf("log start offset = %d, end offset = %d; want the whole log", start, end)
			}
			for i := range int64(n) {
				if got := offsetAt(p, "t", base+i).Offset; got != i {
					t.Errorf("timestamp of record %d resolves to offset %d", i, got)
				}
				req := fetchRequest("t", i)
				req.MaxBytes = 1
				if got := batches(t, p.fetchOne(12, req).Records.Bytes); len(got) != 1 || got[0].BaseOffset() != i {
					t.Errorf("offset %d: %d batches", i, len(got))
				}
			}
		})
	}
}

func appendTo(path string, data []byte) error {
	f, err := os.OpenFile(path, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if closed := f.Close(); err == nil {
		err = closed
	}
	return err
}

// With log.flush=always, responses that wait for fsync are pipelined in order.
func TestFlushAlwaysPipelinesResponses(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	always := func(c *broker.Config) { withDataDir(dir)(c); c.Storage.Flush = storage.FlushAlways }
	b := brokertest.Start(t, always)
	p := dial(t, b.Plain)
	p.newTopic("t")
	const n = 50
	for range n {
		p.send(9, produceRequest("t", -1, batch(100)))
	}
	p.send(0, &message.ApiVersionsRequest{})
	for i := range int64(n) {
		var resp message.ProduceResponse
		p.read(&resp)
		if got := resp.Responses[0].PartitionResponses[0]; got.ErrorCode != kafka.NoError || got.BaseOffset != i {
			t.Fatalf("response %d: offset %d, %s", i, got.BaseOffset, got.ErrorCode)
		}
	}
	p.read(&message.ApiVersionsResponse{})
	if got := endOffset(p, "t"); got != n {
		t.Errorf("log end offset = %d, want 50", got)
	}
	b.Stop()
	if got := endOffset(dial(t, brokertest.Start(t, always).Plain), "t"); got != n {
		t.Errorf("log end offset after restart = %d, want 50", got)
	}
}
