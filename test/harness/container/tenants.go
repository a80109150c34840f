package container

import (
	"bytes"
	"crypto/tls"
	"crypto/x509/pkix"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/auth/certificate/certificatetest"
	"kaasd/internal/codec/record"
	"kaasd/test/harness"
)

// The client IDs that PoolFlags makes tenants.
const (
	Busy  = "busy"
	Rival = "rival"
	Quiet = "quiet"
)

// PoolFlags returns the flags of "kaasd start" that give each of the three client IDs a pool. busyLimits
// holds more keys of the pool Busy, such as "produce: 2MiB".
func PoolFlags(t testing.TB, busyLimits string) []string {
	const policy = `version: 1
pools:
  - {name: quiet, client_ids: [quiet]}
  - {name: rival, client_ids: [rival]}
  - {name: busy, client_ids: [busy], %s}
`
	name := filepath.Join(t.TempDir(), "policy.yaml")
	harness.Must(t, os.WriteFile(name, fmt.Appendf(nil, policy, busyLimits), 0o600))
	return []string{"--quota-policy-file", name}
}

// UseTLS makes the listener of a broker that has not started a TLS listener, and returns the
// configuration of its clients.
func UseTLS(t testing.TB, b *harness.Broker) *tls.Config {
	ca := certificatetest.NewAuthority(t, "container")
	cert, key := ca.Issue(t, pkix.Name{CommonName: "broker"}, nil).Write(t, t.TempDir())
	b.Flags = append(b.Flags, "--listener-security-protocol-map=PLAINTEXT:SSL", "--tls-cert-file", cert, "--tls-key-file", key)
	return &tls.Config{RootCAs: certificatetest.Pool(ca), ServerName: "localhost"}
}

// QuietProducer returns the tenant Quiet, which writes one small record 200 times a second.
func QuietProducer(t testing.TB) Clients {
	return Clients{ID: Quiet, Connections: 1, Batch: Batch(t, "none", 1, 0), Pause: 5 * time.Millisecond, Timed: true}
}

// Batch returns records of about 75 bytes, each with padding more bytes that compress well. The codecs are:
//
//	none, gzip
//	snappy     one block, as librdkafka writes it
//	lz4        blocks of 4 MiB, as sarama declares them
//	zstd       a stream with kafka-go's window of 8 MiB
//	zstd-java  a stream with Java's window of 2 MiB
func Batch(t testing.TB, codec string, records, padding int) []byte {
	var body []byte
	for i := range records {
		value := fmt.Appendf(nil, `{"order":%d,"customer":%d,"state":"paid"}`, rand.Int64(), rand.Int32())
		r := kmsg.Record{OffsetDelta: int32(i), Value: append(value, bytes.Repeat([]byte("note "), padding/5)...)}
		r.Length = int32(len(r.AppendTo(nil)) - 1) // without the length itself, which is still 0
		body = r.AppendTo(body)
	}
	attributes, body := compress(t, codec, body)
	now := time.Now().UnixMilli()
	batch := (&kmsg.RecordBatch{
		Magic: 2, Attributes: int16(attributes), LastOffsetDelta: int32(records - 1), FirstTimestamp: now, MaxTimestamp: now,
		ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: int32(records), Records: body,
	}).AppendTo(nil)
	const lengthAt, checksumAt = 8, 17 // each covers what follows it
	binary.BigEndian.PutUint32(batch[lengthAt:], uint32(len(batch[lengthAt+4:])))
	binary.BigEndian.PutUint32(batch[checksumAt:], crc32.Checksum(batch[checksumAt+4:], crc32.MakeTable(crc32.Castagnoli)))
	return batch
}

func compress(t testing.TB, codec string, body []byte) (record.Codec, []byte) {
	var out bytes.Buffer
	stream := func(w io.WriteCloser) []byte {
		_, err := w.Write(body)
		harness.Must(t, err)
		if z, ok := w.(*zstd.Encoder); ok {
			harness.Must(t, z.Flush()) // declares the window for a small batch too
		}
		harness.Must(t, w.Close())
		return out.Bytes()
	}
	zstdStream := func(window int) []byte {
		w, err := zstd.NewWriter(&out, zstd.WithWindowSize(window))
		harness.Must(t, err)
		return stream(w)
	}
	switch codec {
	case "none":
		return record.None, body
	case "gzip":
		return record.Gzip, stream(gzip.NewWriter(&out))
	case "snappy":
		return record.Snappy, snappy.Encode(nil, body)
	case "lz4":
		w := lz4.NewWriter(&out)
		harness.Must(t, w.Apply(lz4.BlockSizeOption(lz4.Block4Mb)))
		return record.LZ4, stream(w)
	case "zstd":
		return record.Zstd, zstdStream(8 << 20)
	case "zstd-java":
		return record.Zstd, zstdStream(2 << 20)
	}
	t.Fatalf("unknown codec %q", codec)
	return 0, nil
}
