package client

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"kaasd/internal/cli/exit"
)

// reachedLimit names tenant describe first, because a team has neither the log nor the HTTP port.
const reachedLimit = "kaasd tenant describe, the broker's log and kaasd quota top name it"

const checkName = "check the name's characters and length; in a kaasd namespace, leave out the tenant's prefix"

// remedies apply if a response has no message. Many responses have no field for one.
var remedies = map[*kerr.Error]string{
	kerr.PolicyViolation:         "on kaasd, the topic's tenant has reached a limit; " + reachedLimit,
	kerr.InvalidCommitOffsetSize: "on kaasd, the group's tenant has reached max_groups or a memory budget; " + reachedLimit,
	kerr.GroupMaxSizeReached: "the group has reached group.max.size or, on kaasd, its tenant has reached max_groups or a memory budget; " +
		reachedLimit,
	kerr.InvalidTopicException:     checkName,
	kerr.InvalidGroupID:            checkName,
	kerr.UnknownTopicOrPartition:   "kaasd topic list shows the topics",
	kerr.UnknownTopicID:            "the topic was deleted while the command ran",
	kerr.GroupIDNotFound:           "kaasd group list shows the groups and their types",
	kerr.NonEmptyGroup:             "stop the group's members first; kaasd group describe shows them",
	kerr.InconsistentGroupProtocol: "the group has another type or assignor; use another group, or stop its members",
	kerr.TopicDeletionDisabled:     "set delete.topic.enable on the broker",
	kerr.UnsupportedSaslMechanism:  "compare sasl.mechanism with sasl.enabled.mechanisms on the broker",
}

// remedyFor returns what to change, or "" if the broker's message says it.
func remedyFor(code *kerr.Error, message string) string {
	switch code {
	case kerr.ClusterAuthorizationFailed:
		return clusterRemedy(message)
	case kerr.TopicAuthorizationFailed:
		return aclRemedy(message, "Describe on the topic, and Read to consume or commit, Create to create, Delete to delete or trim, "+
			"Alter to add partitions, DescribeConfigs or AlterConfigs for configs")
	case kerr.GroupAuthorizationFailed:
		return aclRemedy(message, "Describe on the group, and Read to consume or change offsets, Delete to delete")
	case kerr.TransactionalIDAuthorizationFailed:
		return aclRemedy(message, "Describe and Write on the transactional ID")
	case kerr.SaslAuthenticationFailed:
		if strings.Contains(message, "the tenant file") {
			return "" // the password was right
		}
		return "check the user name, password and SASL mechanism; repeated failures are rate-limited"
	case kerr.SecurityDisabled:
		return unlessNamed(message, "authorizer.class.name", "set %s on the broker")
	case kerr.MessageTooLarge:
		return unlessNamed(message, "max.message.bytes", "raise the topic's %s, which limits a whole batch")
	case kerr.RecordListTooLarge:
		return unlessNamed(message, "segment.bytes", "raise the topic's %s")
	case kerr.InvalidTimestamp:
		return unlessNamed(message, "message.timestamp.after.max.ms", "the topic's message.timestamp.before.max.ms and %s limit timestamps")
	}
	if message == "" {
		return remedies[code]
	}
	return ""
}

func unlessNamed(message, setting, format string) string {
	if strings.Contains(message, setting) {
		return ""
	}
	return fmt.Sprintf(format, setting)
}

func aclRemedy(message, operations string) string {
	if strings.Contains(message, "an import") {
		return "" // no ACL of the reader helps
	}
	if strings.Contains(message, " with its prefix ") {
		return "" // the member needs another name
	}
	if strings.Contains(message, " has no permission for ") {
		return "allow it with kaasd acl add"
	}
	if strings.Contains(message, "add such an ACL") {
		return "" // the message names the permission
	}
	return "the user needs " + operations + "; see kaasd acl list"
}

func clusterRemedy(message string) string {
	switch {
	case strings.Contains(message, " is in a namespace"):
		return "" // no ACL helps
	case strings.Contains(message, "super.users"):
		return ""
	case strings.Contains(message, " has no permission for "):
		return "add an ACL or use a super user; a tenant's admin manages only its own members and names, not its limits"
	case strings.Contains(message, "tenant"):
		return "" // the message states the rule for a tenant's admin
	}
	return "describing quotas requires DescribeConfigs on the cluster and changing them requires AlterConfigs; " +
		"ACLs and users require Describe and Alter; add an ACL or use a super user"
}

// WithRemedy replaces the remedy of a rejection that has one of the codes, for a caller that knows
// more about the request. It returns other errors unchanged.
func WithRemedy(err error, remedy string, codes ...*kerr.Error) error {
	e, ok := errors.AsType[*rejectionError](err)
	if !ok || !slices.Contains(codes, e.code) {
		return err
	}
	return exit.Wrap(exit.Rejected, &rejectionError{e.text, remedy, e.code})
}

// NeedsWrite names the permission that a producer lacks. One that may write to no topic gets
// CLUSTER_AUTHORIZATION_FAILED for its producer ID.
func NeedsWrite(err error, topic string) error {
	remedy := fmt.Sprintf("producing requires Write on topic %s; allow it with kaasd acl add --producer, unless it is an import", topic)
	return WithRemedy(err, remedy, kerr.TopicAuthorizationFailed, kerr.ClusterAuthorizationFailed)
}

// NeedsRead names the permission that a consumer lacks.
func NeedsRead(err error, topic, group string) error {
	const remedy = "consuming requires Read on %s %s; allow it with kaasd acl add --consumer"
	err = WithRemedy(err, fmt.Sprintf(remedy+", which for an import its owner must run", "topic", topic), kerr.TopicAuthorizationFailed)
	return WithRemedy(err, fmt.Sprintf(remedy, "group", group), kerr.GroupAuthorizationFailed)
}
