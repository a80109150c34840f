package message

import "math"

// NoOperations is the value of an authorized operations field that the client did not request
// (KIP-430).
const NoOperations = math.MinInt32
