package ports

import (
	"context"
	"time"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state/walchain"
	"github.com/requeen/requeen/plan/document"
)

// WALKeeper stores and deletes the WAL of PostgreSQL databases. Every method may be repeated, and may run while a
// schedule stores the same database's WAL.
type WALKeeper interface {
	// StoreWAL stores the WAL that a server has written since the last call, and then lets the server remove it. It
	// creates the server's replication slot unless that is valid.
	StoreWAL(ctx context.Context, source WALSource) (StoredWAL, error)
	// DropSlot drops that slot if the server has it.
	DropSlot(ctx context.Context, source WALSource) error
	// PruneWAL deletes expired WAL from a repository.
	PruneWAL(ctx context.Context, repository, database string, expired []walchain.Expired) (PrunedWAL, error)
}

// WALSource identifies a running PostgreSQL server, and where its WAL is stored.
type WALSource struct {
	Database string // the name of its service or standalone container
	// Node is where the server is expected. If it is "" or has no such server, all nodes are searched.
	Node         string
	Repositories []string
}

// StoredWAL is the result of WALKeeper.StoreWAL.
type StoredWAL struct {
	Until    time.Time // all commits before this time are stored
	Segments int       // is 0 if the server was idle
	Bytes    int64     // is the stored size of those segments
	// IsNewStream reports that the WAL does not continue what was stored before.
	IsNewStream bool
	// WasSlotDropped reports that the replication slot had gone since the last call, although the server kept running.
	WasSlotDropped bool
	// HasFoundDamage reports that a stored batch has turned out to be damaged while it was copied.
	HasFoundDamage bool
	// Uncopied has the errors of the repositories that lack the WAL, which another one has.
	Uncopied error
	// Unrecorded is why the host has not taken the record of the run.
	Unrecorded error
}

// PrunedWAL is the result of WALKeeper.PruneWAL.
type PrunedWAL struct {
	Bytes int64
	// IsRetained reports that the storage has refused to delete the rest.
	IsRetained bool
}

// Replay is the stored WAL that a restore replays on one database before it replaces the current data.
type Replay struct {
	document.Replay
	Server RestoredServer
	// Began and Ended report the replay's progress.
	Began func()
	Ended func(Replayed)
}

// Replayed is the result of a Replay.
type Replayed struct {
	StartedTimeline
	Until time.Time // the database has all commits before this time
	// InvalidDatabases names the server's databases that an interrupted DROP DATABASE had made unusable before that time.
	InvalidDatabases []string
	// HasUnloggedTables reports that the server had unlogged tables at that time, which are now empty.
	HasUnloggedTables bool
	// PreparedTransactions were between the two phases of their commits at that time.
	PreparedTransactions []database.PreparedTransaction
}

// WALDamagedError reports that a replay has met damage, which no retry can get past.
type WALDamagedError struct{ Failure diag.Diagnostic }

func (e *WALDamagedError) Error() string { return e.Failure.Error() }

func (e *WALDamagedError) Unwrap() error { return e.Failure }
