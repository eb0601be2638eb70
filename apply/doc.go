// Package apply runs a plan: for each step the guard, the journalled intent,
// the effect, the wait for its outcome, and the journalled outcome.
//
// It must not import a vendor, internal/world/host, internal/world/engine,
// internal/world/raftdir or internal/repository: what it needs of them stands in
// package ports, and internal/world/effects joins them. It must not decide: what runs is
// the plan's list and nothing else. It must not print: what happens goes to a
// Sink. Nothing secret passes through it, and none is journalled: secrets stay
// behind the ports.
//
// runner.go has the course of a run, and on_failure.go what follows a failure. The steps run in the packages below
// internal: backup, recovery, shape, restore, maintenance, schedule, wal and copyof. internal/runfiles/journal records
// what was done, and package progress tells what that means for the steps to come.
package apply
