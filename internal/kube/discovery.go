package kube

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// discoverUserAPI returns a client for the configured version of the KafkaUser resources
// if the API server serves it, and otherwise for the server's most preferred one.
func (s *Syncer) discoverUserAPI(ctx context.Context) (client, error) {
	c, err := s.tryUserAPI(ctx, s.options.APIVersion)
	if !apierrors.IsNotFound(err) {
		return c, err
	}
	versions, err := c.groupVersions(ctx)
	if err != nil && !apierrors.IsNotFound(err) {
		return client{}, fmt.Errorf("list the versions of %s: %w", s.options.APIGroup, err)
	}
	for _, version := range versions {
		// Other resources of the group may have versions that KafkaUser lacks.
		if c, err := s.tryUserAPI(ctx, version); !apierrors.IsNotFound(err) {
			return c, err
		}
	}
	return client{}, fmt.Errorf("the API server does not serve kafkausers.%s (install the CRD, or correct --api-group)", s.options.APIGroup)
}

// tryUserAPI returns a client for one version, and the result of a request with it.
func (s *Syncer) tryUserAPI(ctx context.Context, version string) (client, error) {
	kind := schema.GroupVersionKind{Group: s.options.APIGroup, Version: version, Kind: userKind}
	c, err := newClient(s.connection, kind, s.secretAPI.namespace, "kafkausers", &kafkaUser{})
	if err != nil {
		return c, fmt.Errorf("create the KafkaUser client: %w", err)
	}
	return c, c.rest.Get().Namespace(c.namespace).Resource(c.resource).Param("limit", "1").Timeout(requestTimeout).Do(ctx).Error()
}

// groupVersions returns the served versions of the client's API group, the preferred first.
func (c client) groupVersions(ctx context.Context) ([]string, error) {
	data, err := c.rest.Get().AbsPath("/apis", c.rest.APIVersion().Group).Timeout(requestTimeout).DoRaw(ctx)
	if err != nil {
		return nil, err
	}
	var group metav1.APIGroup
	if err := json.Unmarshal(data, &group); err != nil {
		return nil, err
	}
	var versions []string
	for _, v := range slices.Insert(group.Versions, 0, group.PreferredVersion) {
		if v.Version != "" && !slices.Contains(versions, v.Version) {
			versions = append(versions, v.Version)
		}
	}
	return versions, nil
}
