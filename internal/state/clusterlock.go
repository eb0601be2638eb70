package state

import "time"

// LockLabel is the label on the swarm's spec that keeps the cluster's lock: who changes
// the cluster now, or else the number of the last run that did (package clusterlock).
const LockLabel = "io.requeen.lock"

// LockStale is for how long the record of a run may stand still before the run counts as
// dead.
const LockStale = 60 * time.Second

// QuietLockInterval is how often the holder of the cluster's lock writes its record if no other run asks for a heartbeat.
const QuietLockInterval = 5 * time.Minute

// Alive tells whether the holder of a cluster's lock was at work at the time of the look.
// It is for what is said and planned: whether the lock can be had is found out by
// watching it.
func (l *Lock) Alive(observedAt time.Time) bool {
	if l == nil {
		return false
	}
	limit := LockStale
	if l.IsQuiet {
		limit += QuietLockInterval
	}
	return observedAt.Sub(l.AliveAt) < limit
}
