// Package message defines the requests and responses of every supported API,
// one file per API. Each struct has a Fields method that lists its fields in
// wire order. Names follow Kafka's schema, with Go initialisms.
//
//	Kafka            Go             empty, null or absent
//	string           string         ""
//	nullable string  *string        nil
//	array            []T            empty
//	nullable array   []T            nil (distinct from empty)
//	uuid             kafka.TopicID  zero
//	records          codec.Records  see codec.Records
//	tagged struct    *T             nil
//	tagged int64     *int64         nil
//
// A field that does not exist in a version is not encoded, and decodes to its
// schema default. Encoding applies no defaults: the caller must set fields
// that Kafka defaults to -1.
package message
