package groupapi

import (
	"kaasd/internal/group"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
)

// reserveForGroups reserves memory for describing those of the groups that the client may describe.
// size returns the bytes of one group. It takes no CPU slot, because describing a group can wait
// for a commit.
func reserveForGroups(c *request.Call, names []string, size func(*group.Coordinator, string) int64) error {
	var bytes int64
	for _, name := range names {
		if c.IsAuthorized(kafka.OpDescribe, kafka.GroupResource(name)) {
			bytes += size(c.Broker.Groups.For(name), name)
		}
	}
	return c.Reserve(int(bytes), request.SmallResponse)
}

// checkDescribedGroup rejects an empty group ID in a describe request.
func checkDescribedGroup(name string) error {
	if name == "" {
		return kafka.Errorf(kafka.InvalidGroupID, "the group ID is empty")
	}
	return nil
}

// errHiddenTopics does not name the topics, which would disclose them.
var errHiddenTopics = kafka.Errorf(kafka.TopicAuthorizationFailed, "the group uses topics that the client may not describe")
