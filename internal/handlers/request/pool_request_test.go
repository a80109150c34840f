package request_test

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/quota/policy"
	"kaasd/internal/server"
	"kaasd/internal/tenant"
	"kaasd/test/soak"
)

// floodRequest serves a request as the server does, and returns the mute that follows it.
func floodRequest(p *Peer, key kafka.APIKey, version int16, req codec.Message) server.Mute {
	frame := p.Frame(key, version, req)
	held, err := p.Session.Admit(len(frame), frame)
	if err != nil {
		p.T.Error(err)
	}
	SitOut(held)
	resp, err := p.Session.Serve(p.Ctx, &server.Request{Frame: frame, Received: time.Now()})
	if err != nil {
		p.T.Error(err)
	}
	return resp.Mute
}

// flood repeats a request on 20 connections, or on a new one each time. It calls during while
// they run, and returns the requests per second of ten minutes.
func flood(r *Fixture, key kafka.APIKey, version int16, req codec.Message, reconnect bool, during func()) float64 {
	var served atomic.Int64
	var stopped atomic.Bool
	var wg sync.WaitGroup
	for range 20 {
		wg.Go(func() {
			for p := r.ConnectWithID("flood"); !stopped.Load(); time.Sleep(10 * time.Millisecond) {
				if !reconnect {
					SitOut(floodRequest(p, key, version, req))
					served.Add(1)
					continue
				}
				SitOut(floodRequest(p, kafka.KeyApiVersions, 0, &message.ApiVersionsRequest{}))
				if m := floodRequest(p, key, version, req); m != nil {
					m.Done()
				}
				served.Add(1)
				p.Session.End()
				p = r.ConnectWithID("flood")
			}
		})
	}
	time.Sleep(time.Minute)
	before := served.Load()
	time.Sleep(10 * time.Minute)
	rate := float64(served.Load()-before) / 600
	during()
	stopped.Store(true)
	wg.Wait()
	return rate
}

func TestConnectionsDoNotRaiseAPoolsRequestLimit(t *testing.T) {
	const cost = 20 * time.Millisecond // one second of the limit
	for _, key := range []kafka.APIKey{kafka.KeyListOffsets, kafka.KeyDescribeGroups, kafka.KeyMetadata} {
		for _, reconnect := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				r := NewFixture(t)
				r.Quotas.SetPolicy(FloodPool(tenant.Limits{Request: 2}))
				slowDown(r, key, cost)
				api, _ := message.Lookup(key)
				times := flood(r, key, 1, api.NewRequest(), reconnect, func() {
					start := time.Now()
					SitOut(floodRequest(r.ConnectWithID("other"), key, 1, api.NewRequest()))
					if took := time.Since(start); took != cost {
						t.Errorf("%s: another tenant's request took %v, want %v", key, took, cost)
					}
					start = time.Now()
					member := r.ConnectWithID("flood")
					SitOut(floodRequest(member, kafka.KeyApiVersions, 0, &message.ApiVersionsRequest{}))
					SitOut(floodRequest(member, kafka.KeyHeartbeat, 0, &message.HeartbeatRequest{}))
					if took := time.Since(start); took > 3*time.Second {
						t.Errorf("%s: a member of the pool took %v to reconnect and heartbeat, want 3 s at most", key, took)
					}
				})
				t.Logf("%s, reconnect=%v: %.2f times the limit", key, reconnect, times)
				if times < 0.9 || times > 1.1 {
					t.Errorf("%s, reconnect=%v: the pool uses %.2f times its limit, want 1", key, reconnect, times)
				}
			})
		}
	}
}

