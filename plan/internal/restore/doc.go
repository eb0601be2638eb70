// Package restore plans the applications' way back: files, data, single objects and rollbacks that are asked for,
// the applications of a recovery, the refill of a new host, and the continuation of each. phases.go is its entry.
// Package latest chooses the backup, and package data writes the steps on data. It changes no member of the swarm.
package restore
