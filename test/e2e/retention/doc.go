// Package retention tests total retention under a steady load, on one node and in a cluster.
package retention
