// Package plan decides: Build compares a configuration with what was observed
// and gives the ordered list of steps that brings them together, each with its
// reason, its risk and the quorum's margin after it.
//
// It is pure. It must not read a clock, a file, the network, the environment or
// a random source, must not prompt, log or print, and must not let the order of
// a map show in what it gives: the same input gives the same bytes. It imports
// schema and pure packages of internal only, never a vendor. What the cluster is like it asks
// internal/cluster.
// It must not act, and must not hold anything secret: that a key is known is all it asks.
//
// This package plans the swarm's part. The applications' part is in internal/restore, which decides what comes back
// from which backup, and internal/data, which writes the steps.
// What a plan says is in package document; names.go gives it the names that importers use.
// The files go by part: backup, copies, prune and schedule; recovery; shape; move. build.go calls
// them, package simulation proves what they plan, and package stale tells whether a plan still
// fits. Package apply has the same parts.
// One planner takes the steps of all; recovering and shaping are parts with methods of their own on it.
//
// Why it decides as it does stands in docs/background/safety.md: comments all over the module cite the
// rules on that page by number, as in "safety rule 4".
//
// What can't be done is no error but an Unmet goal with its reason and remedy,
// and one unmet goal does not hold up another. An error from Build is a mistake
// in this package: a plan that breaks an invariant when it is simulated.
package plan
