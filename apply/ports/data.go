package ports

import (
	"context"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// Data brings applications to rest and reads their data. Every method may be called again
// for the same thing, also after it was cut anywhere, and then ends the same. What is told
// of a Shape is Cluster, SwarmID, Token, Through, Service and DataOn.
type Data interface {
	// QuiesceService takes every task of the service away and records in the same update
	// what scale it is to have (state.ScaleLabel), which it gives. One that the swarm is
	// updating is an *UpdatingError.
	QuiesceService(ctx context.Context, s Shape) (scale string, err error)
	// ServiceQuiesced tells whether it carries the record and has no task that may still
	// write. seen is what is waited for; of a service that is quiesced what was not waited
	// for, as a task on a node that is down, "" for nothing. One that is to have tasks is a
	// *NotAtRestError, one that is gone a *NoServiceError.
	ServiceQuiesced(ctx context.Context, s Shape) (quiesced bool, seen string, err error)
	// ResumeService gives the service the scale that is recorded and removes the record.
	// A service without one gets Shape.Scale if it is at rest, for somebody has replaced its
	// labels. One that waits for a restore is left alone; one that is gone is a *NoServiceError.
	// Afterwards docker service rollback does not take the tasks away again.
	ResumeService(ctx context.Context, s Shape) error
	// ServiceResumed tells whether it is to have its tasks, and has all that a node can
	// have; seen says which are not there.
	ServiceResumed(ctx context.Context, s Shape) (resumed bool, seen string, err error)
	// RunDataCommand runs a command and waits for its end; a status other than 0 is an
	// error with what it wrote.
	RunDataCommand(ctx context.Context, c DataCommand) error
	// StoreData reads the source and stores its archive under the ID of the backup that is
	// being made, in place of what a cut earlier try left of it.
	StoreData(ctx context.Context, r DataRequest, progress func(StoreProgress)) (StoredData, error)
}

// DataCommand is a command on a host, or in a container that a service has there.
type DataCommand struct {
	Cluster string     // the cluster block's label
	Token   uint64     // the lock's number (safety rule 20)
	Host    state.Host // as it was last seen
	Node    string     // the node's name in the configuration
	Service string     // "" is the host itself
	Args    []string
	Seconds int // how long it may run
}

// DataRequest is a data source to be read.
type DataRequest struct {
	ID         string // the backup's
	Repository string // the repository block's label
	Host       state.Host
	SideBySide bool             // another source is read at the same time
	Source     state.BackupData // what of it is known before: all but what the reading adds

	// MayShrinkFiles are the patterns of the files that are declared as logs or caches.
	MayShrinkFiles []string

	Incremental bool // restic stores it
	Direct      bool // its host writes to the storage itself
	// Pause is how long its containers may be paused so that the copy is of one moment.
	Pause time.Duration
	// Moment is the same for those of the requests of one StoreTogether that share a pause.
	Moment int
	// IsAhead is set in the backup that a move copies ahead. Where a database is copied by its own tool, its files are
	// stored too, as they are: once it is stopped, the last backup and its restore need only their changes.
	IsAhead bool
}

// DataTogether is a Data that can read several sources of one node at once.
type DataTogether interface {
	// StoreTogether is StoreData for each request. progress gets the index of one, and may be called side by side.
	StoreTogether(ctx context.Context, list []DataRequest, progress func(int, StoreProgress)) []DataResult
}

// DataResult is what StoreData returns for one source.
type DataResult struct {
	Stored StoredData
	Err    error
}

// StoredData is a data source as a backup holds it.
type StoredData struct {
	Data   state.BackupData   `json:"data"`
	Object state.StoredObject `json:"object"` // zero where the data is missing
	// Apart are directories below whose content is not in it: other file systems, or
	// snapshots of this one.
	Apart []string `json:"apart,omitempty"`
	// Fallbacks say which methods have failed for its databases, and name what their copies lack. They may quote a server, so no file has them.
	Fallbacks []string `json:"-"`
	// Paused is how long its containers were paused.
	Paused time.Duration `json:"-"`
	// PausedContainers are their names.
	PausedContainers []string `json:"-"`
}

// NotAtRestError says that a service is to have tasks: it never was at rest, or somebody
// has scaled or deployed it since.
type NotAtRestError struct{ Service string }

func (e *NotAtRestError) Error() string {
	return "somebody else has given the service " + e.Service + " tasks again (a deployment, or an autoscaler)"
}
