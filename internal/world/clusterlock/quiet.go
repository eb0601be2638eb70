package clusterlock

import "context"

// Every write of the lock puts the whole cluster object into the raft log, including the state record. So the holder
// of a quiet lock reads the lock record as often as other holders write theirs, but writes only every
// state.QuietLockInterval, or on request.
//
// A run requests a heartbeat by clearing IsQuiet. That leaves an ordinary record, which another run takes over once the
// record has not changed for state.LockStale. The holder answers by increasing Beat and setting IsQuiet again.

// encodeWithHeartbeatRequest returns the record's stored value with IsQuiet cleared, which asks the lock's holder for a
// heartbeat.
func (r record) encodeWithHeartbeatRequest() string {
	r.IsQuiet = false
	return r.String()
}

// RequestHeartbeat asks the holder of a quiet lock, which rarely writes heartbeats, to show that it is alive. It does
// not wait for the answer. If the holder does not answer, observations report it as dead after state.LockStale.
func RequestHeartbeat(ctx context.Context, store Place) error {
	return store.Change(ctx, func(value string) (string, bool) {
		old := parse(value)
		return old.encodeWithHeartbeatRequest(), old.IsQuiet
	})
}
