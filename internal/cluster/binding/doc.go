// Package binding decides which copy of a service's volume or directory is current.
//
// A Binding gives each known copy one Role, and only an Event changes a role. Three functions do the work:
//
//   - DeriveEvents derives the events from an Observation. It holds all heuristics.
//   - Binding.Apply applies one event by a table. It has no clock and no observation.
//   - Binding.Verdict reports what is wrong, and where the service should start.
//
// Restoring the swarm state or a service's definition never changes which copy is current. FromRecord and
// Binding.ToRecord convert between a binding and state.DataHome, which is its stored form.
//
// The package must not read backups, hosts or the configuration. Package cluster turns those into an Observation.
package binding
