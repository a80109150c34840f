package auth

// SessionScope selects the SASL sessions of a listener. An empty Mechanism matches all.
type SessionScope struct{ Listener, Mechanism string }
