package kafka

// StatusClient is the client ID, or the software name in ApiVersions, by which a connection asks
// for its tenant's status allowance.
const StatusClient = "kaasd-status"
