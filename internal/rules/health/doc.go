// Package health decides whether swarm services and standalone containers are running as expected.
//
// Judge returns a Finding for each of them, given one observation and an Expected value. A Watch evaluates a series of
// observations, in which a task counts only once it has stayed up, and Poll repeats an observation until the findings
// are stable. A state.Debt is a pending check: a run has changed a service and must still verify that the service runs.
// The swarm stores pending checks, and RemovePassedChecks removes those that have passed.
//
// The package performs no I/O, and its callers supply the clock.
package health
