package handlers

import (
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// AlterReplicaLogDirs (key 34, KIP-113): v1-2, flexible from v2. The broker has one log
// directory. Moving a replica there does nothing, and any other path is
// LOG_DIR_NOT_FOUND.
func (h *Handlers) alterReplicaLogDirs(c *call, req *message.AlterReplicaLogDirsRequest) (*message.AlterReplicaLogDirsResponse, error) {
	resp := &message.AlterReplicaLogDirsResponse{Results: []message.AlterReplicaLogDirsResponseTopic{}}
	denied := c.authorize(kafka.OpAlter, kafka.Cluster)
	for _, dir := range req.Dirs {
		for _, t := range dir.Topics {
			if len(t.Partitions) == 0 {
				continue
			}
			out := message.AlterReplicaLogDirsResponseTopic{TopicName: t.Name, Partitions: []message.AlterReplicaLogDirsResponsePartition{}}
			for _, index := range t.Partitions {
				err := denied
				if err == nil {
					err = c.checkLogDir(dir.Path, t.Name, index)
				}
				out.Partitions = append(out.Partitions, message.AlterReplicaLogDirsResponsePartition{PartitionIndex: index, ErrorCode: c.code(err)})
			}
			resp.Results = append(resp.Results, out)
		}
	}
	return resp, nil
}

// checkLogDir checks that the directory and the partition exist on this broker.
func (c *call) checkLogDir(dir, topic string, index int32) error {
	if dir != c.h.LogDir {
		return kafka.Errorf(kafka.LogDirNotFound, "log directory %q not found: the only log directory is %q", dir, c.h.LogDir)
	}
	t, err := c.knownPartition(topic, index)
	if err == nil && !c.h.leads(t, index) {
		return kafka.Errorf(kafka.ReplicaNotAvailable, "the partition is on another broker")
	}
	return err
}
