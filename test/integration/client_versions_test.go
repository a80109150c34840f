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
	plain := []kgo.Opt{kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(100_000), kgo.DefaultProduceTopic("lossless")}
	return []clientVersion{
		{"newest", plain},
		{"1.1", append([]kgo.Opt{kgo.MaxVersions(kversion.V1_1_0())}, plain...)},
	}
}
