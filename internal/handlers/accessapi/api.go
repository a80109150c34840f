package accessapi

import (
	"slices"

	"kaasd/internal/handlers/request"
)

// API serves the APIs for passwords.
type API struct {
	broker   *request.Broker
	replaced replacedPasswords
}

// New returns the handlers.
func New(b *request.Broker) *API {
	return &API{broker: b, replaced: replacedPasswords{
		atStart: slices.Sorted(slices.Values(b.Metadata.Image().ScramUsers())), failed: make(chan struct{}, 1), pending: map[string]bool{},
	}}
}
