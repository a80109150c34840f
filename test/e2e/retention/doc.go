// Package retention tests total retention under a steady load, on one node and in a cluster.
//
// franz-go writes six times a total and reads every record. The cluster also goes through a rolling
// restart and a kill. TestTotalRetentionModel in internal/partition checks each single deletion,
// while topics, totals, leaders and brokers change at random.
package retention
