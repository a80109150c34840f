// Package teamtools runs the steps of README.md for two teams, with OpenTofu, its Kafka
// provider and kaskade.
//
// The test runs in a sandbox (see kaasd/test/harness/sandbox), so it uses the guide's ports and
// no tool can reach another host. It needs SOAK=1, Linux, root and scripts/install-soak.sh.
//
// Each tool of the guide has run against one node, with SCRAM, except for these parts:
//
//   - OpenTofu 1.11.5 with Mongey/kafka 0.13.1: Terraform, and the provider's published binary.
//     The provider's occasional "broker not connected" occurs with Apache Kafka too.
//   - Strimzi 1.2.0, built from its source: its image, the Roles in its manifests, and client
//     certificates.
//   - Karapace 6.2.0: its image.
//   - Kafdrop 4.2.0: its published jar and image, and the display of Avro and Protobuf.
//   - kafbat UI 1.5.0: the published program, its pages and its schema support. Only a patched
//     backend has run.
//
// Integration tests also send the requests of Strimzi's operators, kafbat UI, Kafdrop, AKHQ and
// Redpanda Console to three brokers. The last two programs have not run themselves.
package teamtools
