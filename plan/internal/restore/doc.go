// Package restore plans the steps that restore applications. It covers requested restores of files, data and single
// objects, rollbacks, the applications in a recovery, the refill of a replacement host with a lost node's data, and the
// continuation of each after an interruption. It never changes the swarm's membership.
//
// The entry points are in phases.go. Package latest chooses the backup, and package data builds the steps that restore
// data.
package restore
