// Package swarmobjects reads what a swarm was asked for in Docker's own types: those of a
// living swarm come from its API, those of a backup out of its raft log. Both are compared
// and brought back by what is said here.
//
// What it must not do: contact anything, or let the value of a secret, a variable of an
// environment or a registry's credentials into a state.Spec.
package swarmobjects
