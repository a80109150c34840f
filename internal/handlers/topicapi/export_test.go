package topicapi

import (
	"kaasd/internal/cluster"
	"kaasd/internal/kafka"
)

const (
	MaxTrimSubjects    = maxTrimSubjects
	MetadataItemBytes  = metadataItemBytes
	RecentDeletionTime = recentDeletionTime
	TrimLogInterval    = trimLogInterval
)

var (
	ListedCounts    = listedCounts
	NewReplicaLists = newReplicaLists
)

// LogTrim notes that the anonymous user has deleted one record of a topic.
func (api *API) LogTrim(topic kafka.TopicID) {
	api.trims.add(trimSubject{"records deleted", kafka.Anonymous, topic}, 1, nil)
}

func (api *API) TrimSubjects() int { return len(api.trims.pending) }

func (l *replicaLists) Complete(a cluster.Assignment) cluster.Assignment { return l.complete(a) }
