// Package bench measures kaasd and Apache Kafka in the same run. The benchmarks need
// the build tag e2e and the jars that scripts/install.sh installs:
//
//	go test -tags e2e -run '^$' -bench . -benchtime 5x ./test/bench
//
// Each iteration is one round against both brokers, and the results are medians.
package bench
