package handlers

import (
	"math"
	"slices"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/partition"
)

// DescribeLogDirs (key 35, KIP-113, KIP-827): v1-5, flexible from v2. The broker has one
// log directory. Unknown partitions and those on other brokers are omitted, as in Kafka.
func (h *Handlers) describeLogDirs(c *call, req *message.DescribeLogDirsRequest) (*message.DescribeLogDirsResponse, error) {
	resp := &message.DescribeLogDirsResponse{Results: []message.DescribeLogDirsResponseResult{}}
	if err := c.authorizeListing(kafka.OpDescribe); err != nil {
		resp.ErrorCode = c.code(err)
		return resp, nil
	}
	topics, err := logDirTopics.distinct(req.Topics)
	if err != nil {
		return nil, err
	}
	dir := message.DescribeLogDirsResponseResult{LogDir: h.LogDir, Topics: []message.DescribeLogDirsResponseTopic{}}
	dir.TotalBytes, dir.UsableBytes, dir.ErrorCode = c.disk()
	if err := c.prepareResponse(c.logDirsBytes(req.Topics == nil, topics)); err != nil {
		return nil, err
	}
	if req.Topics == nil {
		for _, t := range c.listedTopics() {
			if c.listsStorageOf(t) {
				dir.Topics = append(dir.Topics, h.partitionSizes(t, nil))
			}
		}
	}
	for _, requested := range topics {
		if t, ok := c.image.Topic(requested.Topic); ok && c.listsStorageOf(t) {
			dir.Topics = append(dir.Topics, h.partitionSizes(t, requested.Partitions))
		}
	}
	dir.Topics = slices.DeleteFunc(dir.Topics, func(t message.DescribeLogDirsResponseTopic) bool { return len(t.Partitions) == 0 })
	resp.Results = append(resp.Results, dir)
	return resp, nil
}

// listsStorageOf leaves out imports, which consoles would add to the tenant's storage.
func (c *call) listsStorageOf(t *metadata.Topic) bool {
	return !c.isImport(t.Name) && c.mayList(kafka.TopicResource(t.Name))
}

var logDirTopics = topicList[message.DescribeLogDirsTopic, int32, string]{
	name:       func(t *message.DescribeLogDirsTopic) string { return t.Topic },
	partitions: func(t *message.DescribeLogDirsTopic) *[]int32 { return &t.Partitions },
	index:      plainIndex,
}

// logDirsBytes estimates the memory of the response. A partition takes 32 bytes, doubled
// for slice growth.
func (c *call) logDirsBytes(all bool, requested []message.DescribeLogDirsTopic) int {
	const partition, topic = 64, 64
	if all {
		topics, partitions := c.listedCounts()
		return topics*topic + partitions*partition
	}
	bytes := len(requested) * topic
	for _, t := range requested {
		bytes += len(t.Partitions) * partition
	}
	return bytes
}

// partitionSizes describes the given partitions of t, or all of them if indexes is nil.
func (h *Handlers) partitionSizes(t *metadata.Topic, indexes []int32) message.DescribeLogDirsResponseTopic {
	topic := message.DescribeLogDirsResponseTopic{Name: t.Name, Partitions: []message.DescribeLogDirsResponsePartition{}}
	if indexes == nil {
		for index := range t.Partitions {
			indexes = append(indexes, index)
		}
	}
	for _, index := range indexes {
		if partition.CheckIndex(t, index) == nil && h.leads(t, index) {
			topic.Partitions = append(topic.Partitions, message.DescribeLogDirsResponsePartition{PartitionIndex: index, PartitionSize: h.Partitions.Size(t, index)})
		}
	}
	return topic
}

// disk returns the total and free bytes of the volume, or -1 for unbounded in-memory
// storage. A namespace gets -1 too, because the free space shows what others write.
func (c *call) disk() (total, free int64, code kafka.Code) {
	total, free, err := c.h.DiskSpace()
	if err != nil {
		return -1, -1, c.code(kafka.Hide(kafka.KafkaStorageError, err))
	}
	if total == math.MaxInt64 || c.names != nil {
		return -1, -1, kafka.NoError
	}
	return total, free, kafka.NoError
}
