package handlers

import (
	"kaasd/internal/codec/message"
	"kaasd/internal/group"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// DeleteTopics (key 20, KIP-4, KIP-516, KIP-599): v1-6, flexible from v4, topic IDs from
// v6. The deletion takes effect and wakes waiting fetches before the response is sent.
// The partitions are charged to controller_mutation_rate. From v5, a client in debt gets
// THROTTLING_QUOTA_EXCEEDED. A topic that its tenant protects is POLICY_VIOLATION.
func (h *Handlers) deleteTopics(c *call, req *message.DeleteTopicsRequest) (*message.DeleteTopicsResponse, error) {
	requested := topicsToDelete(req)
	if err := checkItemCount(len(requested)); err != nil {
		return nil, err
	}
	results := rejectDuplicates(requested)
	c.deleteAll(requested, results)
	resp := &message.DeleteTopicsResponse{Responses: []message.DeleteTopicsResponseTopic{}}
	for i, a := range requested {
		if results[i].duplicate {
			continue
		}
		resp.Responses = append(resp.Responses, c.deletedTopic(a, results[i]))
	}
	return resp, nil
}

// deleteAll deletes the topics whose results have no error yet, in one commit,
// and updates those results.
func (c *call) deleteAll(requested []message.DeleteTopicsTopic, results []deletion) {
	errs := make([]error, len(requested))
	for i, a := range requested {
		if errs[i] = results[i].err; errs[i] == nil {
			errs[i] = c.authorizeDelete(a)
		}
	}
	c.updateEach(errs, false, func(d *metadata.Draft, i int) error {
		results[i] = c.deleteOne(d, requested[i])
		return results[i].err
	})
	for i, err := range errs {
		results[i].err = err
	}
}

// deletion is the result for one entry of the request.
type deletion struct {
	topic     *metadata.Topic // set only if the client is authorized
	duplicate bool            // repeats an earlier entry and is omitted from the response
	err       error
}

// topicsToDelete returns the topics of any request version in the v6 form.
func topicsToDelete(req *message.DeleteTopicsRequest) []message.DeleteTopicsTopic {
	requested := req.Topics
	for i := range req.TopicNames {
		requested = append(requested, message.DeleteTopicsTopic{Name: &req.TopicNames[i]})
	}
	return requested
}

// rejectDuplicates returns a result for each entry, with an error if its reference
// occurs more than once.
func rejectDuplicates(requested []message.DeleteTopicsTopic) []deletion {
	results := make([]deletion, len(requested))
	first := make(map[topicRef]int, len(requested))
	for i, a := range requested {
		ref := topicRef{named: a.Name != nil, id: a.TopicID}
		if ref.named {
			ref.name = *a.Name
		}
		if ref == (topicRef{}) {
			continue // findTopic rejects it
		}
		if at, duplicate := first[ref]; duplicate {
			err := kafka.Errorf(kafka.InvalidRequest, "the topic appears more than once in the request")
			results[at].err, results[i] = err, deletion{duplicate: true, err: err}
		} else {
			first[ref] = i
		}
	}
	return results
}

// authorizeDelete checks the Delete permission for an entry. It can resolve an ID before
// the commit, because an ID never changes its name.
func (c *call) authorizeDelete(requested message.DeleteTopicsTopic) error {
	if requested.Name != nil {
		// As in Kafka, a client that may only describe the topic learns that it is unknown.
		resource := kafka.TopicResource(*requested.Name)
		if _, exists := c.image.Topic(resource.Name); !exists && !c.isAuthorized(kafka.OpDelete, resource) && c.mayDescribeTopic(resource.Name) {
			return errNotStored(resource.Name, errUnknownTopic)
		}
		// No topic has a name that the namespace rejects. Kafka calls an invalid name unknown too,
		// and Strimzi's Topic Operator keeps its finalizer after any other error.
		err := c.authorize(kafka.OpDelete, resource)
		return recode(err, kafka.InvalidTopic, kafka.UnknownTopicOrPartition)
	}
	if _, exists := c.topics().TopicByID(requested.TopicID); !exists && !requested.TopicID.IsZero() {
		return errUnknownTopicID
	}
	t, err := findTopic(c.image, requested)
	if err != nil {
		return err
	}
	return c.authorizeTopic(kafka.OpDelete, t.Name, requested.TopicID, true)
}

func (c *call) deleteOne(d *metadata.Draft, requested message.DeleteTopicsTopic) deletion {
	t, err := findTopic(&d.Image, requested)
	if err != nil {
		return deletion{err: err}
	}
	if !d.Broker.DeleteTopics {
		return deletion{topic: t, err: c.errDeletionDisabled()}
	}
	if d.Tenants().OfName(t.Name).Protects(t.Name) {
		return deletion{topic: t, err: kafka.Errorf(kafka.PolicyViolation,
			"topic %q is protected (first take it off its tenant's list, with --protected or --unset protected of kaasd tenant set)", t.Name)}
	}
	if err := c.chargeMutation(t.Name, t.Partitions); err != nil {
		return deletion{topic: t, err: err}
	}
	return deletion{topic: t, err: d.Add(metadata.TopicDeleted{ID: t.ID})}
}

func findTopic(m *metadata.Image, requested message.DeleteTopicsTopic) (*metadata.Topic, error) {
	switch {
	case requested.Name != nil && !requested.TopicID.IsZero():
		return nil, kafka.Errorf(kafka.InvalidRequest, "topic %q: specify either the name or the ID, not both", *requested.Name)
	case requested.Name != nil:
		if t, ok := m.Topic(*requested.Name); ok {
			return t, nil
		}
		return nil, errNotStored(*requested.Name, errUnknownTopic)
	case requested.TopicID == group.LogID:
		return nil, errReadOnlyTopic
	case requested.TopicID.IsZero():
		return nil, kafka.Errorf(kafka.InvalidRequest, "neither a topic name nor a topic ID was specified")
	}
	if t, ok := m.TopicByID(requested.TopicID); ok {
		return t, nil
	}
	return nil, errUnknownTopicID
}

// errDeletionDisabled returns the error for delete.topic.enable=false.
// TOPIC_DELETION_DISABLED exists only from v3.
func (c *call) errDeletionDisabled() error {
	code := kafka.TopicDeletionDisabled
	if c.header.Version < 3 {
		code = kafka.InvalidRequest
	}
	return kafka.Errorf(code, "topics cannot be deleted: delete.topic.enable is false")
}

func (c *call) deletedTopic(requested message.DeleteTopicsTopic, results deletion) message.DeleteTopicsResponseTopic {
	result := message.DeleteTopicsResponseTopic{
		Name: requested.Name, TopicID: requested.TopicID, ErrorCode: c.code(results.err), ErrorMessage: errorMessage(results.err),
	}
	if results.topic != nil {
		result.Name, result.TopicID = &results.topic.Name, results.topic.ID
	}
	if results.err == nil {
		c.logTopic("topic deleted", results.topic)
	}
	return result
}
