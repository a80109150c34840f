package handlers

import (
	"kaasd/internal/auth"
	"kaasd/internal/metadata"
)

// This file selects what a listing looks at. A member is charged for the time, so the selection
// must not grow with what other namespaces hold. It grants nothing: handlers authorize each item.

// listedTopics returns the topics that a listing looks at, sorted by name. The slice must not be
// modified.
func (c *call) listedTopics() []*metadata.Topic {
	return metadata.TopicsOf(c.image.Topics(), c.names)
}

// listedCounts returns the number of listedTopics and of their partitions.
func (c *call) listedCounts() (topics, partitions int) {
	listed := c.listedTopics()
	if c.names == nil {
		return len(listed), c.image.Partitions()
	}
	for _, t := range listed {
		partitions += int(t.Partitions)
	}
	return len(listed), partitions
}

// listedUsers returns the patterns of the users that a listing looks at. onlyMembers is for a
// member that can see no user outside its tenant.
func (c *call) listedUsers(onlyMembers bool) []string {
	if t := auth.TenantOf(c.image, c.principal()); t != nil && onlyMembers {
		return t.UserPatterns()
	}
	return []string{"*"}
}
