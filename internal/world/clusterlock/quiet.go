package clusterlock

import "context"

// Every write puts the whole cluster object into the raft log, including the state record. So the holder of a quiet
// lock reads its record as often as others write theirs, but writes only every state.QuietLockInterval, or on request.
//
// A run requests a heartbeat by clearing IsQuiet. That leaves an ordinary record, which is taken over once it has not
// changed for state.LockStale. The holder answers by increasing Beat and setting IsQuiet again.

// withRequest returns the value that requests a heartbeat from the record's holder.
func (r record) withRequest() string {
	r.IsQuiet = false
	return r.String()
}

// RequestHeartbeat asks the holder of a quiet lock to show that it is alive, and does not wait for the answer. Without
// one, observations report the holder as dead after state.LockStale.
func RequestHeartbeat(ctx context.Context, at Place) error {
	return at.Change(ctx, func(value string) (string, bool) {
		old := parse(value)
		return old.withRequest(), old.IsQuiet
	})
}
