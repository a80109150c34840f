package fetch_test

import (
	"context"
	"encoding/binary"
	"io"
	"math"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"
	"golang.org/x/sync/semaphore"

	"kaasd/internal/codec/message"
	"kaasd/internal/handlers/fetch"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/server"
	"kaasd/internal/storage"
)

// Large waiting fetches return early when other requests need their memory.
func TestWaitingFetchesYieldMemory(t *testing.T) {
	r := NewFixture(t)
	const partitions = 250_000 / fetch.WaitingPartitionBytes // a waiting fetch keeps only their memory
	id := r.Topic("orders", partitions).ID
	address := listen(r, 1<<20)
	responded := make(chan error, 6)
	for range cap(responded) {
		req := FetchFrom("", id, 0, 0)
		position := req.Topics[0].Partitions[0]
		for position.Partition = 2; position.Partition < partitions; position.Partition++ {
			req.Topics[0].Partitions = append(req.Topics[0].Partitions, position)
		}
		req.MaxWaitMs, req.MinBytes, req.SessionEpoch = math.MaxInt32, 1, -1
		for range 12_000 {
			req.ForgottenTopicsData = append(req.ForgottenTopicsData, message.FetchForgottenTopic{})
		}
		frame := r.Connect(PlainListener).Frame(kafka.KeyFetch, 13, req)
		go func() { responded <- roundTrip(address, frame) }()
	}
	if err := <-responded; err != nil { // only four fit in the request memory
		t.Fatal(err)
	}
	if err := roundTrip(address, r.Connect(PlainListener).Frame(kafka.KeyProduce, 13, ProduceTo("", id, 1, -1, Sized(600_000)))); err != nil {
		t.Error(err)
	}
}

// listen starts a server for the fixture on loopback and returns its address.
func listen(r *Fixture, memory int64) string {
	r.T.Helper()
	o := server.DefaultOptions()
	o.RequestMemory = memory
	o.Listeners = []server.Listener{{Name: "PLAINTEXT", Protocol: server.Plaintext, Address: "127.0.0.1:0"}}
	s := server.New(o, r.Handlers, zap.NewNop(), prometheus.NewRegistry())
	if err := s.Listen(); err != nil {
		r.T.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	r.T.Cleanup(func() {
		stop()
		<-done
	})
	return s.Listeners()[0].Address
}

// roundTrip sends a frame on a new connection and reads the response.
func roundTrip(address string, frame []byte) error {
	nc, err := net.Dial("tcp", address)
	if err != nil {
		return err
	}
	defer nc.Close()
	nc.SetDeadline(time.Now().Add(20 * time.Second))
	if _, err := nc.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame...)); err != nil {
		return err
	}
	var size [4]byte
	if _, err := io.ReadFull(nc, size[:]); err != nil {
		return err
	}
	_, err = io.CopyN(io.Discard, nc, int64(binary.BigEndian.Uint32(size[:])))
	return err
}

// A slow consumer must not hold request memory while its records are sent.
func TestFetchesDropTheirFrames(t *testing.T) {
	p := NewFixture(t).Connect(PlainListener)
	r := &server.Request{Frame: p.Frame(kafka.KeyFetch, 12, &message.FetchRequest{ReplicaID: -1, SessionEpoch: -1}), Received: time.Now()}
	response, err := p.Session.Serve(p.Ctx, r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Payload.Release()
	if r.Frame != nil {
		t.Error("Fetch still holds its frame when the response is ready")
	}
}

// Only a fetch of many partitions needs a CPU slot, and it releases the slot while it
// waits for records.
func TestWideFetchesNeedCPUSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t)
		r.Topic("orders", 2000)
		r.Fetch.SetSlots(semaphore.NewWeighted(1))
		r.Fetch.Slots().TryAcquire(1)
		r.Connect(PlainListener).Send(kafka.KeyFetch, 12, WideFetch("orders", 10))
		var responded atomic.Bool
		p := r.Connect(PlainListener)
		go func() {
			req := WideFetch("orders", 2000)
			req.MaxWaitMs = 10_000
			p.Send(kafka.KeyFetch, 12, req)
			responded.Store(true)
		}()
		synctest.Wait()
		if responded.Load() {
			t.Error("a wide fetch completed without a slot")
		}
		r.Fetch.Slots().Release(1)
		synctest.Wait()
		if responded.Load() || !IsFree(r.Fetch.Slots()) {
			t.Error("the fetch does not wait for records, or holds its slot while waiting")
		}
		time.Sleep(11 * time.Second)
		if !responded.Load() || !IsFree(r.Fetch.Slots()) {
			t.Errorf("responded = %t, free slot = %t, want both", responded.Load(), IsFree(r.Fetch.Slots()))
		}
	})
}

func TestFullFetchLeavesNoWatchBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t)
		store := trackLogs(r)
		r.Topic("orders", 30)
		req := WideFetch("orders", 30)
		req.MaxWaitMs, req.SessionEpoch = 500, -1
		r.Connect(PlainListener).Send(kafka.KeyFetch, 12, req)
		WantList(t, "watches, and those left", []int{len(store.watches), store.watching()}, 30, 0)
	})
}

func TestWaitingFetchReservesWhatItKeeps(t *testing.T) {
	const placeInLog = 2 * unsafe.Sizeof(uintptr(0)) // the log's list may be half empty
	if got := fetch.PartitionSize + unsafe.Sizeof(storage.Registration{}) + placeInLog; got > fetch.WaitingPartitionBytes {
		t.Errorf("a partition takes %d bytes, want at most %d", got, fetch.WaitingPartitionBytes)
	}
	if fetch.TopicSize > fetch.WaitingTopicBytes {
		t.Errorf("a topic takes %d bytes, want at most %d", fetch.TopicSize, fetch.WaitingTopicBytes)
	}
}
