package ports

import (
	"context"
	"errors"
	"slices"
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

	// StoreTogether is StoreData for several sources of one node at once. progress gets the index of a request, and may
	// be called concurrently.
	StoreTogether(ctx context.Context, list []DataRequest, progress func(int, StoreProgress)) []DataResult

	// ReadyRestic checks the restic of this machine, and that of a node unless node is "". It changes nothing
	// but that the program is put on the host.
	ReadyRestic(ctx context.Context, node string) error

	// ReadShare reads the day's share of a node's stored data. Damage is no error: it is recorded, and the node's
	// next backup uploads everything anew.
	ReadShare(ctx context.Context, repository, node string, progress func(StoreProgress)) error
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
	// AwaitsCatch is set for a source of an undo that is read while its users run. Its files are stored as they are, and
	// nothing is paused: Undos.CatchChanges gets the rest.
	AwaitsCatch bool
	// Member is set where the source may be a member of a store, and has its service and its label.
	Member *state.Membership
	// MayHavePeersOnOtherNodes is set if the member's pause has to be agreed with other nodes.
	MayHavePeersOnOtherNodes bool
	// Rendezvous may be nil. The members of a store are then paused each on its own.
	Rendezvous Rendezvous `json:"-"`
}

// Operator is the machine that runs requeen, through which all data pass.
type Operator interface {
	// NodesAtOnce returns for how many nodes its memory allows transfers side by side. Full archives take more.
	NodesAtOnce(areArchives bool) int
	// IsOperator reports whether a host is that machine.
	IsOperator(h state.Host) bool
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
	return "a deployment or an autoscaler has scaled service " + e.Service + " up again"
}

// Workloads are services, and containers outside the swarm.
type Workloads struct {
	Services   []string
	Containers map[string][]string // their names, by node
}

// Stop is a request to a Stopper. Its functions are called in the caller's goroutine.
type Stop struct {
	Workloads
	// Nodes are those on which the workloads may run. RunsOn are those on which something is known to stop, so that
	// they have to answer.
	Nodes, RunsOn []string
	// RestoreID is the ID of the restore or move that owns the holders of the Containers.
	RestoreID string
	// Holds lists, by node, what Halt takes out of use apart from the Workloads, or for longer than they are held.
	Holds map[string][]PruneProtectionRequest
	// BestEffortOn lists the nodes on which a holder that does not start prevents nothing.
	BestEffortOn []string
	// Unheld may be nil. It is called before Halt for each node that lacks a holder and does not prevent the stop.
	Unheld func(node string, cause error)
	// Halt scales some of the services to 0, and stops some of the containers. The last call has all workloads.
	Halt func(context.Context, Workloads) error
	// Unsaved is called for each service or container that may lose writes; name is "" where a whole node could not
	// be checked. If Unsaved returns an error, the stop ends with it, and the servers that still run accept writes again.
	Unsaved func(name string, cause error) error
}

// HoldsOn returns all that must be held on a node before Halt is called.
func (s Stop) HoldsOn(node string) []PruneProtectionRequest {
	holds := slices.Clone(s.Holds[node])
	for _, name := range s.Services {
		holds = append(holds, PruneProtectionRequest{Service: name})
	}
	if names := s.Containers[node]; len(names) > 0 {
		holds = append(holds, PruneProtectionRequest{RestoreID: s.RestoreID, ContainerNames: names, IncludesContainerImages: true})
	}
	return holds
}

// AnonymousVolume is a volume without a name of a service's container.
type AnonymousVolume struct {
	Service string
	Name    string // that the engine gave it
	Target  string // in the container
	Keeper  string // the container's name, "" where it could not be created
	// Expires reports that a later call deletes the volume, after a week at the earliest.
	Expires bool
}

// ErrNoVolume reports that the volume of a source does not exist.
var ErrNoVolume = errors.New("the engine has no volume")
