package integration

import (
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/config"
	"kaasd/internal/kafka"
)

func TestACLWithCIDRHost(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, func(c *broker.Config) { c.Access = config.Access{Enabled: true, AllowEveryoneIfNoACL: true} })
	p := dial(t, b.Plain)
	p.newTopic("orders")
	for _, step := range []struct {
		permission      kafka.Permission
		host            string
		create, produce kafka.Code
	}{
		{kafka.PermissionAllow, "10.0.0.0/8", kafka.NoError, kafka.TopicAuthorizationFailed},
		{kafka.PermissionAllow, "127.0.0.0/8", kafka.NoError, kafka.NoError},
		{kafka.PermissionAllow, "*", kafka.NoError, kafka.NoError},
		{kafka.PermissionDeny, "127.0.0.0/40", kafka.InvalidRequest, kafka.NoError},
		{kafka.PermissionDeny, "127.0.0.0/8", kafka.NoError, kafka.TopicAuthorizationFailed},
	} {
		created := call[message.CreateAclsResponse](p, 3, &message.CreateAclsRequest{Creations: []message.CreateAclsCreation{{
			ResourceType: int8(kafka.ResourceTopic), ResourceName: "orders", ResourcePatternType: int8(kafka.PatternLiteral),
			Principal: "User:ANONYMOUS", Host: step.host, Operation: int8(kafka.OpWrite), PermissionType: int8(step.permission),
		}}}).Results[0]
		if produced, _ := p.produce("orders", batch(10)); created.ErrorCode != step.create || produced.ErrorCode != step.produce {
			t.Errorf("%s %s: got %s and %s, want %s and %s", step.permission, step.host, created.ErrorCode, produced.ErrorCode, step.create, step.produce)
		}
	}
}
