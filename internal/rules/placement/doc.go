// Package placement decides whether a swarm node can run a task, using swarmkit's own code. manager/constraint parses
// and matches constraints, and the filters of manager/scheduler check platforms, plugins, reservations and replicas
// per node.
//
// The package performs no I/O. A rule that depends on something unobserved never rejects a node; IsUndecidable and
// Task.UndecidableRequirements identify such rules.
package placement
