// Package broker wires the components of a broker together and manages their lifecycle.
// Behavior belongs in the components.
//
// Package config defines the settings. New and Run pass them on as each component's Options, and
// connect components of the same layer, which may not import each other.
//
// A backend holds the wiring that differs between a single node and a cluster. The build
// tag nocluster omits the latter.
package broker
