package kafka

import "strconv"

// APIKey identifies an API in a request header.
type APIKey int16

// The API keys that kaasd knows. It does not implement all of them.
const (
	KeyProduce                      APIKey = 0
	KeyFetch                        APIKey = 1
	KeyListOffsets                  APIKey = 2
	KeyMetadata                     APIKey = 3
	KeyOffsetCommit                 APIKey = 8
	KeyOffsetFetch                  APIKey = 9
	KeyFindCoordinator              APIKey = 10
	KeyJoinGroup                    APIKey = 11
	KeyHeartbeat                    APIKey = 12
	KeyLeaveGroup                   APIKey = 13
	KeySyncGroup                    APIKey = 14
	KeyDescribeGroups               APIKey = 15
	KeyListGroups                   APIKey = 16
	KeySASLHandshake                APIKey = 17
	KeyApiVersions                  APIKey = 18
	KeyCreateTopics                 APIKey = 19
	KeyDeleteTopics                 APIKey = 20
	KeyDeleteRecords                APIKey = 21
	KeyInitProducerID               APIKey = 22
	KeyOffsetForLeaderEpoch         APIKey = 23
	KeyAddPartitionsToTxn           APIKey = 24
	KeyAddOffsetsToTxn              APIKey = 25
	KeyEndTxn                       APIKey = 26
	KeyWriteTxnMarkers              APIKey = 27
	KeyTxnOffsetCommit              APIKey = 28
	KeyDescribeAcls                 APIKey = 29
	KeyCreateAcls                   APIKey = 30
	KeyDeleteAcls                   APIKey = 31
	KeyDescribeConfigs              APIKey = 32
	KeyAlterConfigs                 APIKey = 33
	KeyAlterReplicaLogDirs          APIKey = 34
	KeyDescribeLogDirs              APIKey = 35
	KeySASLAuthenticate             APIKey = 36
	KeyCreatePartitions             APIKey = 37
	KeyCreateDelegationToken        APIKey = 38
	KeyRenewDelegationToken         APIKey = 39
	KeyExpireDelegationToken        APIKey = 40
	KeyDescribeDelegationToken      APIKey = 41
	KeyDeleteGroups                 APIKey = 42
	KeyElectLeaders                 APIKey = 43
	KeyIncrementalAlterConfigs      APIKey = 44
	KeyAlterPartitionReassignments  APIKey = 45
	KeyListPartitionReassignments   APIKey = 46
	KeyOffsetDelete                 APIKey = 47
	KeyDescribeClientQuotas         APIKey = 48
	KeyAlterClientQuotas            APIKey = 49
	KeyDescribeUserScramCredentials APIKey = 50
	KeyAlterUserScramCredentials    APIKey = 51
	KeyDescribeQuorum               APIKey = 55
	KeyUpdateFeatures               APIKey = 57
	KeyDescribeCluster              APIKey = 60
	KeyDescribeProducers            APIKey = 61
	KeyDescribeTransactions         APIKey = 65
	KeyListTransactions             APIKey = 66
	KeyConsumerGroupHeartbeat       APIKey = 68
	KeyConsumerGroupDescribe        APIKey = 69
	KeyListConfigResources          APIKey = 74
	KeyDescribeTopicPartitions      APIKey = 75

	KeyShareGroupHeartbeat                   APIKey = 76
	KeyShareGroupDescribe                    APIKey = 77
	KeyShareFetch                            APIKey = 78
	KeyShareAcknowledge                      APIKey = 79
	KeyStreamsGroupHeartbeat                 APIKey = 88
	KeyStreamsGroupDescribe                  APIKey = 89
	KeyDescribeShareGroupOffsets             APIKey = 90
	KeyAlterShareGroupOffsets                APIKey = 91
	KeyDeleteShareGroupOffsets               APIKey = 92
	KeyStreamsGroupTopologyDescriptionUpdate APIKey = 93
)

