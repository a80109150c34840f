package handlers

import (
	"bytes"
	"io"
	"testing"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/server"
)

// serve handles a request and discards the response. It restores the frame first,
// because Produce writes offsets into it.
func (p *peer) serve(request *server.Request, frame []byte) {
	own := request.Frame
	copy(own, frame)
	defer func() { request.Frame = own }() // a Fetch drops it
	a, err := p.session.Serve(p.ctx, request)
	if err != nil {
		p.t.Fatal(err)
	}
	if _, err := a.Payload.WriteTo(io.Discard); err != nil {
		p.t.Fatal(err)
	}
	a.Payload.Release()
}

func requestOf(frame []byte) *server.Request {
	return &server.Request{Frame: bytes.Clone(frame), Received: time.Now()}
}

// dataFrames returns the Produce and Fetch requests to measure.
func dataFrames(t testing.TB, r *fixture, p *peer, size int) map[string][]byte {
	id := r.topic("orders", 1).ID
	p.produce(13, "", id, sized(size))
	in := fetchFrom("", id, 0, 0)
	in.MaxBytes = int32(size)
	return map[string][]byte{
		"produce v9":  p.frame(kafka.KeyProduce, 9, produceTo("orders", id, 0, 1, sized(size))),
		"produce v13": p.frame(kafka.KeyProduce, 13, produceTo("", id, 0, 1, sized(size))),
		"fetch v12":   p.frame(kafka.KeyFetch, 12, fetchFrom("orders", id, 0, 0)),
		"fetch v18":   p.frame(kafka.KeyFetch, 18, in),
	}
}

// A Produce or Fetch request allocates at most ten times, including the codec,
// regardless of the batch size.
func TestAllocations(t *testing.T) {
	most := 10.0
	if raceEnabled { // sync.Pool drops items under the race detector
		most *= 1.5
	}
	for _, size := range []int{200, 1000} {
		plain, charged := newFixture(t), newFixture(t, withKafkaModel)
		plain.limit(1e12, 1e12)
		charged.set(everyQuota())
		for _, r := range []*fixture{plain, charged} {
			p := r.connect(plainListener)
			for name, frame := range dataFrames(t, r, p, size) {
				request := requestOf(frame)
				n := testing.AllocsPerRun(200, func() { p.serve(request, frame) })
				if n > most {
					t.Errorf("%s of %d bytes: %v allocations, want at most %v", name, size, n, most)
				}
			}
		}
	}
}

func BenchmarkData(b *testing.B) {
	for _, size := range []int{1 << 10, 64 << 10} {
		benchData(b, newFixture(b), size, "")
		r := newFixture(b, withKafkaModel)
		r.set(everyQuota())
		benchData(b, r, size, "/charged")
	}
}

// BenchmarkNamespace measures a member's requests for a topic of its own.
func BenchmarkNamespace(b *testing.B) {
	r, shop := newTenantFixture(b), team("shop", "shop")
	shop.Configs["namespace"] = "true"
	r.commit(shop)
	p, id := r.sessionOf("shop.app"), r.topic("shop.orders", 1).ID
	p.produce(13, "", id, sized(200))
	run := func(name string, frame []byte) {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			request := requestOf(frame)
			for b.Loop() {
				p.serve(request, frame)
			}
		})
	}
	run("fetch v12", p.frame(kafka.KeyFetch, 12, fetchFrom("orders", id, 0, 0)))
	run("fetch v18", p.frame(kafka.KeyFetch, 18, fetchFrom("", id, 0, 0)))
	run("produce v9", p.frame(kafka.KeyProduce, 9, produceTo("orders", id, 0, 1, sized(200))))
}

func benchData(b *testing.B, r *fixture, size int, suffix string) {
	p := r.connect(plainListener)
	for name, frame := range dataFrames(b, r, p, size) {
		b.Run(name+"/"+sizeName(size)+suffix, func(b *testing.B) {
			b.SetBytes(int64(size))
			b.ReportAllocs()
			request := requestOf(frame)
			for b.Loop() {
				p.serve(request, frame)
			}
		})
	}
}

// everyQuota sets default quotas that are too high to throttle.
func everyQuota() message.AlterClientQuotasEntry {
	return entry("user client-id", kafka.ProducerByteRate, 1e15, kafka.ConsumerByteRate, 1e15, kafka.RequestPercentage, 1e9, kafka.ControllerMutationRate, 1e9)
}

func sizeName(n int) string {
	if n < 64<<10 {
		return "1KiB"
	}
	return "64KiB"
}
