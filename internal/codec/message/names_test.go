package message

import (
	"slices"
	"strings"
	"testing"

	"kaasd/internal/codec"
)

// plainFields are the string fields that never hold the name of a topic, a group or a
// transactional ID, in any message.
var plainFields = strings.Fields(`
	MemberId InstanceId GroupInstanceId Leader ClientId ClientHost RackId Rack ProcessId Host HostFilter Reason
	ProtocolType ProtocolName ProtocolData ServerAssignor AssignorName GroupState GroupType StatesFilter TypesFilter
	TransactionState StateFilters UnknownStateFilters CommittedMetadata Metadata
	SubtopologyId Stores Successors ClusterId ClientSoftwareName ClientSoftwareVersion Path LogDir
	ConfigurationKeys Documentation Value Principal PrincipalFilter`)

// plainPaths are the ends of the paths of such fields whose own name does not tell.
var plainPaths = strings.Fields(`
	Configs.Name Synonyms.Name Protocols.Name Listeners.Name SupportedFeatures.Name FinalizedFeatures.Name
	TopicConfigs.Key ClientTags.Key Nodes.Name Source.Name Processor.Name`)

// namelessAPIs have no such name in any field.
var namelessAPIs = strings.Fields(`
	SaslHandshake SaslAuthenticate DescribeCluster UpdateFeatures DescribeClientQuotas AlterClientQuotas
	DescribeUserScramCredentials AlterUserScramCredentials
	CreateDelegationToken RenewDelegationToken ExpireDelegationToken DescribeDelegationToken`)

// A name that is not marked would let the member of a namespace out of it.
func TestEveryStringIsClassified(t *testing.T) {
	var check func(api API, path string, fields []*codec.Field)
	check = func(api API, path string, fields []*codec.Field) {
		for _, f := range fields {
			path := path + "." + f.Name
			check(api, path, f.Fields)
			isPlain := slices.Contains(namelessAPIs, api.Name) || slices.Contains(plainFields, f.Name) ||
				slices.ContainsFunc(plainPaths, func(end string) bool { return strings.HasSuffix(path, "."+end) })
			if isMarked := f.Kind != 0; strings.HasSuffix(f.Type, "string") && isMarked == isPlain {
				t.Errorf("%s must be either marked with Cursor.As, or listed as plain in this file", path)
			}
		}
	}
	for _, api := range apis {
		check(api, api.Name+"Request", codec.Describe(api.Min, api.Max, api.Flexible, api.NewRequest))
		check(api, api.Name+"Response", codec.Describe(api.Min, api.Max, api.Flexible, api.NewResponse))
	}
}
