package handlers

import (
	"context"
	"fmt"
	"reflect"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/auth"
	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/group"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// slowDown adds d to the handling time of an API.
func (r *fixture) slowDown(key kafka.APIKey, d time.Duration) {
	route := r.Routes.Find(key)
	handle := route.Handle
	route.Handle = func(c *request.Call, body []byte) (codec.Message, error) {
		time.Sleep(d)
		return handle(c, body)
	}
}

// runWithRequestQuota runs f in virtual time with request_percentage=1: 10 ms per
// second, with a burst of 100 ms.
func runWithRequestQuota(t *testing.T, f func(t *testing.T, r *fixture), opts ...func(*setup)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := newFixture(t, append(opts, withKafkaModel)...)
		r.set(entry("user", kafka.RequestPercentage, 1.0))
		f(t, r)
	})
}

// overBurst is a handling time that exceeds that burst by 4 ms, which causes a throttle
// of overBurstThrottle.
const (
	overBurst         = 104 * time.Millisecond
	overBurstThrottle = 400 * time.Millisecond
)

func about(got, want time.Duration) bool { return (got - want).Abs() <= time.Millisecond }

// Every API version is charged and muted, and reports the throttle if it has the field.
func TestEveryRequestIsCharged(t *testing.T) {
	for _, route := range newFixture(t).Routes.InOrder {
		for v := route.Min; v <= route.Max; v++ {
			t.Run(fmt.Sprintf("%s v%d", route.Name, v), func(t *testing.T) {
				runWithRequestQuota(t, func(t *testing.T, r *fixture) {
					r.slowDown(route.Key, overBurst)
					p := r.connect(plainListener)
					response, err := p.exchange(p.frame(route.Key, v, minimalRequest(route.API)))
					if err != nil {
						t.Fatal(err)
					}
					if got := muteOf(p.last); !about(got, overBurstThrottle) {
						t.Errorf("muted for %v, want %v", got, overBurstThrottle)
					}
					got, has := throttleIn(t, route.Key, v, response[4:])
					if has && (got < 400 || got > 401) || !has && got != 0 {
						t.Errorf("got throttle_time_ms %d (the version has the field: %v)", got, has)
					}
				})
			})
		}
	}
}

// minimalRequest returns the smallest request that gets a response.
func minimalRequest(api message.API) codec.Message {
	req := api.NewRequest()
	if p, ok := req.(*message.ProduceRequest); ok {
		p.Acks = 1
	}
	return req
}

// throttleIn decodes a response with kmsg and returns its throttle and whether the
// version has that field. rest starts after the correlation ID.
func throttleIn(t *testing.T, key kafka.APIKey, version int16, rest []byte) (ms int32, has bool) {
	t.Helper()
	api, _ := message.Lookup(key)
	if api.FlexibleResponseHeader(version) {
		rest = rest[1:]
	}
	resp := kmsg.ResponseForKey(int16(key))
	resp.SetVersion(version)
	field := reflect.ValueOf(resp).Elem().FieldByName("ThrottleMillis")
	if !field.IsValid() {
		return 0, false
	}
	without := resp.AppendTo(nil)
	field.SetInt(1)
	has = string(resp.AppendTo(nil)) != string(without)
	field.SetInt(0)
	if err := resp.ReadFrom(rest); err != nil {
		t.Fatal(err)
	}
	return int32(field.Int()), has
}

func TestEveryThrottleFieldHasSetter(t *testing.T) {
	for _, route := range newFixture(t).Routes.InOrder {
		resp := route.NewResponse()
		field := reflect.ValueOf(resp).Elem().FieldByName("ThrottleTimeMs")
		setter, known := resp.(request.Throttled)
		if field.IsValid() != known {
			t.Errorf("%s: has ThrottleTimeMs = %v, has SetThrottle = %v", route.Name, field.IsValid(), known)
		}
		if known {
			if setter.SetThrottle(7); field.Int() != 7 {
				t.Errorf("%s: 7 ms became %d", route.Name, field.Int())
			}
		}
	}
}

func TestDeniedRequestsAreCharged(t *testing.T) {
	for _, key := range []kafka.APIKey{kafka.KeyDescribeClientQuotas, kafka.KeyAlterClientQuotas, kafka.KeyCreateAcls, kafka.KeyDescribeAcls} {
		runWithRequestQuota(t, func(t *testing.T, r *fixture) {
			r.Authorizer = allowList(nil)
			r.slowDown(key, overBurst)
			p := r.connect(plainListener)
			api, _ := message.Lookup(key)
			if got := p.send(key, api.Max, api.NewRequest()); !about(got.muted(), overBurstThrottle) {
				t.Errorf("%s: muted for %v", key, got.muted())
			}
		})
	}
}

