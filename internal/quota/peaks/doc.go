// Package peaks keeps a month of each name's peak rates, and says from them whether a quota would have throttled it.
//
// # Measuring
//
// A name is a user, a client ID, an application or the whole broker. For each direction it has four moving
// averages, whose spans are 1, 10, 60 and 600 s. Each second does
//
//	average += (bytes of that second - average) / span
//
// and each day keeps the highest value of each average, the peak of that span. An idle name costs no work, because its
// averages decay in closed form when it next has traffic.
//
// # Forecast
//
// An average times its span is the level of a bucket that loses its average each second. So for a quota with
// a rate and a burst in seconds:
//
//  1. If the rate is at least the peak of a span, nothing waits longer than that span less the burst. The quota
//     fits if that span is no longer than its burst.
//  2. Something waits at least span * (peak / rate - 1) - burst. The quota throttles if that is positive for any span.
//
// A sample does not show where in its second the bytes came, so a wait can be a second longer than rule 1 says.
//
// # Late samples
//
// A sample counts as one second however late it is, and none comes early. That can only raise the peaks, so rule 1
// still holds. Rule 2 would charge the traffic with time that the token bucket had and the averages did not. So the
// table also averages that lost time, keeps each day's highest value, and rule 2 subtracts it.
//
// A peak takes two bytes. It is rounded up for rule 1, and down for rule 2.
//
// # Files
//
//	table.go, history.go, level.go   measuring
//	trial.go                         the excess of observed quotas
//	snapshot.go, file.go, file_v1.go one broker's peaks, as others read them and as they are stored
//	month.go                         the snapshots of all brokers together
//	forecast.go, summary.go, chart.go what follows from a month
package peaks
