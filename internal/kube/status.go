package kube

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// The reasons of conditions. docs/reference/settings.md#kafkauser-resources lists them.
const (
	reasonApplied             = "Applied"
	reasonInvalidSpec         = "InvalidSpec"
	reasonPasswordUnavailable = "PasswordUnavailable"
	reasonSecretConflict      = "SecretConflict"
	reasonSecretTooLarge      = "SecretTooLarge"
	reasonACLsNotEnforced     = "AclsNotEnforced"
	reasonFieldsNotApplied    = "FieldsNotApplied"
	reasonClientFilesOutdated = "ClientFilesOutdated"
	reasonClientEnvTooLarge   = "ClientEnvTooLarge"
)

// problem is the reason why a resource is not applied.
type problem struct{ reason, message string }

func problemf(reason, format string, args ...any) *problem {
	return &problem{reason, fmt.Sprintf(format, args...)}
}

// userStatus has only fields that Strimzi's CRD also has, because the API server prunes
// any others. Empty fields are encoded, so that a merge patch clears them.
type userStatus struct {
	Conditions         []condition `json:"conditions"`
	ObservedGeneration int64       `json:"observedGeneration"`
	Username           string      `json:"username"`
	Secret             string      `json:"secret"`
}

type condition struct {
	Type               string `json:"type"`
	Status             string `json:"status"`
	Reason             string `json:"reason"`
	Message            string `json:"message"`
	LastTransitionTime string `json:"lastTransitionTime"`
}

func (s userStatus) equal(o userStatus) bool {
	return s.ObservedGeneration == o.ObservedGeneration && s.Username == o.Username && s.Secret == o.Secret && slices.Equal(s.Conditions, o.Conditions)
}

// status returns the status for an outcome that is not pending.
func (o outcome) status(now time.Time) userStatus {
	conditions := []condition{o.readyCondition()}
	if ignored := o.user.spec.ignored; len(ignored) > 0 {
		message := fmt.Sprintf("these fields are not applied: %.1000s", strings.Join(ignored, ", "))
		conditions = append(conditions, condition{Type: "Warning", Status: "True", Reason: reasonFieldsNotApplied, Message: message})
	}
	if w := o.warning; w != nil {
		conditions = append(conditions, condition{Type: "Warning", Status: "True", Reason: w.reason, Message: w.message})
	}
	for i, c := range conditions {
		conditions[i].LastTransitionTime = o.user.status.transitionTime(c, now)
	}
	return userStatus{Conditions: conditions, ObservedGeneration: o.user.Generation, Username: o.user.Name, Secret: o.secret}
}

func (o outcome) readyCondition() condition {
	if o.problem != nil {
		c := condition{Type: "Ready", Status: "False", Reason: o.problem.reason, Message: o.problem.message}
		switch {
		case o.entry != nil:
			c.Message += "; the user keeps its login, and its password and quotas are applied"
		case o.previous != nil:
			c.Message += "; the previous credentials and quotas stay active"
		}
		return c
	}
	c := condition{Type: "Ready", Status: "True", Reason: reasonApplied, Message: "the user is in " + fileKey}
	if o.entry.TLSCN != "" {
		c.Message += "; kaasd-sync issues no certificate, so provide one with CN=" + o.entry.TLSCN
	}
	return c
}

// transitionTime returns since when a condition has had the status of c.
func (s userStatus) transitionTime(c condition, now time.Time) string {
	for _, old := range s.Conditions {
		otherWarning := c.Type == "Warning" && old.Reason != c.Reason
		if old.Type == c.Type && old.Status == c.Status && !otherWarning {
			return old.LastTransitionTime
		}
	}
	return now.UTC().Format(time.RFC3339)
}
