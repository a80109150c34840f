// Command loadgen saturates a broker's quotas and checks the enforced rate. It sends
// pre-encoded frames over raw TCP connections, so that no client library affects the
// result.
//
//	loadgen --address localhost:9092 --mode produce --topic t --connections 20 --limit 10485760
//
// It counts the bytes that quotas charge: header and body of Produce requests and Fetch
// responses, excluding empty throttled responses. To skip the initial burst, measurement
// starts once every connection has been throttled.
//
// A Produce response's arrival time plus its throttle is when the bucket's debt is
// repaid. Between two such times a saturated bucket admits exactly limit * elapsed
// bytes, regardless of request size and concurrency. A Fetch throttle reflects queueing
// instead of debt, and a fetch overdraws by at most one batch, so fetch mode uses plain
// arrival times.
//
// With --burst, loadgen also checks that the total charge is within --books percent of
// limit * (burst + elapsed).
//
// Each --bucket flag lists clients that share a quota and is measured separately.
// --reconnect uses a new connection per request, which must not increase the rate.
// Besides produce and fetch, the modes are:
//
//	request   sends Metadata requests and checks throttling and muting
//	mutate    creates topics and measures partitions per second
//	connect   opens connections over --duration and counts those accepted
//	raise     raises the quota of --entity and measures how soon muted connections resume
//
// loadgen prints one line of JSON. It exits with status 1 if the rate differs from
// --limit by more than --tolerance percent or another check fails, and with status 2 on
// a usage error.
package main
