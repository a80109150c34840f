package request_test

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
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// slowDown adds d to the handling time of an API.
func slowDown(r *Fixture, key kafka.APIKey, d time.Duration) {
	route := r.Route(key)
	handle := route.Handler()
	route.SetHandler(func(c *request.Call, body []byte) (codec.Message, error) {
		time.Sleep(d)
		return handle(c, body)
	})
}

// runWithRequestQuota runs f in virtual time with request_percentage=1: 10 ms per
// second, with a burst of 100 ms.
func runWithRequestQuota(t *testing.T, f func(t *testing.T, r *Fixture), opts ...func(*Setup)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t, append(opts, WithKafkaModel)...)
		r.Set(Entry("user", kafka.RequestPercentage, 1.0))
		f(t, r)
	})
}

// overBurst is a handling time that exceeds that burst by 4 ms, which causes a throttle
// of overBurstThrottle.
const (
	overBurst         = 104 * time.Millisecond
	overBurstThrottle = 400 * time.Millisecond
)

// Every API version is charged and muted, and reports the throttle if it has the field.
func TestEveryRequestIsCharged(t *testing.T) {
	for _, route := range NewFixture(t).Routes() {
		for v := route.Min; v <= route.Max; v++ {
			t.Run(fmt.Sprintf("%s v%d", route.Name, v), func(t *testing.T) {
				runWithRequestQuota(t, func(t *testing.T, r *Fixture) {
					slowDown(r, route.Key, overBurst)
					p := r.Connect(PlainListener)
					response, err := p.Exchange(p.Frame(route.Key, v, minimalRequest(route.API)))
					if err != nil {
						t.Fatal(err)
					}
					if got := MuteOf(p.Last); !About(got, overBurstThrottle) {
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
	for _, route := range NewFixture(t).Routes() {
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
		runWithRequestQuota(t, func(t *testing.T, r *Fixture) {
			r.Authorizer = AllowList(nil)
			slowDown(r, key, overBurst)
			p := r.Connect(PlainListener)
			api, _ := message.Lookup(key)
			if got := p.Send(key, api.Max, api.NewRequest()); !About(got.Muted(), overBurstThrottle) {
				t.Errorf("%s: muted for %v", key, got.Muted())
			}
		})
	}
}

// Each throttle is capped at one window. The remaining debt carries over and is shared
// by the client's connections.
func TestRequestThrottleIsCapped(t *testing.T) {
	runWithRequestQuota(t, func(t *testing.T, r *Fixture) {
		slowDown(r, kafka.KeyDescribeCluster, 125*time.Millisecond) // 2.5 s to pay
		r.Connect(PlainListener).Send(kafka.KeyDescribeCluster, 0, &message.DescribeClusterRequest{})
		for _, want := range []time.Duration{time.Second, time.Second, 500 * time.Millisecond, 0} {
			if got := r.Connect(PlainListener).Send(kafka.KeyMetadata, 9, &message.MetadataRequest{}); !About(got.Muted(), want) {
				t.Errorf("muted for %v, want %v", got.Muted(), want)
			}
			time.Sleep(time.Second)
		}
	})
}

func TestWaitingIsNotCharged(t *testing.T) {
	t.Run("for records", func(t *testing.T) {
		runWithRequestQuota(t, func(t *testing.T, r *Fixture) {
			id := r.Topic("orders", 1).ID
			if got := r.Connect(PlainListener).Send(kafka.KeyFetch, 13, LongPoll(id, 0, time.Hour, 1)); got.Mute != nil {
				t.Errorf("muted for %v", got.Muted())
			}
		})
	})
	t.Run("for the commit lock", func(t *testing.T) {
		runWithRequestQuota(t, func(t *testing.T, r *Fixture) {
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
			p := r.Connect(PlainListener)
			if got := p.Send(kafka.KeyCreateTopics, 7, &message.CreateTopicsRequest{Topics: []message.CreateTopicsTopic{NewTopic("a", 1, 1)}}); got.Mute != nil {
				t.Errorf("muted for %v", got.Muted())
			}
		})
	})
	t.Run("for the quota store", func(t *testing.T) {
		runWithRequestQuota(t, func(t *testing.T, r *Fixture) {
			r.Journal.Takes = time.Hour
			p := r.Connect(PlainListener)
			if Alter(p, false, Entry("client-id=x", kafka.RequestPercentage, 1.0)); p.Last.Mute != nil {
				t.Errorf("muted for %v", MuteOf(p.Last))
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
	runWithRequestQuota(t, func(t *testing.T, r *Fixture) {
		route := r.Route(kafka.KeyMetadata)
		handle := route.Handler()
		route.SetHandler(func(c *request.Call, body []byte) (codec.Message, error) {
			m, err := handle(c, body)
			return &slow{m, overBurst}, err
		})
		p := r.Connect(PlainListener)
		first := p.Send(kafka.KeyMetadata, 9, &message.MetadataRequest{})
		route.SetHandler(handle)
		if second := p.Send(kafka.KeyMetadata, 9, &message.MetadataRequest{}); first.Mute != nil || !About(second.Muted(), overBurstThrottle) {
			t.Errorf("muted for %v, then for %v", first.Muted(), second.Muted())
		}
	})
}

// Read time is charged immediately, and write time with the next request.
func TestSocketTimeIsCharged(t *testing.T) {
	request := func(p *Peer) time.Duration {
		return p.Send(kafka.KeyMetadata, 9, &message.MetadataRequest{}).Muted()
	}
	runWithRequestQuota(t, func(t *testing.T, r *Fixture) {
		p := r.Connect(PlainListener)
		p.ReadTime = overBurst
		if got := request(p); !About(got, overBurstThrottle) {
			t.Errorf("reading: muted for %v", got)
		}
	})
	runWithRequestQuota(t, func(t *testing.T, r *Fixture) {
		p := r.Connect(PlainListener)
		request(p)
		p.Session.Sent(overBurst)
		if got := request(r.Connect(PlainListener)); got != 0 {
			t.Errorf("writing: another connection is muted for %v", got)
		}
		if got := request(p); !About(got, overBurstThrottle) {
			t.Errorf("writing: muted for %v", got)
		}
	})
	runWithRequestQuota(t, func(t *testing.T, r *Fixture) {
		p := r.Connect(PlainListener)
		request(p)
		p.Session.Sent(overBurst)
		p.Session.End()
		if got := request(r.Connect(PlainListener)); !About(got, overBurstThrottle) {
			t.Errorf("write before a disconnect: the next connection is muted for %v", got)
		}
	})
}

func TestUnknownVersionIsCharged(t *testing.T) {
	runWithRequestQuota(t, func(t *testing.T, r *Fixture) {
		p := r.Connect(PlainListener)
		p.ReadTime = overBurst
		if _, err := p.Exchange(VersionsFrame(99, 1)); err != nil || !About(MuteOf(p.Last), overBurstThrottle) {
			t.Errorf("muted for %v, %v", MuteOf(p.Last), err)
		}
	})
}

// Authentication requests are never throttled.
func TestLoginIsChargedToTheFirstRequest(t *testing.T) {
	runWithRequestQuota(t, func(t *testing.T, r *Fixture) {
		slowDown(r, kafka.KeyApiVersions, overBurst/4)
		slowDown(r, kafka.KeySASLHandshake, overBurst/4)
		slowDown(r, kafka.KeySASLAuthenticate, overBurst/4)
		p := r.Connect(SASLListener)
		p.Get(kafka.KeyApiVersions, 4, &message.ApiVersionsRequest{ClientSoftwareName: "a", ClientSoftwareVersion: "1"}, &message.ApiVersionsResponse{})
		mutes := []any{p.Last.Mute}
		Handshake(p, 1, auth.Plain)
		mutes = append(mutes, p.Last.Mute)
		if resp := Authenticate(p, 2, "\x00alice\x00alice-secret"); resp.ErrorCode != kafka.NoError {
			t.Fatal(resp.ErrorCode)
		}
		for i, mute := range append(mutes, p.Last.Mute) {
			if mute != nil {
				t.Errorf("request %d of the login is muted", i)
			}
		}
		p.Session.Sent(overBurst / 4)
		if got := p.Send(kafka.KeyMetadata, 9, &message.MetadataRequest{}).Muted(); !About(got, overBurstThrottle) {
			t.Errorf("the first request is muted for %v", got)
		}
	}, WithUsers)
}

// Tokens after a v0 handshake are also charged to the first request.
func TestRawTokensAreCharged(t *testing.T) {
	runWithRequestQuota(t, func(t *testing.T, r *Fixture) {
		p := r.Connect(SASLListener)
		Handshake(p, 0, auth.Plain)
		p.ReadTime = overBurst
		if _, err := p.Exchange([]byte("\x00alice\x00alice-secret")); err != nil || p.Last.Mute != nil {
			t.Fatalf("%v, muted for %v", err, MuteOf(p.Last))
		}
		p.ReadTime = 0
		if got := p.Send(kafka.KeyMetadata, 9, &message.MetadataRequest{}).Muted(); !About(got, overBurstThrottle) {
			t.Errorf("the first request is muted for %v", got)
		}
	}, WithUsers)
}

// Produce with acks=0 is exempt from the request quota.
func TestAcksZeroIsExempt(t *testing.T) {
	runWithRequestQuota(t, func(t *testing.T, r *Fixture) {
		id := r.Topic("orders", 1).ID
		slowDown(r, kafka.KeyProduce, overBurst)
		p := r.Connect(PlainListener)
		if got := p.Send(kafka.KeyProduce, 13, ProduceTo("", id, 0, 0, Batch("a"))); got.Mute != nil || got.Message != nil {
			t.Errorf("muted for %v", got.Muted())
		}
		if got := p.Send(kafka.KeyMetadata, 9, &message.MetadataRequest{}); got.Mute != nil {
			t.Errorf("the next request is muted for %v", got.Muted())
		}
		if got := p.Send(kafka.KeyProduce, 13, ProduceTo("", id, 0, 1, Batch("a"))); !About(got.Muted(), overBurstThrottle) {
			t.Errorf("acks=1: muted for %v", got.Muted())
		}
	})
}

// Only the fetch quota empties a response. A replica ID does not exempt a fetch.
func TestRequestThrottleKeepsFetchedRecords(t *testing.T) {
	for _, replica := range []int32{-1, 1} {
		runWithRequestQuota(t, func(t *testing.T, r *Fixture) {
			id := r.Topic("orders", 1).ID
			p := r.Connect(PlainListener)
			p.Produce(13, "", id, Batch("a", "b"))
			slowDown(r, kafka.KeyFetch, overBurst)
			req := FetchFrom("orders", id, 0, 0)
			req.ReplicaID = replica
			got := p.Send(kafka.KeyFetch, 11, req)
			resp := got.Message.(*message.FetchResponse)
			if len(resp.Responses) != 1 || len(Values(t, resp.Responses[0].Partitions[0].Records.Bytes)) != 2 {
				t.Errorf("replica %d: %+v", replica, resp)
			}
			if !About(got.Muted(), overBurstThrottle) || resp.ThrottleTimeMs < 400 || resp.ThrottleTimeMs > 401 {
				t.Errorf("replica %d: %d ms, muted for %v", replica, resp.ThrottleTimeMs, got.Muted())
			}
		})
	}
}

// The user model stores request_percentage but does not enforce it.
func TestUserModelIgnoresRequestQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t)
		r.Set(Entry("user=ANONYMOUS", kafka.RequestPercentage, 1.0))
		slowDown(r, kafka.KeyMetadata, time.Hour)
		if got := r.Connect(PlainListener).Send(kafka.KeyMetadata, 9, &message.MetadataRequest{}); got.Mute != nil {
			t.Errorf("muted for %v", got.Muted())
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
