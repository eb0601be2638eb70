// Package health is the one judge of whether services and containers are as they should be.
//
// Judge returns a Finding for each of them, from one observation and what is Expected. A Watch judges a series of
// observations, in which a task counts only once it has stayed up, and Poll repeats an observation until it is steady.
// A state.Debt is what a run has promised of a service. The swarm remembers it, and Settle removes it once it is kept.
//
// The package is pure: it contacts nothing, and its callers bring the clock.
package health
