package handlers_test

import (
	"bytes"
	"io"
	"testing"
	"time"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/server"
)

// serve handles a request and discards the response. It restores the frame first,
// because Produce writes offsets into it.
func serve(p *Peer, request *server.Request, frame []byte) {
	own := request.Frame
	copy(own, frame)
	defer func() { request.Frame = own }() // a Fetch drops it
	a, err := p.Session.Serve(p.Ctx, request)
	if err != nil {
		p.T.Fatal(err)
	}
	if _, err := a.Payload.WriteTo(io.Discard); err != nil {
		p.T.Fatal(err)
	}
	a.Payload.Release()
}

func requestOf(frame []byte) *server.Request {
	return &server.Request{Frame: bytes.Clone(frame), Received: time.Now()}
}

// dataFrames returns the Produce and Fetch requests to measure.
func dataFrames(t testing.TB, r *Fixture, p *Peer, size int) map[string][]byte {
	id := r.Topic("orders", 1).ID
	p.Produce(13, "", id, Sized(size))
	in := FetchFrom("", id, 0, 0)
	in.MaxBytes = int32(size)
	return map[string][]byte{
		"produce v9":  p.Frame(kafka.KeyProduce, 9, ProduceTo("orders", id, 0, 1, Sized(size))),
		"produce v13": p.Frame(kafka.KeyProduce, 13, ProduceTo("", id, 0, 1, Sized(size))),
		"fetch v12":   p.Frame(kafka.KeyFetch, 12, FetchFrom("orders", id, 0, 0)),
		"fetch v18":   p.Frame(kafka.KeyFetch, 18, in),
	}
}

// A Produce or Fetch request allocates at most ten times, including the codec,
// regardless of the batch size.
func TestAllocations(t *testing.T) {
	most := 10.0
	if RaceEnabled { // sync.Pool drops items under the race detector
		most *= 1.5
	}
	for _, size := range []int{200, 1000} {
		plain, charged := NewFixture(t), NewFixture(t, WithKafkaModel)
		plain.Limit(1e12, 1e12)
		charged.Set(everyQuota())
		for _, r := range []*Fixture{plain, charged} {
			p := r.Connect(PlainListener)
			for name, frame := range dataFrames(t, r, p, size) {
				request := requestOf(frame)
				n := testing.AllocsPerRun(200, func() { serve(p, request, frame) })
				if n > most {
					t.Errorf("%s of %d bytes: %v allocations, want at most %v", name, size, n, most)
				}
			}
		}
	}
}

func BenchmarkData(b *testing.B) {
	for _, size := range []int{1 << 10, 64 << 10} {
		benchData(b, NewFixture(b), size, "")
		r := NewFixture(b, WithKafkaModel)
		r.Set(everyQuota())
		benchData(b, r, size, "/charged")
	}
}

// BenchmarkNamespace measures a member's requests for a topic of its own.
func BenchmarkNamespace(b *testing.B) {
	r, shop := NewTenantFixture(b), Team("shop", "shop")
	shop.Configs["namespace"] = "true"
	r.Commit(shop)
	p, id := r.SessionOf("shop.app"), r.Topic("shop.orders", 1).ID
	p.Produce(13, "", id, Sized(200))
	run := func(name string, frame []byte) {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			request := requestOf(frame)
			for b.Loop() {
				serve(p, request, frame)
			}
		})
	}
	run("fetch v12", p.Frame(kafka.KeyFetch, 12, FetchFrom("orders", id, 0, 0)))
	run("fetch v18", p.Frame(kafka.KeyFetch, 18, FetchFrom("", id, 0, 0)))
	run("produce v9", p.Frame(kafka.KeyProduce, 9, ProduceTo("orders", id, 0, 1, Sized(200))))
}

func benchData(b *testing.B, r *Fixture, size int, suffix string) {
	p := r.Connect(PlainListener)
	for name, frame := range dataFrames(b, r, p, size) {
		b.Run(name+"/"+sizeName(size)+suffix, func(b *testing.B) {
			b.SetBytes(int64(size))
			b.ReportAllocs()
			request := requestOf(frame)
			for b.Loop() {
				serve(p, request, frame)
			}
		})
	}
}

// everyQuota sets default quotas that are too high to throttle.
func everyQuota() message.AlterClientQuotasEntry {
	return Entry("user client-id", kafka.ProducerByteRate, 1e15, kafka.ConsumerByteRate, 1e15, kafka.RequestPercentage, 1e9, kafka.ControllerMutationRate, 1e9)
}

func sizeName(n int) string {
	if n < 64<<10 {
		return "1KiB"
	}
	return "64KiB"
}
