package handlers

import (
	"context"
	"fmt"
	"slices"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/quota"
	"kaasd/internal/quota/model"
	"kaasd/internal/server"
)

// admission records the quotas that a connection has been admitted to. A change of
// client ID resets it, because other token buckets may apply.
type admission struct {
	clientID                   string // only a prefix if the ID is long
	request, produce, mutation bool
	poolWork                   bool
}

// once sets a flag and reports whether it was unset.
func once(mark *bool) bool {
	first := !*mark
	*mark = true
	return first
}

// admitToQuotas keeps clients from evading a throttle by reconnecting. The first time a
// connection uses a quota, it may be muted before its request is read. The result is the
// longest such mute, or nil. Fetches and strict mutations need no check, because a
// client in debt gains nothing from them.
func (s *session) admitToQuotas(key kafka.APIKey, version int16, size int, head []byte) *quota.Mute {
	if clientID, _ := codec.PeekClientID(head); string(clientID) != s.admission.clientID {
		s.admission = admission{clientID: string(clientID)}
	}
	var longest *quota.Mute
	admit := func(k model.Kind, size int) {
		now := time.Now()
		longest = quota.LongerMute(longest, s.quotaClient(s.admission.clientID).Join(k, size, now), now)
	}
	if s.h.Quotas.HasRequestQuotas() && once(&s.admission.request) {
		admit(model.Request, 0)
	}
	// A member that reconnects sends ApiVersions before its heartbeat.
	isCapped := key == kafka.KeyApiVersions || keepsMemberAlive(key)
	if s.h.Quotas.HasRequestQuotas() && !isCapped && once(&s.admission.poolWork) {
		now := time.Now()
		longest = quota.LongerMute(longest, s.quotaClient(s.admission.clientID).JoinPoolWork(now), now)
	}
	if key == kafka.KeyProduce && once(&s.admission.produce) {
		admit(model.Produce, size)
		longest = quota.LongerMute(longest, s.joinFirstTopic(version, size, head), time.Now())
	}
	if strict, ok := strictMutation[key]; ok && version < strict && once(&s.admission.mutation) {
		admit(model.Mutation, 0)
	}
	return longest
}

// joinFirstTopic admits an unread Produce request to the rules of its first topic.
func (s *session) joinFirstTopic(version int16, size int, head []byte) *quota.Mute {
	client := s.quotaClient(s.admission.clientID)
	if !client.HasProduceTopicLimits() {
		return nil
	}
	name, id, found := peekFirstTopic(head, version, s.h.routes.find(kafka.KeyProduce).IsFlexible(version))
	if !found {
		return nil
	}
	image := s.h.Metadata.Image()
	return s.joinTopic(client, image, s.namespaceIn(image).Inward(codec.TopicName, string(name)), id, size)
}

// joinTopic admits the connection to the rules of a topic, which is named by ID if name
// is empty. A client that may not write to the topic takes no place in their queues.
func (s *session) joinTopic(client *quota.Client, image *metadata.Image, name string, id kafka.TopicID, size int) *quota.Mute {
	if name == "" {
		t, ok := image.TopicByID(id)
		if !ok {
			return nil
		}
		name = t.Name
	}
	r := kafka.TopicResource(name)
	if !client.MustJoinTopic(name) || !s.namespaceIn(image).Contains(r) || !s.h.Authorizer.Authorize(s.caller(), kafka.OpWrite, r) {
		return nil
	}
	return client.JoinTopic(name, size, time.Now())
}

// admitToTopics waits for the topic rules that Admit could not see: those of a request's
// later topics, and those that the connection first meets in a later request.
func (c *call) admitToTopics(req *message.ProduceRequest) error {
	client := c.quotas()
	if !client.HasProduceTopicLimits() {
		return nil
	}
	for i := range req.TopicData {
		topic := &req.TopicData[i]
		if m := c.joinTopic(client, c.image, topic.Name, topic.TopicID, recordBytes(topic)); m != nil {
			if err := c.awaitMute(c.holdProduce(m, req.Acks == 0)); err != nil {
				return fmt.Errorf("wait for the rule of a topic: %w", err)
			}
		}
	}
	return nil
}

// admitToSearch waits until the client has paid for its earlier lookups by time. Other lookups
// read no records, and never wait.
func (c *call) admitToSearch(topics []message.ListOffsetsTopic) error {
	var names []string
	for _, t := range topics {
		if slices.ContainsFunc(t.Partitions, isSearch) && c.isAuthorized(kafka.OpDescribe, kafka.TopicResource(t.Name)) {
			names = append(names, t.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	if m := c.quotas().BeginSearch(names, time.Now()); m != nil {
		if err := c.awaitMute(c.pauseMembers(m)); err != nil {
			return fmt.Errorf("wait for a fetch limit: %w", err)
		}
	}
	return nil
}

// awaitMute holds a request that has been read, which then counts as received at the end
// of the wait. The wait ends early if others need the request's memory or the broker stops.
func (c *call) awaitMute(m server.Mute) error {
	defer m.Done()
	start := time.Now()
	parked, resume := c.request.Park(c.ctx)
	defer resume()
	for left := m.Remaining(start); left > 0 && parked.Err() == nil; left = m.Remaining(time.Now()) {
		select {
		case <-time.After(left):
		case <-m.Changed():
		case <-parked.Done():
		}
	}
	if c.header.Key == kafka.KeyProduce {
		c.checkAbandoned(start)
	}
	c.now = c.now.Add(time.Since(start))
	c.image = c.h.Metadata.Image()
	return context.Cause(c.ctx)
}
