package handlers

import (
	"go.uber.org/zap"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// DeleteGroups (key 42, KIP-229): v0-3, flexible from v2. It deletes empty groups and
// their offsets, and responds after the deletion is committed. Only authorization errors
// have a message, from v3.
func (h *Handlers) deleteGroups(c *call, req *message.DeleteGroupsRequest) (*message.DeleteGroupsResponse, error) {
	groups, err := distinctNames(req.GroupsNames)
	if err != nil {
		return nil, err
	}
	resp := &message.DeleteGroupsResponse{Results: make([]message.DeleteGroupsResponseResult, len(groups))}
	c.forEach(len(groups), func(i int) { resp.Results[i] = c.deleteGroup(groups[i]) })
	return resp, nil
}

func (c *call) deleteGroup(name string) message.DeleteGroupsResponseResult {
	if err := c.authorize(kafka.OpDelete, kafka.GroupResource(name)); err != nil {
		return message.DeleteGroupsResponseResult{GroupID: name, ErrorCode: c.code(err), ErrorMessage: errorMessage(err)}
	}
	var err error
	c.awaitCommit(func() { err = c.h.Groups.For(name).Delete(c.ctx, c.now, name) })
	if err == nil {
		c.h.log.Info("group deleted", append(c.logFields(), zap.String("group", name))...)
	}
	return message.DeleteGroupsResponseResult{GroupID: name, ErrorCode: c.code(err)}
}
