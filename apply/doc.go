// Package apply runs a plan: for each step the guard, the journalled intent,
// the effect, the wait for its outcome, and the journalled outcome.
//
// It must not import a vendor, internal/host, internal/engine,
// internal/raftdir or internal/repository: what it needs of them stands in
// package ports, and internal/effects joins them. It must not decide: what runs is
// the plan's list and nothing else. It must not print: what happens goes to a
// Sink. Nothing secret passes through it, and none is journalled: secrets stay
// behind the ports.
//
// The files go by part. The swarm has backup, recovery and shape. The applications have data, for their backup, and
// restore, by phase: stage (with images and unpack), stop, swap, define, start, await and end. keep.go
// runs what copies, prune and schedule plan. gone.go gives up a cut backup whose host or repository is gone
// for good, and without.go goes on without a host that was only to be let back. runner.go goes through the
// plan, step.go runs one step, locks_table.go says which locks that needs, and end.go whether a run that failed
// is over. Package journal keeps on the disk what was done, and package progress tells what that means for
// the steps to come.
package apply
