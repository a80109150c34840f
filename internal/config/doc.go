// Package config defines the settings of a broker, and builds a Broker from flags,
// environment variables and a configuration file (YAML or Kafka's server.properties).
//
// The precedence is flag, KAASD_ variable, KAFKA_ or KAFKA_CFG_ variable, file,
// default. Whatever its source, a Kafka broker setting falls into one class:
//
//   - honored: it has a row in Settings;
//   - irrelevant: it has no effect on kaasd and is listed in Config.Ignored;
//   - unsupported: it restricts access or protects data in a way that kaasd does
//     not implement, so Load fails unless the value asks for nothing.
//
// Errors, warnings and Config.Values never contain a password or a key, even if
// the input is malformed.
package config
