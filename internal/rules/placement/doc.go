// Package placement asks swarmkit's own code whether a node can take a task: manager/constraint parses and matches
// constraints, and the filters of manager/scheduler judge platforms, plugins, reservations and replicas per node.
//
// The package is pure. A fact that was not observed keeps no task from a node; IsUnjudged and Task.Unjudged name such rules.
package placement
