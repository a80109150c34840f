package handlers

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"math"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/handlers/fetch"
	"kaasd/internal/kafka"
	"kaasd/internal/server"
)

// begin starts a request that blocks, checks that its frame is released, and overwrites
// the frame. finish waits for the response. It must run under synctest.
func (p *peer) begin(key kafka.APIKey, version int16, req codec.Message) (finish func(resp codec.Message)) {
	p.t.Helper()
	frame := p.frame(key, version, req)
	r, served := &server.Request{Frame: frame, Received: time.Now()}, make(chan error, 1)
	var wire bytes.Buffer
	go func() {
		response, err := p.session.Serve(p.ctx, r)
		if err == nil {
			_, err = response.Payload.WriteTo(&wire)
			response.Payload.Release()
		}
		served <- err
	}()
	synctest.Wait()
	if len(served) > 0 {
		p.t.Fatalf("%s does not wait", key)
	}
	if r.Frame != nil {
		p.t.Errorf("%s holds its frame while it waits", key)
	}
	copy(frame, bytes.Repeat([]byte{0xee}, len(frame)))
	return func(resp codec.Message) {
		if err := <-served; err != nil {
			p.t.Fatal(err)
		}
		p.read(wire.Bytes()[4:], key, version, resp)
	}
}

func TestWaitingMembersReleaseFrames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newFixture(t)
		first, second := r.connect(plainListener), r.connect(plainListener)
		leader := first.newMember(9, joinRequest("g", "")).MemberID
		requested := second.send(kafka.KeyJoinGroup, 9, joinRequest("g", "")).message.(*message.JoinGroupResponse)
		joining := second.begin(kafka.KeyJoinGroup, 9, joinRequest("g", requested.MemberID))
		led := first.newMember(9, joinRequest("g", leader))
		var joined message.JoinGroupResponse
		if joining(&joined); joined.ErrorCode != kafka.NoError || joined.GenerationID != led.GenerationID {
			t.Fatalf("%+v", joined)
		}
		if len(led.Members) != 2 {
			t.Fatalf("%+v", led)
		}
		for _, m := range led.Members {
			if want := joinRequest("g", "").Protocols[0].Metadata; !bytes.Equal(m.Metadata, want) {
				t.Errorf("member %s has metadata %x, want %x", m.MemberID, m.Metadata, want)
			}
		}
		sync := &message.SyncGroupRequest{GroupID: "g", GenerationID: led.GenerationID, MemberID: joined.MemberID,
			ProtocolType: new("consumer"), ProtocolName: new("range")}
		syncing := second.begin(kafka.KeySyncGroup, 5, sync)
		sync.MemberID = leader
		sync.Assignments = []message.SyncGroupAssignment{{MemberID: joined.MemberID, Assignment: []byte("partition 7")}}
		first.send(kafka.KeySyncGroup, 5, sync)
		var synced message.SyncGroupResponse
		if syncing(&synced); synced.ErrorCode != kafka.NoError || string(synced.Assignment) != "partition 7" {
			t.Errorf("%+v", synced)
		}
	})
}

// Large waiting fetches return early when other requests need their memory.
func TestWaitingFetchesYieldMemory(t *testing.T) {
	r := newFixture(t)
	const partitions = 250_000 / fetch.FetchPartitionBytes // a waiting fetch keeps only their memory
	id := r.topic("orders", partitions).ID
	address := r.listen(1 << 20)
	responded := make(chan error, 6)
	for range cap(responded) {
		req := fetchFrom("", id, 0, 0)
		position := req.Topics[0].Partitions[0]
		for position.Partition = 2; position.Partition < partitions; position.Partition++ {
			req.Topics[0].Partitions = append(req.Topics[0].Partitions, position)
		}
		req.MaxWaitMs, req.MinBytes, req.SessionEpoch = math.MaxInt32, 1, -1
		for range 12_000 {
			req.ForgottenTopicsData = append(req.ForgottenTopicsData, message.FetchForgottenTopic{})
		}
		frame := r.connect(plainListener).frame(kafka.KeyFetch, 13, req)
		go func() { responded <- roundTrip(address, frame) }()
	}
	if err := <-responded; err != nil { // only four fit in the request memory
		t.Fatal(err)
	}
	if err := roundTrip(address, r.connect(plainListener).frame(kafka.KeyProduce, 13, produceTo("", id, 1, -1, sized(600_000)))); err != nil {
		t.Error(err)
	}
}

// listen starts a server for the fixture on loopback and returns its address.
func (r *fixture) listen(memory int64) string {
	r.t.Helper()
	o := server.DefaultOptions()
	o.RequestMemory = memory
	o.Listeners = []server.Listener{{Name: "PLAINTEXT", Protocol: server.Plaintext, Address: "127.0.0.1:0"}}
	s := server.New(o, r.Handlers, zap.NewNop(), prometheus.NewRegistry())
	if err := s.Listen(); err != nil {
		r.t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	r.t.Cleanup(func() {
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
	p := newFixture(t).connect(plainListener)
	r := &server.Request{Frame: p.frame(kafka.KeyFetch, 12, &message.FetchRequest{ReplicaID: -1, SessionEpoch: -1}), Received: time.Now()}
	response, err := p.session.Serve(p.ctx, r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Payload.Release()
	if r.Frame != nil {
		t.Error("Fetch still holds its frame when the response is ready")
	}
}
