package walchain

import "github.com/requeen/requeen/internal/state"

// HasRunSinceStored reports whether a server has handed over a stream's last batch, and has not restarted since. If such
// a server lacks its replication slot, then something has dropped the slot.
func HasRunSinceStored(server *state.WALServer, stream *state.WALStream) bool {
	return server.Mark == stream.Mark && server.Timeline == stream.Timeline && server.StartedAt.Before(stream.Until())
}

// WasSlotDropped reports whether a server has lost its replication slot while it kept running.
func (a Archive) WasSlotDropped(server state.LocalDatabase) bool {
	newest := a.Newest()
	return !server.HasWALSlot && server.WAL != nil && server.WAL.KeptFrom == 0 && newest != nil &&
		HasRunSinceStored(server.WAL, newest.WALStream)
}
