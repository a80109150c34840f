package integration

import (
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"
)

type clientVersion struct {
	name    string
	options []kgo.Opt
}

// clientVersions returns a current client, which throttles itself, and one from before
// KIP-219. Neither compresses records.
func clientVersions() []clientVersion {
	// franz-go modifies the codec list, so concurrent clients cannot share the options.
	plain := func(extra ...kgo.Opt) []kgo.Opt {
		return append(extra, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(100_000), kgo.DefaultProduceTopic("lossless"))
	}
	return []clientVersion{{"newest", plain()}, {"1.1", plain(kgo.MaxVersions(kversion.V1_1_0()))}}
}