// Each throttle is capped at one window. The remaining debt carries over and is shared
// by the client's connections.
func TestRequestThrottleIsCapped(t *testing.T) {
	runWithRequestQuota(t, func(t *testing.T, r *fixture) {
		r.slowDown(kafka.KeyDescribeCluster, 125*time.Millisecond) // 2.5 s to pay
		r.connect(plainListener).send(kafka.KeyDescribeCluster, 0, &message.DescribeClusterRequest{})
		for _, want := range []time.Duration{time.Second, time.Second, 500 * time.Millisecond, 0} {
			if got := r.connect(plainListener).send(kafka.KeyMetadata, 9, &message.MetadataRequest{}); !about(got.muted(), want) {
				t.Errorf("muted for %v, want %v", got.muted(), want)
			}
			time.Sleep(time.Second)
		}
	})
}

func TestWaitingIsNotCharged(t *testing.T) {
	t.Run("for records", func(t *testing.T) {
		runWithRequestQuota(t, func(t *testing.T, r *fixture) {
			id := r.topic("orders", 1).ID
			if got := r.connect(plainListener).send(kafka.KeyFetch, 13, longPoll(id, 0, time.Hour, 1)); got.Mute != nil {
				t.Errorf("muted for %v", got.muted())
			}
		})
	})
	t.Run("for the commit lock", func(t *testing.T) {
		runWithRequestQuota(t, func(t *testing.T, r *fixture) {
			held := make(chan struct{})
			hold := sync.OnceFunc(func() {
				close(held)
				time.Sleep(time.Hour)
			})
			go r.Metadata.Update(context.Background(), func(*metadata.Draft) error {
				hold()
				return nil
			})
			<-held
			p := r.connect(plainListener)
			if got := p.send(kafka.KeyCreateTopics, 7, &message.CreateTopicsRequest{Topics: []message.CreateTopicsTopic{newTopic("a", 1, 1)}}); got.Mute != nil {
				t.Errorf("muted for %v", got.muted())
			}
		})
	})
	t.Run("for the quota store", func(t *testing.T) {
		runWithRequestQuota(t, func(t *testing.T, r *fixture) {
			r.journal.takes = time.Hour
			p := r.connect(plainListener)
			if alter(p, false, entry("client-id=x", kafka.RequestPercentage, 1.0)); p.last.Mute != nil {
				t.Errorf("muted for %v", muteOf(p.last))
			}
		})
	})
}

// slow is a response that is slow to encode.
type slow struct {
	codec.Message
	by time.Duration
}

// Fields sleeps on its first call and then encodes the message.
func (s *slow) Fields(c *codec.Cursor) {
	time.Sleep(s.by)
	s.by = 0
	s.Message.Fields(c)
}

func TestEncodingIsChargedToNextRequest(t *testing.T) {
	runWithRequestQuota(t, func(t *testing.T, r *fixture) {
		route := r.Routes.Find(kafka.KeyMetadata)
		handle := route.Handle
		route.Handle = func(c *request.Call, body []byte) (codec.Message, error) {
			m, err := handle(c, body)
			return &slow{m, overBurst}, err
		}
		p := r.connect(plainListener)
		first := p.send(kafka.KeyMetadata, 9, &message.MetadataRequest{})
		route.Handle = handle
		if second := p.send(kafka.KeyMetadata, 9, &message.MetadataRequest{}); first.Mute != nil || !about(second.muted(), overBurstThrottle) {
			t.Errorf("muted for %v, then for %v", first.muted(), second.muted())
		}
	})
}

// Read time is charged immediately, and write time with the next request.
func TestSocketTimeIsCharged(t *testing.T) {
	request := func(p *peer) time.Duration {
		return p.send(kafka.KeyMetadata, 9, &message.MetadataRequest{}).muted()
	}
	runWithRequestQuota(t, func(t *testing.T, r *fixture) {
		p := r.connect(plainListener)
		p.readTime = overBurst
		if got := request(p); !about(got, overBurstThrottle) {
			t.Errorf("reading: muted for %v", got)
		}
	})
	runWithRequestQuota(t, func(t *testing.T, r *fixture) {
		p := r.connect(plainListener)
		request(p)
		p.session.Sent(overBurst)
		if got := request(r.connect(plainListener)); got != 0 {
			t.Errorf("writing: another connection is muted for %v", got)
		}
		if got := request(p); !about(got, overBurstThrottle) {
			t.Errorf("writing: muted for %v", got)
		}
	})
	runWithRequestQuota(t, func(t *testing.T, r *fixture) {
		p := r.connect(plainListener)
		request(p)
		p.session.Sent(overBurst)
		p.session.End()
		if got := request(r.connect(plainListener)); !about(got, overBurstThrottle) {
			t.Errorf("write before a disconnect: the next connection is muted for %v", got)
		}
	})
}

func TestUnknownVersionIsCharged(t *testing.T) {
	runWithRequestQuota(t, func(t *testing.T, r *fixture) {
		p := r.connect(plainListener)
		p.readTime = overBurst
		if _, err := p.exchange(versionsFrame(99, 1)); err != nil || !about(muteOf(p.last), overBurstThrottle) {
			t.Errorf("muted for %v, %v", muteOf(p.last), err)
		}
	})
}

