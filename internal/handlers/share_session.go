package handlers

import (
	"slices"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/group"
	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/partition"
)

// sharePartitionBytes is the approximate memory per partition of a share request.
const sharePartitionBytes = 512

// boundShareSession is a share session that ends with its connection.
type boundShareSession struct {
	membership
	group.ShareSession
}

// beginShare authorizes a ShareFetch or ShareAcknowledge request, advances its session
// and applies the acknowledgements in topics. Their results are stored in r.Acks.
func (c *call) beginShare(groupID string, r *share.Request, topics []message.ShareTopic) (group.ShareSession, []share.Key, error) {
	if err := c.admitShareGroup(kafka.OpRead, groupID); err != nil {
		return nil, nil, err
	}
	r.Connection, r.Acks = c.conn.ID, c.shareAcks(topics)
	s, partitions, err := c.h.Groups.BeginShare(c.groupContext(), c.now, groupID, r)
	if err != nil {
		return nil, nil, err
	}
	c.trackMember(groupID, r.MemberID)
	m := membership{groupID, r.MemberID}
	c.shareSessions = slices.DeleteFunc(c.shareSessions, func(b boundShareSession) bool { return b.membership == m })
	if r.Epoch != share.CloseEpoch {
		c.closeShareSessions(maxMemberships - 1)
		c.shareSessions = append(c.shareSessions, boundShareSession{m, s})
	}
	return s, partitions, nil
}

// closeShareSessions closes all but the keep most recently used share sessions.
func (s *session) closeShareSessions(keep int) {
	for len(s.shareSessions) > keep {
		s.shareSessions[0].Disconnect(time.Now())
		s.shareSessions = slices.Delete(s.shareSessions, 0, 1)
	}
}

// shareAcks collects and authorizes acknowledgements. It merges the entries of a
// partition that is listed more than once.
func (c *call) shareAcks(topics []message.ShareTopic) (all []share.PartitionAcks) {
	indexes := map[share.Key]int{}
	for _, t := range topics {
		for _, p := range t.Partitions {
			k := share.Key{Topic: t.TopicID, Partition: p.PartitionIndex}
			for _, b := range p.AcknowledgementBatches {
				i, seen := indexes[k]
				if !seen {
					_, err := c.shareTopic(k)
					i, all = len(all), append(all, share.PartitionAcks{Key: k, Err: err})
					indexes[k] = i
				}
				all[i].Acks = append(all[i].Acks, share.Ack{First: b.FirstOffset, Last: b.LastOffset, Types: b.AcknowledgeTypes})
			}
		}
	}
	return all
}

// shareTopic returns the topic of a partition that exists and that the client may read.
func (c *call) shareTopic(k share.Key) (*metadata.Topic, error) {
	t, err := c.topic("", k.Topic, true, kafka.OpRead)
	if err != nil {
		return nil, err
	}
	if isDerived(t) {
		return nil, errUnknownTopicID // share groups cannot read __consumer_offsets
	}
	return t, partition.CheckIndex(t, k.Partition)
}

// shareKeys returns the distinct partitions of a request in order.
func shareKeys(topics []message.ShareTopic) (keys []share.Key, err error) {
	for _, t := range topics {
		for _, p := range t.Partitions {
			keys = append(keys, share.Key{Topic: t.TopicID, Partition: p.PartitionIndex})
		}
	}
	slices.SortFunc(keys, share.Key.Compare)
	keys = slices.Compact(keys)
	return keys, checkItemCount(len(keys))
}

// commitShare waits until the request's acknowledgements are committed.
func (c *call) commitShare(s group.ShareSession) error {
	defer c.addCommitWait(time.Now())
	defer c.holdMembers().end()
	return s.Wait(c.ctx)
}

func (c *call) lockTimeoutMs(groupID string) int32 {
	return int32(c.image.GroupConfig(groupID).Share.LockDuration.Milliseconds())
}
