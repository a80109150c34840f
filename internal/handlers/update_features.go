package handlers

import (
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// UpdateFeatures (key 57, KIP-584): v0-2, always flexible.
//
// Differs from Kafka: the broker has no feature flags. Any update fails the request with
// INVALID_UPDATE_VERSION, as an unknown feature does in Kafka.
func (h *Handlers) updateFeatures(c *call, req *message.UpdateFeaturesRequest) (*message.UpdateFeaturesResponse, error) {
	err := c.authorize(kafka.OpAlter, kafka.Cluster)
	if err == nil && len(req.FeatureUpdates) > 0 {
		requested := req.FeatureUpdates[0]
		err = kafka.Errorf(kafka.InvalidUpdateVersion, "cannot set feature %q to level %d: this broker has no feature flags", requested.Feature, requested.MaxVersionLevel)
	}
	return &message.UpdateFeaturesResponse{ErrorCode: c.code(err), ErrorMessage: errorMessage(err)}, nil
}
