package accessapi

import (
	"slices"

	"kaasd/internal/handlers/request"
)

// API serves AlterUserScramCredentials, and deletes the passwords that the credentials file
// replaces. It is safe for concurrent use.
type API struct {
	broker   *request.Broker
	replaced replacedPasswords
}

// New returns the API. The broker must run RetryReplacements.
func New(b *request.Broker) *API {
	return &API{broker: b, replaced: replacedPasswords{
		atStart: slices.Sorted(slices.Values(b.Metadata.Image().ScramUsers())), failed: make(chan struct{}, 1), pending: map[string]bool{},
	}}
}
