package state

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// LSN is a position in PostgreSQL's write-ahead log (WAL), in bytes.
type LSN uint64

// String returns the position as PostgreSQL writes it, such as 1/A0000F8.
func (p LSN) String() string { return fmt.Sprintf("%X/%X", uint64(p)>>32, uint32(p)) }

// WALBase says where the WAL in the online copy of a PostgreSQL primary ends. Stored WAL can be replayed from there.
type WALBase struct {
	Timeline int `json:"timeline"` // the timeline on which the server ran
	End      LSN `json:"end"`      // the position after the copy's last segment
	// EndedAt is the earliest time to which the copy can be restored, by the host's clock.
	EndedAt time.Time `json:"ended_at"`
}

// IsZero reports that the end of the copy's WAL is not recorded.
func (b *WALBase) IsZero() bool { return b == nil || b.End == 0 }

// WALStream is the WAL that was stored of one timeline of one server, without an interruption. A restore or a lost
// replication slot begins a new stream.
type WALStream struct {
	Database string `json:"database"` // the name of the server's service or standalone container
	ID       string `json:"id"`       // begins with the time at which the first batch was stored
	Mark     string `json:"mark"`     // identifies the data directory, as Instance.Mark does
	Timeline int    `json:"timeline"` // the timeline of all its segments
	// History lists the ancestors of the timeline, oldest first.
	History      []WALFork `json:"history,omitempty"`
	SegmentBytes LSN       `json:"segment_bytes"` // the size of each WAL segment
	// ServerStartedAt is when the server had last started before the first batch. Earlier times belong to other streams.
	ServerStartedAt time.Time `json:"server_started_at"`
	// Machines identifies the hosts on which the server has run, as BackupData.Machine does.
	Machines []string `json:"machines"`
	// Run is the host's record of the last run that has stored segments.
	Run *StoringRun `json:"run,omitempty"`
	// ForkedAt is set if the host did not remember the previous stream. It is the time of its first run since that one.
	ForkedAt time.Time `json:"forked_at,omitzero"`
	// Batches are sorted by their end. A batch whose manifest is missing is left out.
	Batches []WALBatch `json:"batches,omitempty"`
}

// WALFork is a line of a timeline's history file.
type WALFork struct {
	Timeline int `json:"timeline"` // the ancestor
	At       LSN `json:"at"`       // the position at which the next timeline has left the ancestor
}

// WALBatch is a run of consecutive WAL segments that were stored together. An idle server gets a batch without
// segments, which only moves the time on.
type WALBatch struct {
	Start LSN `json:"start"` // the position of the first segment
	End   LSN `json:"end"`   // the position after the last segment
	// Until is the time before which all commits lie in this batch or in earlier ones, by the host's clock. It is absent
	// if the same run had more to store.
	Until time.Time `json:"until,omitzero"`
	// IsDamaged reports that this repository's copy is incomplete, or has failed its last check. No manifest has it.
	IsDamaged bool `json:"is_damaged,omitempty"`
}

// Intact returns the batch without the mark of damage, for comparing it with another repository's copy.
func (b WALBatch) Intact() WALBatch {
	b.IsDamaged = false
	return b
}

// HasSegments reports whether the batch has an archive.
func (b WALBatch) HasSegments() bool { return b.End > b.Start }

// SegmentStart returns the start of the segment that contains a position.
func (s *WALStream) SegmentStart(position LSN) LSN { return position - position%s.SegmentBytes }

// HasDamage reports whether any batch is marked as damaged.
func (s *WALStream) HasDamage() bool {
	return slices.ContainsFunc(s.Batches, func(b WALBatch) bool { return b.IsDamaged })
}

// End returns the position up to which the stream is stored.
func (s *WALStream) End() LSN {
	if len(s.Batches) == 0 {
		return 0
	}
	return s.Batches[len(s.Batches)-1].End
}

// Until returns the time of the stream's last complete run, or the zero time.
func (s *WALStream) Until() time.Time { return LastWALTime(s.Batches) }

// LastWALTime returns the time of the last batch that has one, or the zero time.
func LastWALTime(batches []WALBatch) time.Time {
	for _, b := range slices.Backward(batches) {
		if !b.Until.IsZero() {
			return b.Until
		}
	}
	return time.Time{}
}

// WALLoss is the transaction with which a database has lost rows that an earlier backup has.
type WALLoss struct {
	Source, Backup string // the IDs of the database's source and of that backup
	Deed           string // what the transaction did, such as "dropped a table"
	// RestoreTo is the target of the restore that stops right before it.
	CommittedAt, RestoreTo time.Time
}

// WALServer is the answer of a running PostgreSQL server that a point_in_time block names.
type WALServer struct {
	// Problem is why the server's WAL can't be stored. Without a code, the server has not answered.
	Problem  *Problem `json:"problem,omitempty"`
	Mark     string   `json:"mark,omitempty"`     // identifies the data directory, as Instance.Mark does
	Timeline int      `json:"timeline,omitempty"` // the timeline on which it runs
	// StartedAt is when the server has started, by its host's clock.
	StartedAt time.Time `json:"started_at,omitzero"`
	// KeptFrom is the position from which requeen's replication slot keeps the WAL. It is absent if the slot is missing,
	// or the server has given it up.
	KeptFrom LSN `json:"kept_from,omitempty"`
	// KeepLimitBytes is its setting max_slot_wal_keep_size.
	KeepLimitBytes int64 `json:"keep_limit_bytes,omitempty"`
	// OtherSlots names its other replication slots, to which that limit applies too.
	OtherSlots []string `json:"other_slots,omitempty"`
	// HasUnloggedTables reports that it has tables whose rows are not in its WAL.
	HasUnloggedTables bool `json:"has_unlogged_tables,omitempty"`
}

// DatabaseName returns the name of the service or standalone container that runs a server, or "" if it is not listed.
func (s *Storage) DatabaseName(server LocalDatabase) string {
	for _, c := range s.Containers {
		if c.ID == server.Container {
			return cmp.Or(c.Service, c.Name)
		}
	}
	return ""
}

// WALServer returns the answer of a database's running server, or nil if none was seen.
func (s *State) WALServer(database string) *WALServer {
	for _, h := range s.Hosts {
		if h.Storage == nil {
			continue
		}
		for _, server := range h.Storage.Databases {
			if server.WAL != nil && h.Storage.DatabaseName(server) == database {
				return server.WAL
			}
		}
	}
	return nil
}
