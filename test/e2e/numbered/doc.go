// Package numbered runs a producer and a group consumer of a real client library, and checks what
// they were told against the stored records.
//
// The programs are in testdata and in scripts/clients/go/numbered. They leave the library's settings
// at their defaults, except that a new group starts at the earliest offset, and that kafka-go's writer
// sets RequireAll, because by default it asks for no response. Their arguments are:
//
//	SERVERS TOPIC PARTITIONS RECORDS_PER_SECOND [PRODUCER_SETTING=VALUE...]
//
// Only Java and librdkafka take settings. A program produces LIBRARY-0, LIBRARY-1 and so on until its
// input is closed, or nothing at the rate 0. It consumes in the group LIBRARY-TOPIC until it is killed.
// It prints these lines:
//
//	acked PARTITION OFFSET VALUE SENT_AT_MS LATENCY_US
//	exhausted VALUE TEXT   kafka-go has used up its attempts
//	error TEXT             any other failure that reaches the application
//	read PARTITION OFFSET VALUE
//	sent COUNT             once all records have their result
//
// NewProducers.java consumes nothing, and its fifth argument is the time between two new producers
// in milliseconds. Producer P writes P-0, P-1 and so on for one second.
package numbered
