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
// build.go lists the kinds of plans, and the phases of each. The steps are written by the packages below
// internal: backup, recovery, shape, restore, maintenance, schedule and wal. Package apply has the same ones.
// Package copyof adapts their plans to a cluster that is a copy of another one.
// What a plan says is in package document.
// Package simulation checks what those packages plan, and internal/rules/stale tells whether a plan still fits.
//
// Why it decides as it does stands in plan/safety.md: comments all over the module cite the
// rules on that page by number, as in "safety rule 4".
//
// What can't be done is no error but an Unmet goal with its reason and remedy,
// and one unmet goal does not hold up another. An error from Build is a mistake
// in this package: a plan that breaks an invariant when it is simulated.
package plan