// Authentication requests are never throttled.
func TestLoginIsChargedToTheFirstRequest(t *testing.T) {
	runWithRequestQuota(t, func(t *testing.T, r *fixture) {
		r.slowDown(kafka.KeyApiVersions, overBurst/4)
		r.slowDown(kafka.KeySASLHandshake, overBurst/4)
		r.slowDown(kafka.KeySASLAuthenticate, overBurst/4)
		p := r.connect(saslListener)
		p.get(kafka.KeyApiVersions, 4, &message.ApiVersionsRequest{ClientSoftwareName: "a", ClientSoftwareVersion: "1"}, &message.ApiVersionsResponse{})
		mutes := []any{p.last.Mute}
		handshake(p, 1, auth.Plain)
		mutes = append(mutes, p.last.Mute)
		if resp := authenticate(p, 2, "\x00alice\x00alice-secret"); resp.ErrorCode != kafka.NoError {
			t.Fatal(resp.ErrorCode)
		}
		for i, mute := range append(mutes, p.last.Mute) {
			if mute != nil {
				t.Errorf("request %d of the login is muted", i)
			}
		}
		p.session.Sent(overBurst / 4)
		if got := p.send(kafka.KeyMetadata, 9, &message.MetadataRequest{}).muted(); !about(got, overBurstThrottle) {
			t.Errorf("the first request is muted for %v", got)
		}
	}, withUsers)
}

// Tokens after a v0 handshake are also charged to the first request.
func TestRawTokensAreCharged(t *testing.T) {
	runWithRequestQuota(t, func(t *testing.T, r *fixture) {
		p := r.connect(saslListener)
		handshake(p, 0, auth.Plain)
		p.readTime = overBurst
		if _, err := p.exchange([]byte("\x00alice\x00alice-secret")); err != nil || p.last.Mute != nil {
			t.Fatalf("%v, muted for %v", err, muteOf(p.last))
		}
		p.readTime = 0
		if got := p.send(kafka.KeyMetadata, 9, &message.MetadataRequest{}).muted(); !about(got, overBurstThrottle) {
			t.Errorf("the first request is muted for %v", got)
		}
	}, withUsers)
}

// Produce with acks=0 is exempt from the request quota.
func TestAcksZeroIsExempt(t *testing.T) {
	runWithRequestQuota(t, func(t *testing.T, r *fixture) {
		id := r.topic("orders", 1).ID
		r.slowDown(kafka.KeyProduce, overBurst)
		p := r.connect(plainListener)
		if got := p.send(kafka.KeyProduce, 13, produceTo("", id, 0, 0, batch("a"))); got.Mute != nil || got.message != nil {
			t.Errorf("muted for %v", got.muted())
		}
		if got := p.send(kafka.KeyMetadata, 9, &message.MetadataRequest{}); got.Mute != nil {
			t.Errorf("the next request is muted for %v", got.muted())
		}
		if got := p.send(kafka.KeyProduce, 13, produceTo("", id, 0, 1, batch("a"))); !about(got.muted(), overBurstThrottle) {
			t.Errorf("acks=1: muted for %v", got.muted())
		}
	})
}

// Only the fetch quota empties a response. A replica ID does not exempt a fetch.
func TestRequestThrottleKeepsFetchedRecords(t *testing.T) {
	for _, replica := range []int32{-1, 1} {
		runWithRequestQuota(t, func(t *testing.T, r *fixture) {
			id := r.topic("orders", 1).ID
			p := r.connect(plainListener)
			p.produce(13, "", id, batch("a", "b"))
			r.slowDown(kafka.KeyFetch, overBurst)
			req := fetchFrom("orders", id, 0, 0)
			req.ReplicaID = replica
			got := p.send(kafka.KeyFetch, 11, req)
			resp := got.message.(*message.FetchResponse)
			if len(resp.Responses) != 1 || len(values(t, resp.Responses[0].Partitions[0].Records.Bytes)) != 2 {
				t.Errorf("replica %d: %+v", replica, resp)
			}
			if !about(got.muted(), overBurstThrottle) || resp.ThrottleTimeMs < 400 || resp.ThrottleTimeMs > 401 {
				t.Errorf("replica %d: %d ms, muted for %v", replica, resp.ThrottleTimeMs, got.muted())
			}
		})
	}
}

// The user model stores request_percentage but does not enforce it.
func TestUserModelIgnoresRequestQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newFixture(t)
		r.set(entry("user=ANONYMOUS", kafka.RequestPercentage, 1.0))
		r.slowDown(kafka.KeyMetadata, time.Hour)
		if got := r.connect(plainListener).send(kafka.KeyMetadata, 9, &message.MetadataRequest{}); got.Mute != nil {
			t.Errorf("muted for %v", got.muted())
		}
	})
}

func TestComputingInAGroupIsCharged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &request.Call{Ctx: t.Context()}
		c.AwaitGroup(func(ctx context.Context) {
			time.Sleep(time.Second) // stands for computing
			defer group.AddWaitTime(ctx, time.Now())
			time.Sleep(time.Minute)
		})
		if c.CommitWait() != time.Minute {
			t.Errorf("%v count as waiting, want only the minute for the log", c.CommitWait())
		}
	})
}
