package handlers

import (
	"errors"

	"go.uber.org/zap"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/tenant"
)

// claim makes the client the owner of the records of t, an auto-created topic that had no
// writer when the request arrived. The first call claims all such topics of the request in
// one commit. The error is the rejection of a tenant at its storage limit.
func (p *produceCall) claim(t *metadata.Topic, req *message.ProduceRequest) error {
	if _, tried := p.claims[t.ID]; !tried && p.h.Cluster.Serving() {
		p.claimAll(req)
	}
	return p.claims[t.ID]
}

func (p *produceCall) claimAll(req *message.ProduceRequest) {
	c, writer := p.c, p.c.owner()
	p.claims = map[kafka.TopicID]error{}
	var claimed []kafka.TopicID
	plan := p.h.Tenants.Plan(tenant.Storage)
	for i := range req.TopicData {
		requested := &req.TopicData[i]
		t, ok := topicRef{name: requested.Name, named: c.header.Version < 13, id: requested.TopicID}.find(c.topics())
		if !ok || !t.Origin.AwaitsWriter() || !c.isAuthorized(kafka.OpWrite, kafka.TopicResource(t.Name)) {
			continue
		}
		// A tenant that cannot write must not take the topic, or its limit would stop the next writer.
		var rejection *tenant.Rejection
		err := plan.Check(t.Name, writer, int64(recordBytes(requested)))
		if errors.As(err, &rejection) && rejection.Cause != tenant.Full { // the log reports a full disk
			p.claims[t.ID] = rejection.For(writer).Report()
			continue
		}
		plan.Accept()
		p.claims[t.ID] = nil
		claimed = append(claimed, t.ID)
	}
	if len(claimed) == 0 {
		return
	}
	err := c.update(func(d *metadata.Draft) error {
		for _, id := range claimed {
			if err := d.SetFirstWriter(id, writer); err != nil {
				return err
			}
		}
		return nil
	})
	if err == nil {
		return
	}
	// The records are stored anyway. They are unowned until a later request succeeds here.
	if fields, ok := c.allowLog(&p.h.failureLog, err.Error); ok {
		p.h.log.Warn("cannot store the first writer of an auto-created topic", append(fields, zap.Error(err))...)
	}
}

// recordBytes returns the size of the batches of a topic in a request.
func recordBytes(t *message.ProduceTopic) (size int) {
	for i := range t.PartitionData {
		size += len(t.PartitionData[i].Records.Bytes)
	}
	return size
}