var apiNames = map[APIKey]string{
	KeyProduce:                      "Produce",
	KeyFetch:                        "Fetch",
	KeyListOffsets:                  "ListOffsets",
	KeyMetadata:                     "Metadata",
	KeyOffsetCommit:                 "OffsetCommit",
	KeyOffsetFetch:                  "OffsetFetch",
	KeyFindCoordinator:              "FindCoordinator",
	KeyJoinGroup:                    "JoinGroup",
	KeyHeartbeat:                    "Heartbeat",
	KeyLeaveGroup:                   "LeaveGroup",
	KeySyncGroup:                    "SyncGroup",
	KeyDescribeGroups:               "DescribeGroups",
	KeyListGroups:                   "ListGroups",
	KeySASLHandshake:                "SaslHandshake",
	KeyApiVersions:                  "ApiVersions",
	KeyCreateTopics:                 "CreateTopics",
	KeyDeleteTopics:                 "DeleteTopics",
	KeyDeleteRecords:                "DeleteRecords",
	KeyInitProducerID:               "InitProducerId",
	KeyOffsetForLeaderEpoch:         "OffsetForLeaderEpoch",
	KeyAddPartitionsToTxn:           "AddPartitionsToTxn",
	KeyAddOffsetsToTxn:              "AddOffsetsToTxn",
	KeyEndTxn:                       "EndTxn",
	KeyWriteTxnMarkers:              "WriteTxnMarkers",
	KeyTxnOffsetCommit:              "TxnOffsetCommit",
	KeyDescribeAcls:                 "DescribeAcls",
	KeyCreateAcls:                   "CreateAcls",
	KeyDeleteAcls:                   "DeleteAcls",
	KeyDescribeConfigs:              "DescribeConfigs",
	KeyAlterConfigs:                 "AlterConfigs",
	KeyAlterReplicaLogDirs:          "AlterReplicaLogDirs",
	KeyDescribeLogDirs:              "DescribeLogDirs",
	KeySASLAuthenticate:             "SaslAuthenticate",
	KeyCreatePartitions:             "CreatePartitions",
	KeyCreateDelegationToken:        "CreateDelegationToken",
	KeyRenewDelegationToken:         "RenewDelegationToken",
	KeyExpireDelegationToken:        "ExpireDelegationToken",
	KeyDescribeDelegationToken:      "DescribeDelegationToken",
	KeyDeleteGroups:                 "DeleteGroups",
	KeyElectLeaders:                 "ElectLeaders",
	KeyIncrementalAlterConfigs:      "IncrementalAlterConfigs",
	KeyAlterPartitionReassignments:  "AlterPartitionReassignments",
	KeyListPartitionReassignments:   "ListPartitionReassignments",
	KeyOffsetDelete:                 "OffsetDelete",
	KeyDescribeClientQuotas:         "DescribeClientQuotas",
	KeyAlterClientQuotas:            "AlterClientQuotas",
	KeyDescribeUserScramCredentials: "DescribeUserScramCredentials",
	KeyAlterUserScramCredentials:    "AlterUserScramCredentials",
	KeyDescribeQuorum:               "DescribeQuorum",
	KeyUpdateFeatures:               "UpdateFeatures",
	KeyDescribeCluster:              "DescribeCluster",
	KeyDescribeProducers:            "DescribeProducers",
	KeyDescribeTransactions:         "DescribeTransactions",
	KeyListTransactions:             "ListTransactions",
	KeyConsumerGroupHeartbeat:       "ConsumerGroupHeartbeat",
	KeyConsumerGroupDescribe:        "ConsumerGroupDescribe",
	KeyListConfigResources:          "ListConfigResources",
	KeyDescribeTopicPartitions:      "DescribeTopicPartitions",

	KeyShareGroupHeartbeat:                   "ShareGroupHeartbeat",
	KeyShareGroupDescribe:                    "ShareGroupDescribe",
	KeyShareFetch:                            "ShareFetch",
	KeyShareAcknowledge:                      "ShareAcknowledge",
	KeyStreamsGroupHeartbeat:                 "StreamsGroupHeartbeat",
	KeyStreamsGroupDescribe:                  "StreamsGroupDescribe",
	KeyDescribeShareGroupOffsets:             "DescribeShareGroupOffsets",
	KeyAlterShareGroupOffsets:                "AlterShareGroupOffsets",
	KeyDeleteShareGroupOffsets:               "DeleteShareGroupOffsets",
	KeyStreamsGroupTopologyDescriptionUpdate: "StreamsGroupTopologyDescriptionUpdate",
}

// String returns the API's name in Kafka's message definitions, or its number.
func (k APIKey) String() string {
	if name, ok := apiNames[k]; ok {
		return name
	}
	return strconv.Itoa(int(k))
}

// Known reports whether k has a name.
func (k APIKey) Known() bool { return apiNames[k] != "" }