func TestPoolCapsOnlyTheThrottleOfRequestsThatKeepAMemberAlive(t *testing.T) {
	for key, want := range map[kafka.APIKey]time.Duration{
		kafka.KeyHeartbeat: time.Second, kafka.KeyJoinGroup: time.Second, kafka.KeySyncGroup: time.Second,
		kafka.KeyConsumerGroupHeartbeat: time.Second, kafka.KeyShareGroupHeartbeat: time.Second,
		kafka.KeyStreamsGroupHeartbeat: time.Second, kafka.KeyListGroups: 49 * time.Second,
	} {
		synctest.Test(t, func(t *testing.T) {
			r := NewFixture(t)
			r.Quotas.SetPolicy(FloodPool(tenant.Limits{Request: 2}))
			slowDown(r, key, time.Second)
			api, _ := message.Lookup(key)
			if got := r.ConnectWithID("flood").Send(key, 1, api.NewRequest()).Muted(); !About(got, want) {
				t.Errorf("%s: muted for %v, want %v", key, got, want)
			}
		})
	}
}

// Sending a large response is charged with the next request.
func TestHeartbeatDoesNotCancelTheDebtOfAnotherRequest(t *testing.T) {
	for first, want := range map[kafka.APIKey]time.Duration{kafka.KeyListGroups: 49 * time.Second, kafka.KeyHeartbeat: 11 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			r := NewFixture(t)
			r.Quotas.SetPolicy(FloodPool(tenant.Limits{Request: 2}))
			p := r.ConnectWithID("flood")
			api, _ := message.Lookup(first)
			p.Send(first, 1, api.NewRequest())
			p.Session.Sent(time.Second)
			p.Send(kafka.KeyHeartbeat, 1, &message.HeartbeatRequest{})
			if got := p.Send(kafka.KeyListGroups, 1, &message.ListGroupsRequest{}).Muted(); !About(got, want) {
				t.Errorf("after %s: muted for %v, want %v", first, got, want)
			}
		})
	}
}

func TestLookupsByTimeAreLimited(t *testing.T) {
	soak.RacedInSoak(t)
	const size = 100_000 // one second of each limit
	budget := tenant.Rates{Fetch: size}
	lookup := func(topic string, ts int64) *message.ListOffsetsRequest {
		partitions := []message.ListOffsetsPartition{{Timestamp: ts, CurrentLeaderEpoch: -1}}
		return &message.ListOffsetsRequest{Topics: []message.ListOffsetsTopic{{Name: topic, Partitions: partitions}}}
	}
	for name, limit := range map[string]func(*Fixture){
		"quota": func(r *Fixture) { r.Set(Entry("client-id=flood", kafka.ConsumerByteRate, float64(size))) },
		"pool":  func(r *Fixture) { r.Quotas.SetPolicy(FloodPool(tenant.Limits{Rates: budget})) },
		"topic rule": func(r *Fixture) {
			r.Quotas.SetPolicy(&policy.Policy{Topics: []policy.Topic{{Name: "logs", Rates: budget}}})
		},
	} {
		for ts, reconnect := range map[int64]bool{2: false, 3: true} {
			t.Run(fmt.Sprint(name, " ", ts), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					r := NewFixture(t, WithKafkaModel)
					for _, topic := range []string{"logs", "orders"} {
						r.AppendTo(ProgressLog{Topic: r.Topic(topic, 1), Index: 0, Batch: size}, 3)
					}
					limit(r)
					times := flood(r, kafka.KeyListOffsets, 7, lookup("logs", ts), reconnect, func() {
						start := time.Now()
						SitOut(floodRequest(r.ConnectWithID("other"), kafka.KeyListOffsets, 7, lookup("orders", ts)))
						SitOut(floodRequest(r.ConnectWithID("flood"), kafka.KeyListOffsets, 7, lookup("logs", -1)))
						if took := time.Since(start); took > 0 {
							t.Errorf("another tenant's lookup and that of the end offset took %v, want no wait", took)
						}
					})
					if times < 0.9 || times > 1.1 {
						t.Errorf("the lookups read %.2f times the limit, want 1", times)
					}
				})
			})
		}
	}
}
