package ports

import (
	"context"
	"fmt"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// Archive keeps backups and the repositories' locks.
type Archive interface {
	// Lock takes the repository's lock; minNumber is the highest run token
	// that a host has seen, which the lock's number must exceed. The error of a
	// lock that another run holds is a *HeldError; where the storage can't hold one,
	// it is ErrNoRepositoryLock, where it has no room for one ErrRepositoryFull, and where
	// this run may only read it ErrRepositoryReadOnly.
	Lock(ctx context.Context, repository, runDigest string, minNumber uint64) (Lock, error)
	// Find gives a backup by ID, found false when no manifest has it.
	Find(ctx context.Context, repository, id string) (backup state.Backup, found bool, err error)
	// Store streams the copy from the host, proves it readable on a private
	// copy, encrypts it, writes it and, last, its manifest. It begins by
	// removing what a cut earlier try of the same ID left. A copy that does
	// not verify is an *UnreadableError and leaves nothing. Where the storage keeps what
	// that try left, it is an *OccupiedError.
	Store(ctx context.Context, req StoreRequest, progress func(StoreProgress)) (state.Backup, error)
	// Copy stores in a repository the backup that another one holds, its manifest
	// last, and compares every digest. Of one that is there already it changes nothing;
	// what a cut copy left it removes first.
	Copy(ctx context.Context, q CopyRequest, progress func(StoreProgress)) (state.Backup, error)
	// Remove removes a backup, its manifest first. It looks first whether the backup
	// that Keeps names is there, verified and whole, and each of Holders; where one is
	// not, the error is a *NotKeptError and nothing is removed. Of a backup that is gone already it
	// removes what a cut try left of it, and tells removed false. It refuses one that
	// is of another swarm or block than is said. One that a retention policy keeps stays
	// whole, and is a *RetainedError.
	Remove(ctx context.Context, r Removal) (removed bool, err error)
	// Sweep removes what uploads and removals that were cut left, once it is older
	// than any that may still be under way.
	Sweep(ctx context.Context, repository string) error

	// PruneSnapshots removes the incremental data that no backup needs. Unless backups were released, it does so
	// only where much has gathered. It may be interrupted anywhere. The notes say what waits, and what is damaged.
	PruneSnapshots(ctx context.Context, repository string, released bool, progress func(StoreProgress)) (notes []string, err error)
}

// StoreRequest is a copy to be made a backup.
type StoreRequest struct {
	Run    Run
	Status state.HostRun // of the run that made the copy
	// MinIndex is the highest version of an object that was seen before the copy
	// began: a copy that ends before that object's entry is refused.
	MinIndex uint64
	// SeenAt is when that was seen, by the operator's clock.
	SeenAt        time.Time
	EngineVersion string
	Address       string            // that the node advertised
	DataRoots     map[string]string // of the managers' engines that answer, by the nodes' names
	ToolVersion   string
	Data          []StoredData       // read before the stop, and stored under the same ID
	Nodes         []state.BackupNode // the declared ones that are in the swarm
	// Services are those of the swarm.
	Services []state.Application
	// Managers can be asked how the services' tasks are doing, the likeliest to answer first.
	Managers []Manager
	// Containers are those outside the swarm whose definitions are stored.
	Containers []state.BackupContainer
	// Excluded are the bind mounts that are left out on purpose.
	Excluded []state.ExcludedPath
	// Homeless are the databases whose files lie in no source.
	Homeless []state.Database
	// TaskImages are the images that services run behind their tags.
	TaskImages []state.TaskImage
	// UnstoredImages are the images whose registries are asked whether they have them.
	UnstoredImages []state.UnstoredImage
	// Only are the applications of a partial backup, and Quick reports that it is made out of turn.
	Only  []string
	Quick bool
	// Undoes is the ID of the restore that the backup undoes, or "".
	Undoes string
	// AfterRestore is set if the backup is made only because a restore has ended.
	AfterRestore *state.AfterRestore
	// Omitted is what applications use and no backup block takes, nil for nothing.
	Omitted *state.BackupOmissions
	// Emptied tells that somebody has said that the swarm was emptied on purpose: that it
	// holds far less than before makes the backup not suspect then.
	Emptied bool
	// Accepted are the sources whose last suspect copies somebody has accepted.
	Accepted []string
	// Drill is the node on whose host the backup is booted before it is stored, "" for none.
	Drill string
	// DrillCommands judge its data there.
	DrillCommands []DrillCommand
	// NoteUnrecorded is called for each host that does not take the record of the backup. It may be nil.
	NoteUnrecorded func(problem error) `json:"-"`
}

// TakenAt is the moment of which the copy is, by the operator's clock. A manager that runs may lack what
// others wrote in the last moment before its copy began, so a live copy is of when it was known what
// it has to hold.
func (q StoreRequest) TakenAt() time.Time {
	at := q.Status.TakenAt().Add(-q.Run.Host.ClockSkew).UTC()
	if q.Status.Live && !q.SeenAt.IsZero() && q.SeenAt.Before(at) {
		return q.SeenAt.UTC()
	}
	return at
}

// DrillCommand is a command that judges a source of data in a drill.
type DrillCommand struct {
	Source  string // such as volume.pgdata
	Args    []string
	Seconds int // how long it may run
}

// StoreProgress is how far Store has come.
type StoreProgress struct {
	Stage string // "fetch", "prove", "store", "check"
	Bytes int64  // done in this stage
	Total int64  // of this stage, 0 when not known
}

// StageStore is the stage in which what was proved is written where it stays.
const StageStore = "store"

// StageCheck is the stage in which what was stored is read back.
const StageCheck = "check"

// Removal is a backup to be removed.
type Removal struct {
	Repository string // the repository block's label
	ID         string // the backup's ID
	Backup     string // the backup block's label
	SwarmID    string
	Keeps      string // the ID of the backup without which none is removed
	// Holders are the IDs of those that hold its data from then on: it is not removed
	// without them either.
	Holders []string
}

// CopyRequest is a backup to be stored in one more repository.
type CopyRequest struct {
	Repository string // the label of the repository block that it goes into
	From       string // the label of the one that holds it
	ID         string // the backup's ID
	Backup     string // the backup block's label
	SwarmID    string
}

// UnreadableError says that a copy did not verify; nothing was stored of it.
type UnreadableError struct {
	Node string
	Err  error
}

func (e *UnreadableError) Error() string {
	return fmt.Sprintf("%s: the copy of the swarm directory failed verification: %v", e.Node, e.Err)
}

func (e *UnreadableError) Unwrap() error { return e.Err }

// OccupiedError says that a backup can't be stored under its ID: a try that was cut left
// objects there, and their storage keeps them.
type OccupiedError struct{ Err error }

func (e *OccupiedError) Error() string { return e.Err.Error() }

// Unwrap gives the cause.
func (e *OccupiedError) Unwrap() error { return e.Err }

// NotKeptError says that a backup which is to stay is not there, whole, any more.
type NotKeptError struct {
	ID     string // the backup's
	Reason string // what was found, as a clause
}

func (e *NotKeptError) Error() string {
	return fmt.Sprintf("backup %s, which should be kept: %s", e.ID, e.Reason)
}

// RetainedError says that a backup can't be removed yet, for a retention policy of its
// storage keeps it.
type RetainedError struct {
	ID    string    // the backup's
	Until time.Time // zero where the storage does not tell
	Err   error
}

func (e *RetainedError) Error() string {
	until := "until its storage's retention policy allows deleting it"
	if !e.Until.IsZero() {
		until = "until " + e.Until.UTC().Format("2006-01-02 15:04 MST") + ", because of its storage's retention policy"
	}
	return fmt.Sprintf("the backup %s stays %s", e.ID, until)
}

// Unwrap gives what the storage said.
func (e *RetainedError) Unwrap() error { return e.Err }
