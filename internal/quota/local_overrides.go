package quota

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"fmt"
)

// HasLocalOverrides reports whether the model keeps overrides only in this Enforcer.
func (e *Enforcer) HasLocalOverrides() bool { return !e.model.Durable }

// LocalOverridesChecksum is equal for enforcers with equal overrides. It is empty unless
// HasLocalOverrides.
func (e *Enforcer) LocalOverridesChecksum() string {
	if !e.HasLocalOverrides() {
		return ""
	}
	e.mu.RLock()
	defer e.mu.RUnlock()
	var total [sha256.Size]byte
	for _, a := range e.accounts.all {
		if len(a.override) > 0 {
			sum := sha256.Sum256(fmt.Appendf(nil, "%q %v", a.owner, a.override))
			subtle.XORBytes(total[:], total[:], sum[:]) // independent of the order
		}
	}
	return hex.EncodeToString(total[:])
}
