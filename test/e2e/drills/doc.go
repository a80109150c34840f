// Package drills tests the alert rules, the dashboard and the manual's queries against real brokers. It needs
// the build tag e2e, Prometheus's promtool, VictoriaMetrics with vmalert, and helm. The drills that break a
// file system need root, and those of a cluster run only in the soak.
//
// A drill has a row in the table of incidents, and takes these steps:
//
//  1. It starts two releases with the same tenant, in the namespaces prod and staging. Their targets have the
//     labels of the Prometheus Operator, and the rules are those that the chart renders for prod.
//  2. It scrapes both while they are healthy, during an incident in prod, and after the runbook's remedy.
//  3. It stretches each phase over many minutes, with one sample a minute. Gauges keep their value, and
//     counters the rate that they had between two real scrapes. A single event counts once.
//  4. Prometheus and VictoriaMetrics each evaluate the rules over those samples. The row's alerts must fire
//     in time, for prod alone, and end. No others may fire.
//
// A drill waits for its symptom to appear and to go, so it does not depend on the machine's speed.
package drills
