package clusterlock

import "context"

// Every write of the lock puts the whole cluster object into the raft log, including the state record. So the holder is
// quiet: it reads the lock record every beatEvery, but writes only every state.QuietLockInterval, or on request.
//
// A run requests a heartbeat by clearing IsQuiet. The holder answers by increasing Beat and setting IsQuiet again.
// The lock is taken over once a record without IsQuiet has not changed for state.LockStale.

// encodeWithHeartbeatRequest returns the record's stored value with IsQuiet cleared, which asks the lock's holder for a
// heartbeat.
func (r record) encodeWithHeartbeatRequest() string {
	r.IsQuiet = false
	return r.String()
}

// RequestHeartbeat asks the lock's holder, which rarely writes heartbeats, to show that it is alive. It does
// not wait for the answer. If the holder does not answer, observations report it as dead after state.LockStale.
func RequestHeartbeat(ctx context.Context, store Place) error {
	return store.Change(ctx, func(value string) (string, bool) {
		old := parse(value)
		return old.encodeWithHeartbeatRequest(), old.IsQuiet
	})
}
