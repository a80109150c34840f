// Package txnapi serves the APIs of transactions and producer IDs. It authorizes the requests,
// converts them for package txn, which holds all state, and adapts the error codes to each
// version. Transactional writes are in packages produce and groupapi.
package txnapi
