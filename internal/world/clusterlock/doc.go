// Package clusterlock is the lock of a cluster: a record in the swarm itself, by which
// one run at a time changes services, managers and hosts, whichever repositories it
// uses and wherever it runs. The swarm's managers agree on each write, so that of two
// runs one is refused.
//
// It must not know what a run does, nor how the swarm is reached. A swarm that does not
// answer neither gives the lock nor takes it away: what hosts are told carries the
// lock's number, and they refuse a lower one than they have seen.
package clusterlock
